#include "cli/topic/topic_producer.h"

#include <algorithm>
#include <deque>

#include "cli/configs/topic_client.h"
#include "cli/core/parser.h"
#include "cli/topic/input_record.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/topic_admin.h"
#include "lib/kafka/messages/init_producer_id_request.h"
#include "lib/kafka/messages/init_producer_id_response.h"
#include "lib/kafka/messages/produce_request.h"
#include "lib/kafka/messages/produce_response.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::cli {
namespace {

using kafka::client::Route;
using kafka::client::StatusFromKafka;

class TopicProducer {
 public:
  TopicProducer(Session& session, TopicClient& topic, kafka::Partitioner partitioner, kafka::Codec codec)
      : session_(session), topic_(topic), partitioner_(partitioner) {
    batch_options_.codec = codec;
  }

  // Obtains the producer id with which the leaders recognise a repeated batch.
  Status Start() {
    const auto attempt = [&]() -> Status {
      kafka::InitProducerIdRequest request{.transactional_id = std::nullopt};
      DOHLE_ASSIGN_OR_RETURN(const auto response, session_.Call<kafka::InitProducerIdResponse>(
                                                      Route::Any(), std::move(request), {0, 5}));
      batch_options_.producer_id = ProducerId(response.message.producer_id);
      batch_options_.producer_epoch = ProducerEpoch(response.message.producer_epoch);
      return StatusFromKafka(response.message.error_code);
    };
    DOHLE_RETURN_IF_ERROR(TopicFailure(session_, "write to", topic_.name(), session_.Retry(attempt)));
    // Each run has another id, so short runs spread over the partitions too.
    sticky_partition_ =
        static_cast<int32_t>((batch_options_.producer_id.value() & INT32_MAX) % topic_.partition_count());
    return OkStatus();
  }

  // Queues a record, which must have a timestamp. Its partition must be absent or exist.
  void Add(InputRecord record) {
    const size_t size = kafka::MaxRecordSize(record.key, record.value, HeadersOf(record));
    if (!record.partition && record.key && (!record.key->empty() || kafka::HashesEmptyKey(partitioner_)))
      record.partition =
          kafka::KeyHash(partitioner_, *record.key) % static_cast<uint32_t>(topic_.partition_count());
    if (!record.partition) record.partition = StickyPartition(size);
    queues_[static_cast<int32_t>(*record.partition)].records.push_back(std::move(record));
    queued_bytes_ += size;
  }

  // Returns when all queued records are acknowledged. After an error, the producer must not be used again.
  Status Flush() {
    queued_bytes_ = 0;
    while (!queues_.empty()) {
      std::vector<int32_t> partitions;
      for (auto& [partition, queue] : queues_) {
        DOHLE_ASSIGN_OR_RETURN(queue.batch, BuildBatch(queue.records, sequences_[partition]));
        partitions.push_back(partition);
      }
      DOHLE_RETURN_IF_ERROR(
          topic_.SendToLeaders("write to", partitions, std::bind_front(&TopicProducer::Send, this)));
      if (std::exchange(batch_was_too_large_, false)) max_batch_bytes_ /= 2;
      std::erase_if(queues_, [](const auto& entry) { return entry.second.records.empty(); });
    }
    return OkStatus();
  }

  bool full() const { return queued_bytes_ >= kMaxQueuedBytes; }

 private:
  static constexpr size_t kBatchBytes = 256 << 10;
  static constexpr size_t kMaxQueuedBytes = 2 << 20;

  struct Queue {
    std::deque<InputRecord> records;
    std::string batch;  // It holds the first records. A retry sends exactly the same bytes.
  };

  static std::vector<kafka::RecordHeader> HeadersOf(const InputRecord& record) {
    std::vector<kafka::RecordHeader> headers;
    for (const InputRecord::Header& header : record.headers) headers.push_back({header.key, header.value});
    return headers;
  }

  // Records without a key stay on a partition until they have filled a batch (KIP-794).
  int32_t StickyPartition(size_t record_bytes) {
    for (int32_t tried = 0; tried < topic_.partition_count(); ++tried) {
      if (sticky_bytes_ < kBatchBytes && topic_.leader(sticky_partition_).id != kNoNode) break;
      sticky_partition_ = (sticky_partition_ + 1) % topic_.partition_count();
      sticky_bytes_ = 0;
    }
    sticky_bytes_ += record_bytes;
    return sticky_partition_;
  }

  StatusOr<std::string> BuildBatch(const std::deque<InputRecord>& records, int32_t sequence) {
    batch_options_.base_sequence = sequence;
    kafka::RecordBatchBuilder builder(batch_options_);
    for (const InputRecord& record : records) {
      const std::vector<kafka::RecordHeader> headers = HeadersOf(record);
      if (!builder.empty() &&
          builder.size() + kafka::MaxRecordSize(record.key, record.value, headers) > max_batch_bytes_)
        break;
      builder.Append(*record.timestamp_ms, record.key, record.value, headers);
    }
    return builder.Build();
  }

  Status Send(Route leader, std::map<int32_t, Status>& results) {
    constexpr kafka::VersionRange kVersionsWithTopicNames{7, 12};
    kafka::ProduceRequest request{.acks = -1, .timeout_ms = ReplicationTimeoutMs(session_)};
    request.topic_data.emplace_back().name = topic_.name();
    for (const auto& [partition, result] : results)
      request.topic_data[0].partition_data.push_back(
          {partition, kafka::Records(std::string_view(queues_[partition].batch))});
    DOHLE_ASSIGN_OR_RETURN(const auto response,
                           session_.Call<kafka::ProduceResponse>(std::move(leader), std::move(request),
                                                                 kVersionsWithTopicNames));
    for (const auto& topic : response.message.responses) {
      for (const auto& result : topic.partition_responses) {
        if (results.contains(result.index) && !results[result.index].ok())
          results[result.index] = Complete(result);
      }
    }
    return OkStatus();
  }

  Status Complete(const kafka::ProduceResponse::PartitionProduceResponse& result) {
    using kafka::ErrorCode;
    Queue& queue = queues_[result.index];
    const int32_t count = kafka::RecordBatchView(queue.batch).record_count();
    const ErrorCode error = kafka::ErrorFromCode(result.error_code);
    if (count > 1 && (error == ErrorCode::kMessageTooLarge || error == ErrorCode::kRecordListTooLarge)) {
      batch_was_too_large_ = true;  // The records stay queued, and Flush() builds smaller batches.
      return OkStatus();
    }
    if (error != ErrorCode::kNone && error != ErrorCode::kDuplicateSequenceNumber) {
      const auto& message = result.record_errors.empty() ? result.error_message
                                                         : result.record_errors[0].batch_index_error_message;
      return StatusFromKafka(result.error_code, message.value_or(""));
    }
    for (int32_t i = 0; i < count; ++i) queue.records.pop_front();
    sequences_[result.index] = kafka::AddToSequence(sequences_[result.index], count);
    return OkStatus();
  }

  Session& session_;
  TopicClient& topic_;
  const kafka::Partitioner partitioner_;
  kafka::BatchOptions batch_options_;
  std::map<int32_t, Queue> queues_;
  std::map<int32_t, int32_t> sequences_;  // The next sequence number of each partition.
  size_t queued_bytes_ = 0;
  size_t max_batch_bytes_ = kBatchBytes;
  bool batch_was_too_large_ = false;
  int32_t sticky_partition_ = 0;
  size_t sticky_bytes_ = 0;
};

struct ProduceOptions {
  InputRecord fixed;  // The key, the headers and the partition that the flags specify.
  std::string key_separator;
  bool json = false;
  bool keep_partitions = false;
  bool keep_timestamps = false;
  bool tombstones = false;
  kafka::Codec codec = kafka::Codec::kNone;
};

StatusOr<ProduceOptions> ParseProduceOptions(const Invocation& invocation) {
  ProduceOptions options{.key_separator = invocation.Value("--key-separator"),
                         .json = invocation.Has("--from-json"),
                         .keep_partitions = invocation.Has("--keep-partitions"),
                         .keep_timestamps = invocation.Has("--keep-timestamps"),
                         .tombstones = invocation.Has("--tombstones")};
  if (options.json + invocation.Has("--key") + invocation.Has("--key-separator") > 1)
    return absl::InvalidArgumentError("Pass only one of --key, --key-separator and --from-json.");
  if (!options.json && (options.keep_partitions || options.keep_timestamps))
    return absl::InvalidArgumentError("--keep-partitions and --keep-timestamps need --from-json.");
  if (invocation.Has("--key-separator") && options.key_separator.empty())
    return absl::InvalidArgumentError("--key-separator must not be empty.");
  if (options.key_separator == "\\t") options.key_separator = "\t";
  if (invocation.Has("--key")) options.fixed.key = invocation.Value("--key");
  if (invocation.Has("--partition")) {
    if (options.keep_partitions)
      return absl::InvalidArgumentError("Pass only one of --partition and --keep-partitions.");
    DOHLE_ASSIGN_OR_RETURN(options.fixed.partition, invocation.Integer("--partition", 0, 0, INT32_MAX));
  }
  DOHLE_ASSIGN_OR_RETURN(const auto headers, invocation.Pairs("--header"));
  for (const auto& [key, value] : headers) options.fixed.headers.push_back({key, value});
  for (int id = 0; const std::optional<kafka::Codec> codec = kafka::CodecFromId(id); ++id) {
    options.codec = *codec;
    if (kafka::Name(*codec) == invocation.Value("--compression", "none")) return options;
  }
  return absl::InvalidArgumentError("--compression must be none, gzip, snappy, lz4 or zstd.");
}

StatusOr<InputRecord> RecordOfLine(std::string_view line, const ProduceOptions& options, int32_t partitions,
                                   int64_t now_ms) {
  DOHLE_ASSIGN_OR_RETURN(InputRecord record,
                         options.json ? ParseJsonRecord(line) : ParseTextRecord(line, options.key_separator));
  if (options.fixed.key) record.key = options.fixed.key;
  if (options.tombstones && record.value == "") record.value.reset();
  for (const InputRecord::Header& header : options.fixed.headers) record.headers.push_back(header);
  if (!options.keep_timestamps) record.timestamp_ms = now_ms;
  if (!record.timestamp_ms) return absl::InvalidArgumentError("the field timestamp must be an integer");
  if (!options.keep_partitions) {
    record.partition = options.fixed.partition;
  } else if (!record.partition || *record.partition < 0 || *record.partition >= partitions) {
    return InvalidArgumentError("the field partition must be between 0 and {}", partitions - 1);
  }
  return record;
}

// Writes `lines`, each of which ends with a line feed. `written` counts the leading lines of the whole input that
// are acknowledged.
Status ProduceLines(std::string_view lines, const ProduceOptions& options, int64_t now_ms,
                    const TopicClient& topic, TopicProducer& producer, int64_t& written) {
  Status invalid;
  while (!lines.empty() && invalid.ok()) {
    int64_t queued = 0;
    for (; !lines.empty() && !producer.full(); ++queued) {
      const size_t length = lines.find('\n');
      StatusOr<InputRecord> record =
          RecordOfLine(lines.substr(0, length), options, topic.partition_count(), now_ms);
      invalid = record.status();
      if (!invalid.ok()) break;
      producer.Add(*std::move(record));
      lines.remove_prefix(length + 1);
    }
    if (const Status status = producer.Flush(); !status.ok()) {
      return MakeStatus(status.code(), "{} The input from line {} on may be missing from the topic.",
                        Message(status), written + 1);
    }
    written += queued;
  }
  if (invalid.ok()) return invalid;
  return MakeStatus(invalid.code(), "Line {} of the input is invalid: {}. {}", written + 1, Message(invalid),
                    written == 0 ? "Nothing was written." : "Only the lines before it were written.");
}

Status OpenForWriting(Session& session, TopicClient& topic, bool auto_create) {
  DOHLE_ASSIGN_OR_RETURN(auto* client, session.Connect());
  const Status status = topic.Open(auto_create);
  if (!absl::IsNotFound(status)) return status;
  std::vector<std::string> names;
  if (const auto topics = session.Wait(kafka::client::TopicAdmin(*client).ListTopics()); topics.ok()) {
    for (const kafka::client::TopicDescription& other : *topics) {
      if (!other.internal && other.name != topic.name()) names.push_back(other.name);
    }
  }
  return MakeStatus(StatusCode::kNotFound,
                    "Topic {0} does not exist{1}{2}. Create it with `{3} topic create {0}`.", topic.name(),
                    Suggestion(topic.name(), names), auto_create ? ", and the broker has not created it" : "",
                    session.options().program);
}

StatusOr<kafka::Partitioner> ChoosePartitioner(Session& session, TopicClient& topic,
                                               const ProduceOptions& options) {
  const bool has_keys = options.fixed.key || options.json || !options.key_separator.empty();
  if (!has_keys || options.fixed.partition || options.keep_partitions) return kafka::Partitioner::kMurmur2;
  DOHLE_ASSIGN_OR_RETURN(const std::optional<kafka::KeyOrder> order, topic.ReadKeyOrder());
  if (order && order->partitioner) return *order->partitioner;
  if (order) {
    session.Note(fmt::format(
        "Warning: The partitioner of topic {} is not known yet, so the keys are hashed with murmur2. If its "
        "producers use another one, name it in the Topic's spec.preserveKeyOrder.partitioner or in {} first.",
        topic.name(), kafka::kPartitionerProperty));
  }
  return kafka::Partitioner::kMurmur2;
}

Status RunTopicProduce(const Invocation& invocation, Session& session) {
  constexpr size_t kReadBytes = 1 << 20, kMaxLineBytes = 100 << 20;
  // A topic that keeps the order of its keys accepts the former partitions for only five seconds after a growth.
  constexpr absl::Duration kMetadataAge = absl::Seconds(2);
  DOHLE_ASSIGN_OR_RETURN(const ProduceOptions options, ParseProduceOptions(invocation));
  TopicClient topic(session, invocation.arguments[0]);
  DOHLE_RETURN_IF_ERROR(OpenForWriting(session, topic, invocation.Has("--auto-create")));
  DOHLE_RETURN_IF_ERROR(topic.CheckPartition(options.fixed.partition.value_or(0)));
  DOHLE_ASSIGN_OR_RETURN(const kafka::Partitioner partitioner, ChoosePartitioner(session, topic, options));
  TopicProducer producer(session, topic, partitioner, options.codec);
  DOHLE_RETURN_IF_ERROR(producer.Start());
  if (session.terminal().InputIsTerminal())
    session.Note("Type one record on each line. Press Ctrl-D to finish.");
  const env::Clock& clock = session.env().clock;
  env::MonotonicTime refresh_at = clock.Now() + kMetadataAge;
  std::string buffer(kReadBytes, '\0'), input;
  int64_t written = 0;
  // A read returns all input that has arrived during the previous requests. That yields large batches for a fast
  // writer, and no delay for a person who types.
  for (size_t size = 1; size > 0;) {
    DOHLE_ASSIGN_OR_RETURN(size, session.terminal().Read(buffer));
    const std::string_view arrived =
        size == 0 && !input.empty() ? "\n" : std::string_view(buffer.data(), size);
    if (input.size() > kMaxLineBytes) {
      return InvalidArgumentError(
          "Line {} of the input exceeds {} bytes. Only the lines before it were written.", written + 1,
          kMaxLineBytes);
    }
    input += arrived;
    if (arrived.find('\n') == std::string_view::npos) continue;
    if (clock.Now() >= refresh_at) {
      topic.Refresh().IgnoreError();  // This only looks for added partitions.
      refresh_at = clock.Now() + kMetadataAge;
    }
    const std::string_view lines(input.data(), input.rfind('\n') + 1);
    DOHLE_RETURN_IF_ERROR(ProduceLines(lines, options, clock.WallTimeMs(), topic, producer, written));
    input.erase(0, lines.size());
  }
  return session.options().json ? session.Print(Report{{{"topic", topic.name()}, {"records", written}}})
                                : OkStatus();
}

}  // namespace

CommandSpec TopicProduceCommand() {
  return {
      "produce",
      "TOPIC",
      "Writes each line of standard input as a record.",
      RunTopicProduce,
      {{"-k,--key", "KEY", "Gives all records this key. By default, they have none."},
       {"--key-separator", "TEXT",
        "Splits each line into a key and a value at the first TEXT. \\t is a tab."},
       {"-H,--header", "KEY=VALUE", "Adds a header to all records. It may be repeated."},
       {"-p,--partition", "ID",
        "Writes to this partition. By default, the topic's dohle.key.order.partitioner or that of the Java "
        "client places the keys."},
       {"-z,--compression", "CODEC", "Compresses with gzip, snappy, lz4 or zstd. The default is none."},
       {"--tombstones", "", "Writes an empty value as null, which deletes its key from a compacted topic."},
       {"--from-json", "", "Reads keys, values and headers as `topic consume -o json` prints them."},
       {"--keep-partitions", "", "Also takes each record's partition from the JSON."},
       {"--keep-timestamps", "", "Also takes each record's timestamp from the JSON."},
       {"--auto-create", "", "Lets the broker create a missing topic if auto.create.topics.enable is true."}},
      "The command succeeds when all in-sync replicas have every record. A change of the leader neither "
      "loses "
      "nor duplicates a record.\n\n"
      "  echo hello | dohle topic produce orders\n"
      "  echo alice:tea | dohle topic produce orders --key-separator : --header source=shell"};
}

}  // namespace dohle::cli
