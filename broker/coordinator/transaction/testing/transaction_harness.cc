#include "broker/coordinator/transaction/testing/transaction_harness.h"

#include <sstream>
#include <utility>

#include "fmt/format.h"

namespace dohle::coordinator {
namespace {

std::string PartitionsText(const PartitionSet& set) {
  std::vector<std::string> names;
  for (const auto& [topic, partitions] : set) {
    for (const int32_t partition : partitions) names.push_back(fmt::format("{}-{}", topic, partition));
  }
  return fmt::format("[{}]", fmt::join(names, " "));
}

std::string StateText(std::string_view id, const TransactionState& state) {
  std::string text = fmt::format("{} {} {}/{}", id, TransactionStatusName(state.status),
                                 state.producer_id.value(), state.epoch);
  if (state.previous_producer_id != state.producer_id && state.previous_producer_id != kNoProducerId)
    text += fmt::format(" previous={}", state.previous_producer_id.value());
  if (state.next_producer_id != kNoProducerId)
    text += fmt::format(" next={}", state.next_producer_id.value());
  if (state.client_transaction_version != 0) text += fmt::format(" v={}", state.client_transaction_version);
  if (!state.partitions.empty()) text += " " + PartitionsText(state.partitions);
  return text;
}

std::string RecordText(const Record& record) {
  const std::string_view id = DecodeTransactionKey(record.key).value();
  if (!record.value) return fmt::format("{} tombstone", id);
  return StateText(id, DecodeTransactionValue(*record.value).value());
}

std::string ResultText(const TransactionRequest& request, const TransactionResult& result) {
  std::string text(kafka::Name(result.error));
  const bool names_producer =
      std::holds_alternative<InitOperation>(request.operation) ||
      (std::holds_alternative<EndOperation>(request.operation) && request.epoch_per_transaction);
  if (names_producer && result.producer.id != kNoProducerId)
    text += fmt::format(" {}/{}", result.producer.id.value(), result.producer.epoch);
  if (!result.unverified.empty()) text += " unverified=" + PartitionsText(result.unverified);
  return text;
}

// With `stored_only`, the text omits the fields that a record of version 0 lacks.
std::string TableText(const TransactionShard& shard, bool stored_only) {
  std::string text;
  for (const auto& [id, entry] : shard.table().entries()) {
    if (shard.Committed(entry) == nullptr) continue;
    TransactionState state = *shard.Committed(entry);
    if (stored_only) {
      state.previous_producer_id = state.next_producer_id = kNoProducerId;
      state.client_transaction_version = 0;
    }
    text += fmt::format("{} timeout={} start={} updated={}\n", StateText(id, state), state.timeout_ms,
                        state.start_ms, state.update_ms);
  }
  return text;
}

}  // namespace

class TransactionHarness::Arguments {
 public:
  explicit Arguments(const std::string& line) {
    std::istringstream words(line);
    words >> name;
    for (std::string word; words >> word;)
      values_[word.substr(0, word.find('='))] = word.substr(word.find('=') + 1);
  }

  std::string Text(const std::string& key, const std::string& otherwise = "") const {
    const auto found = values_.find(key);
    return found == values_.end() ? otherwise : found->second;
  }
  int64_t Number(const std::string& key, int64_t otherwise = 0) const {
    return values_.contains(key) ? std::stoll(Text(key)) : otherwise;
  }
  ProducerIdAndEpoch Producer() const {
    const std::string text = Text("producer", "-1/-1");
    return {ProducerId(std::stoll(text)), static_cast<int16_t>(std::stoi(text.substr(text.find('/') + 1)))};
  }
  PartitionSet Partitions() const {
    PartitionSet set;
    std::istringstream list(Text("parts"));
    for (std::string item; std::getline(list, item, ',');)
      set[item.substr(0, item.rfind('-'))].push_back(std::stoi(item.substr(item.rfind('-') + 1)));
    NormalizePartitions(&set);
    return set;
  }

  std::string name;

 private:
  std::map<std::string, std::string> values_;
};

TransactionHarness::TransactionHarness(const std::string& config_line) {
  const Arguments arguments(config_line);
  config_.transactional_id_expiration_ms =
      static_cast<int32_t>(arguments.Number("expiration", config_.transactional_id_expiration_ms));
  const auto max_bytes = static_cast<size_t>(arguments.Number("max-bytes", 1 << 30));
  budget_ = std::make_shared<GroupBudget>(max_bytes, max_bytes);
  Move();
}

std::string TransactionHarness::Run(const std::string& line) {
  const Arguments arguments(line);
  if (!RunRequest(arguments.name, arguments) && !RunControl(arguments.name, arguments))
    output_ += "unknown command\n";
  Settle();
  return std::exchange(output_, "");
}

bool TransactionHarness::RunRequest(const std::string& name, const Arguments& arguments) {
  OpenRequest open{arguments.Text("as", name), {}};
  open.call.transactional_id = arguments.Text("id", "a");
  TransactionRequest& request = open.call.request;
  request.producer = arguments.Producer();
  request.epoch_per_transaction = arguments.Number("v") == 2;
  if (name == "init") {
    request.operation = InitOperation{static_cast<int32_t>(arguments.Number("timeout", 60'000))};
  } else if (name == "add" || name == "verify") {
    request.operation = AddOperation{arguments.Partitions(), name == "verify"};
  } else if (name == "commit" || name == "abort") {
    request.operation = EndOperation{name == "commit"};
  } else {
    return false;
  }
  Submit(std::move(open));
  return true;
}

bool TransactionHarness::RunControl(const std::string& name, const Arguments& arguments) {
  if (name == "hold" || name == "commit-writes") {
    hold_writes_ = name == "hold";
  } else if (name == "hold-markers" || name == "write-markers") {
    hold_markers_ = name == "hold-markers";
  } else if (name == "fail-writes") {
    hold_writes_ = false;
    writes_.clear();
    Apply(shard_->OnWriteFailed(ErrorCode::kNotEnoughReplicas, now_));
  } else if (name == "move" || name == "store") {
    if (arguments.Number("keep") == 1) MoveWritesToLog();
    if (name == "store") AppendForeignRecord(arguments);
    Move();
  } else if (name == "advance") {
    AdvanceBy(arguments.Number("ms"));
  } else if (name == "set-clock") {
    now_.wall_ms += arguments.Number("ms");
  } else if (name == "feature") {
    transaction_version_ = static_cast<int16_t>(arguments.Number("level"));
  } else if (name == "doubt") {
    end_of_doubtful_producers_ = ProducerId(next_producer_id_);
  } else if (name == "max-batch") {
    max_batch_bytes_ = static_cast<size_t>(arguments.Number("bytes"));
  } else if (name == "show") {
    output_ += TableText(*shard_, /*stored_only=*/false);
  } else {
    return false;
  }
  return true;
}

void TransactionHarness::Submit(OpenRequest request) {
  const RequestId id = ++last_request_;
  requests_[id] = request;
  Apply(shard_->Handle(id, std::move(request.call), now_));
}

void TransactionHarness::Apply(TransactionShard::Effects effects) {
  for (Write& write : effects.writes) {
    for (const Record& record : write.records) output_ += "  > " + RecordText(record) + "\n";
    writes_.push_back(std::move(write));
  }
  for (const auto& reply : effects.replies) {
    DOHLE_CHECK(requests_.contains(reply.request));
    OpenRequest open = std::move(requests_.extract(reply.request).mapped());
    if (reply.response.needs_producer_id) {
      open.call.unused_producer_id = ProducerId(next_producer_id_++);
      Submit(std::move(open));
    } else {
      output_ += open.label + ": " + ResultText(open.call.request, reply.response) + "\n";
    }
  }
}

void TransactionHarness::SendMarkers(MarkerJob job) {
  const kafka::TransactionMarker& marker = job.marker;
  output_ += fmt::format("  markers {} {}/{} coordinator={} v={} {}\n", marker.commit ? "commit" : "abort",
                         marker.producer_id.value(), marker.producer_epoch.value(), marker.coordinator_epoch,
                         int{marker.transaction_version}, PartitionsText(job.partitions));
  jobs_.push_back(std::move(job));
}

void TransactionHarness::Settle() {
  for (;;) {
    if (!aborts_.empty()) {
      for (const std::string& id : std::exchange(aborts_, {}))
        Apply(shard_->AbortIfTimedOut(id, ProducerId(next_producer_id_++), now_));
    } else if (!hold_writes_ && !writes_.empty()) {
      const WritePosition last = writes_.back().position;
      const Offset base(static_cast<int64_t>(log_.size()));
      MoveWritesToLog();
      Apply(shard_->OnWritten(last, base, now_));
    } else if (!hold_markers_ && !jobs_.empty()) {
      for (const MarkerJob& job : std::exchange(jobs_, {})) {
        if (!*job.unloaded) Apply(shard_->OnMarkersWritten(job.transactional_id, now_));
      }
    } else {
      return;
    }
  }
}

void TransactionHarness::MoveWritesToLog() {
  for (const Write& write : std::exchange(writes_, {}))
    log_.insert(log_.end(), write.records.begin(), write.records.end());
}

void TransactionHarness::AppendForeignRecord(const Arguments& arguments) {
  const std::optional<TransactionStatus> status = TransactionStatusByName(arguments.Text("status"));
  TransactionState state;
  state.producer_id = state.previous_producer_id = arguments.Producer().id;
  state.epoch = arguments.Producer().epoch;
  state.next_producer_id = ProducerId(arguments.Number("next", -1));
  state.status = status.value_or(TransactionStatus::kEmpty);
  state.timeout_ms = 60'000;
  state.start_ms = arguments.Number("start", now_.wall_ms);
  state.update_ms = now_.wall_ms;
  state.partitions = arguments.Partitions();
  log_.push_back(TransactionRecord(arguments.Text("id", "a"), &state, transaction_version_));
  if (!status) log_.back().value = "garbage";
}

void TransactionHarness::Move() {
  if (shard_ != nullptr) Apply(shard_->OnUnloaded());
  for (const auto& [id, open] : std::exchange(requests_, {})) output_ += open.label + ": NOT_COORDINATOR\n";
  writes_.clear();
  hold_writes_ = false;
  shard_ = Load();
  shard_->SetLeadership(PartitionIndex(0), LeaderEpoch(leader_epoch_++));
  Apply(shard_->OnLoaded(now_));
}

void TransactionHarness::AdvanceBy(int64_t milliseconds) {
  const env::MonotonicTime end = now_.monotonic + absl::Milliseconds(milliseconds);
  for (;;) {
    const env::MonotonicTime next = std::max(now_.monotonic, std::min(shard_->NextDeadline(), end));
    now_ = {now_.wall_ms + absl::ToInt64Milliseconds(next - now_.monotonic), next};
    if (shard_->NextDeadline() > end) return;
    Apply(shard_->Advance(now_));
    Settle();
  }
}

std::unique_ptr<TransactionShard> TransactionHarness::Load() {
  auto shard = std::make_unique<TransactionShard>(config_, static_cast<TransactionHost&>(*this), budget_);
  for (const Record& record : log_)
    shard->Replay(Offset(0), kNoProducerId, record.key, record.value).IgnoreError();
  return shard;
}

std::string TransactionHarness::CompareWithReplay() {
  const std::string running = TableText(*shard_, /*stored_only=*/true);
  const std::string replayed = TableText(*Load(), /*stored_only=*/true);
  if (running != replayed)
    return "The running shard has:\n" + running + "The replayed shard has:\n" + replayed;
  if (!requests_.empty()) return "A request has no response.";
  shard_.reset();
  return budget_->used_bytes() == 0 ? "" : "The shards have not released their memory.";
}

}  // namespace dohle::coordinator
