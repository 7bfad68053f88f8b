#include "tests/sim/transactions/inspector.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "lib/kafka/endian.h"
#include "lib/kafka/messages/describe_producers_request.h"
#include "lib/kafka/messages/describe_producers_response.h"
#include "lib/kafka/messages/list_transactions_request.h"
#include "lib/kafka/messages/list_transactions_response.h"
#include "tests/sim/consumer.h"
#include "tests/sim/replicas.h"

namespace dohle::sim {
namespace {

// This allows for a restart, the timeouts of interrupted requests, and the timeout of a transaction.
const absl::Duration kRecoveredWithin = absl::Seconds(60);

Status FailedWith(std::string_view request, int16_t error) {
  return MakeStatus(StatusCode::kUnavailable, "{} failed with {}", request,
                    kafka::Name(kafka::ErrorFromCode(error)));
}

// Reads the `.txnindex` files without the broker's code, which is under test.
StatusOr<std::vector<IndexEntry>> ReadIndexFiles(env::FileSystem& file_system, const std::string& directory) {
  constexpr size_t kEntryBytes = 34;
  DOHLE_ASSIGN_OR_RETURN(std::vector<env::DirectoryEntry> files, file_system.List(directory));
  std::ranges::sort(files, {}, &env::DirectoryEntry::name);
  std::vector<IndexEntry> index;
  for (const env::DirectoryEntry& file : files) {
    if (!file.name.ends_with(".txnindex")) continue;
    DOHLE_ASSIGN_OR_RETURN(const std::string bytes,
                           file_system.ReadFileToString(env::JoinPath(directory, file.name)));
    if (bytes.size() % kEntryBytes != 0)
      return MakeStatus(StatusCode::kDataLoss, "{}/{} ends with an incomplete entry", directory, file.name);
    for (size_t at = 0; at < bytes.size(); at += kEntryBytes) {
      const auto field = [&](size_t i) {
        return kafka::LoadBigEndian<int64_t>(bytes.data() + at + 2 + 8 * i);
      };
      index.push_back({field(0), field(1), field(2), field(3)});
    }
  }
  return index;
}

}  // namespace

Inspector::Inspector(Cluster& cluster, const ClientContext& context)
    : cluster_(cluster),
      context_(context),
      client_(context.env, context.brokers, "inspector"),
      reader_(context, "inspector-reader") {
  for (const env::Endpoint& broker : context.brokers)
    node_clients_.push_back(std::make_unique<Client>(context.env, std::vector{broker}, "inspector"));
}

Status Inspector::Retry(const std::function<env::Task<Status>()>& attempt) {
  return cluster_.Retry(client_.executor(), attempt, kRecoveredWithin);
}

env::Task<Status> Inspector::FindOpenTransaction() {
  for (const std::unique_ptr<Client>& client : node_clients_) {
    kafka::ListTransactionsRequest request;
    for (const char* state : {"Ongoing", "PrepareCommit", "PrepareAbort"})
      request.state_filters.push_back(kafka::Text::Copy(state));
    auto response =
        co_await client->Call<kafka::ListTransactionsResponse>(RequestTarget::Any(), std::move(request), 0);
    if (!response.ok()) co_return response.status();
    if (response->message.error_code != 0)
      co_return FailedWith("ListTransactions", response->message.error_code);
    if (response->message.transaction_states.empty()) continue;
    const auto& open = response->message.transaction_states.front();
    co_return MakeStatus(StatusCode::kUnavailable, "{} is in state {}", open.transactional_id.view(),
                         open.transaction_state.view());
  }
  const std::vector<TopicPartition> partitions =
      PartitionsOf({kInputTopic, kCompactedTopic, kOutputTopic, kOffsetsTopic});
  for (const TopicPartition& partition : partitions) {
    FetchOptions options;
    options.partition = partition;
    options.max_bytes = 1;
    const StatusOr<FetchedEntries> fetched = co_await FetchEntries(&client_, options);
    if (!fetched.ok()) co_return fetched.status();
    if (fetched->last_stable_offset == fetched->high_watermark) continue;
    co_return MakeStatus(StatusCode::kUnavailable,
                         "the last stable offset of {} is {}, and its high watermark is {}",
                         ToString(partition), fetched->last_stable_offset, fetched->high_watermark);
  }
  co_return OkStatus();
}

Status Inspector::AwaitNoOpenTransactions() {
  return Retry([this] { return FindOpenTransaction(); });
}

env::Task<Status> Inspector::TryCommit(TransactionalProducer* producer) {
  const std::vector<TopicPartition> partitions = TrackedPartitions();
  const std::vector<int64_t> no_source(1, -1);
  bool succeeded = co_await producer->Begin();
  for (const TopicPartition& partition : partitions) {
    if (succeeded) succeeded = co_await producer->Send(partition, no_source);
  }
  if (succeeded) succeeded = co_await producer->Commit();
  if (succeeded) co_return OkStatus();
  producer->Abandon();
  co_return FailedWith("a transaction", static_cast<int16_t>(producer->last_error()));
}

Status Inspector::CommitProbe(TransactionalOptions options) {
  options.duplicates = false;
  probes_.push_back(std::make_unique<TransactionalProducer>(context_, std::move(options)));
  return Retry([this] { return TryCommit(probes_.back().get()); });
}

env::Task<StatusOr<ReplicaState>> Inspector::ReadReplicaState(size_t node, TopicPartition partition) {
  kafka::DescribeProducersRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = kafka::Text::Copy(partition.topic);
  topic.partition_indexes.push_back(partition.partition.value());
  auto response = co_await node_clients_[node]->Call<kafka::DescribeProducersResponse>(RequestTarget::Any(),
                                                                                       std::move(request), 0);
  if (!response.ok()) co_return response.status();
  const auto& described = response->message.topics.at(0).partitions.at(0);
  if (described.error_code != 0) co_return FailedWith("DescribeProducers", described.error_code);
  ReplicaState replica;
  replica.host = cluster_.host(node);
  for (const auto& producer : described.active_producers)
    replica.producers[producer.producer_id] = {producer.producer_epoch, producer.current_txn_start_offset};
  auto index = ReadIndexFiles(cluster_.node(node).env().file_system, "/data/" + ToString(partition));
  if (!index.ok()) co_return index.status();
  replica.local_start = LocalStarts(cluster_, partition)[node];
  replica.index = *std::move(index);
  co_return replica;
}

env::Task<Status> Inspector::ReadPartition(TopicPartition partition, FinalState* state) {
  FetchOptions options;
  options.partition = partition;
  options.read_committed = false;
  FinalPartition content;
  for (;;) {
    const StatusOr<FetchedEntries> fetched = co_await FetchEntries(&client_, options);
    if (!fetched.ok()) co_return fetched.status();
    if (fetched->next_offset == options.offset) break;
    options.offset = fetched->next_offset;
    content.entries.insert(content.entries.end(), fetched->entries.begin(), fetched->entries.end());
    state->state_log.insert(state->state_log.end(), fetched->state_records.begin(),
                            fetched->state_records.end());
  }
  content.compacted =
      state->state_log_compacted && partition.topic != kInputTopic && partition.topic != kOutputTopic;
  const std::vector<ReplicaLog> logs = ReadReplicas(cluster_, partition);
  for (const ReplicaLog& log : logs) {
    if (log.end_offset() == options.offset) continue;
    co_return MakeStatus(StatusCode::kUnavailable, "{} ends at offset {} on {}, but consumers read up to {}",
                         ToString(partition), log.end_offset(), log.host, options.offset);
  }
  const std::string difference = content.compacted ? "" : Difference(logs, options.offset);
  if (!difference.empty())
    co_return MakeStatus(StatusCode::kDataLoss, "replicas of {} differ: {}", ToString(partition), difference);
  if (partition.topic == kStateTopic) co_return OkStatus();
  for (size_t node = 0; node < cluster_.size(); ++node) {
    if (std::ranges::count(logs, cluster_.host(node), &ReplicaLog::host) == 0) continue;
    StatusOr<ReplicaState> replica = co_await ReadReplicaState(node, partition);
    if (!replica.ok()) co_return replica.status();
    content.replicas.push_back(*std::move(replica));
  }
  state->partitions[partition] = std::move(content);
  co_return OkStatus();
}

env::Task<Status> Inspector::ReadCommitted(TopicPartition partition) {
  FetchOptions options;
  options.partition = partition;
  for (;;) {
    options.max_bytes = 256 << context_.env.random.Below(6);
    const StatusOr<CommittedRead> read = co_await reader_.Read(options, -1);
    if (!read.ok()) co_return read.status();
    if (read->to >= read->last_stable_offset) co_return OkStatus();
    if (read->to == read->from)
      co_return MakeStatus(StatusCode::kUnavailable, "{} cannot be read from offset {}", ToString(partition),
                           read->from);
    options.offset = read->to;
  }
}

env::Task<Status> Inspector::TryRecordFinalState(bool compaction) {
  FinalState state;
  state.state_log_compacted = compaction;
  const std::vector<TopicPartition> partitions =
      PartitionsOf({kInputTopic, kCompactedTopic, kOutputTopic, kOffsetsTopic, kStateTopic});
  const std::string group = kCopierGroup;
  for (const TopicPartition& partition : partitions) {
    Status status = co_await ReadPartition(partition, &state);
    if (status.ok() && !partition.topic.starts_with("__")) status = co_await ReadCommitted(partition);
    if (!status.ok()) co_return status;
    if (partition.topic != kInputTopic) continue;
    const StatusOr<int64_t> offset = co_await FetchCommitted(&client_, group, partition, true);
    if (!offset.ok()) co_return offset.status();
    state.group_offsets[partition] = *offset;
  }
  context_.history.final_state = std::move(state);
  co_return OkStatus();
}

Status Inspector::RecordFinalState(bool compaction) {
  return Retry([this, compaction] { return TryRecordFinalState(compaction); });
}

}  // namespace dohle::sim
