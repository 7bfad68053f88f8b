#include "cli/transaction/transaction_commands.h"

#include "cli/transaction/transaction_requests.h"
#include "lib/base/shell_word.h"

namespace dohle::cli {
namespace {

// Calls one of the functions that make a single attempt until it succeeds or the session's timeout has passed.
template <typename T, typename Argument>
StatusOr<T> ReadWithRetries(Session& session, StatusOr<T> (*read)(Session&, const Argument&),
                            const Argument& argument) {
  StatusOr<T> result;
  DOHLE_RETURN_IF_ERROR(session.Retry([&] { return (result = read(session, argument)).status(); }));
  return result;
}

// The clocks of other machines may be ahead, so an age of 0 accepts every time.
bool IsOlderThan(Session& session, int64_t time_ms, absl::Duration age) {
  return age == absl::ZeroDuration() ||
         time_ms <= session.env().clock.WallTimeMs() - absl::ToInt64Milliseconds(age);
}

Table TransactionTable(const std::vector<TransactionInfo>& transactions) {
  Table table{{"transactional_id", "state", "producer_id", "coordinator", "open_since"}};
  for (const TransactionInfo& info : transactions)
    table.rows.push_back(
        {info.id, info.state, info.producer_id, info.coordinator, Cell::Time(info.start_time_ms)});
  return table;
}

Table ProducerTable(const std::vector<PartitionProducer>& producers) {
  Table table{{"topic", "partition", "producer_id", "producer_epoch", "last_sequence", "last_timestamp",
               "start_offset"}};
  for (const PartitionProducer& producer : producers)
    table.rows.push_back({producer.partition.topic, producer.partition.partition.value(), producer.id,
                          producer.epoch, Cell::IfKnown(producer.last_sequence),
                          Cell::Time(producer.last_timestamp_ms), Cell::IfKnown(producer.start_offset)});
  return table;
}

StatusOr<ProducerScope> ParseProducerScope(const Invocation& invocation) {
  DOHLE_ASSIGN_OR_RETURN(std::vector<int32_t> partitions, invocation.Ids("--partition"));
  DOHLE_ASSIGN_OR_RETURN(const int64_t broker, invocation.Integer("--broker", kNoNode.value(), 0, INT32_MAX));
  if (!partitions.empty() && invocation.arguments.empty())
    return absl::InvalidArgumentError("--partition needs a topic.");
  return ProducerScope{invocation.arguments, std::move(partitions), NodeId(static_cast<int32_t>(broker)),
                       !invocation.Has("--skip-acl-check")};
}

Status RunTransactionList(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const absl::Duration age, invocation.Duration("--older-than", absl::ZeroDuration()));
  DOHLE_ASSIGN_OR_RETURN(auto transactions, ReadWithRetries(session, ReadTransactions, {}));
  if (invocation.Has("--older-than"))
    std::erase_if(transactions, [&](const TransactionInfo& info) {
      return info.start_time_ms < 0 || !IsOlderThan(session, info.start_time_ms, age);
    });
  return session.Print(TransactionTable(transactions));
}

Status RunTransactionDescribe(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const auto info, ReadWithRetries(session, ReadTransaction, invocation.arguments[0]));
  Table partitions{{"topic", "partition"}};
  for (const TopicPartition& partition : info.partitions)
    partitions.rows.push_back({partition.topic, partition.partition.value()});
  return session.Print(Report{{{"transactional_id", info.id},
                               {"state", info.state},
                               {"producer_id", info.producer_id},
                               {"producer_epoch", info.producer_epoch},
                               {"coordinator", info.coordinator},
                               {"timeout_ms", info.timeout_ms},
                               {"open_since", Cell::Time(info.start_time_ms)}},
                              {{"partitions", std::move(partitions)}}});
}

Status RunTransactionProducers(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const ProducerScope scope, ParseProducerScope(invocation));
  DOHLE_ASSIGN_OR_RETURN(const auto producers, ReadWithRetries(session, ReadProducers, scope));
  return session.Print(ProducerTable(producers));
}

Status RunFindHanging(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const ProducerScope scope, ParseProducerScope(invocation));
  DOHLE_ASSIGN_OR_RETURN(const absl::Duration age, invocation.Duration("--older-than", absl::Minutes(15)));
  DOHLE_ASSIGN_OR_RETURN(const auto open, ReadWithRetries(session, ReadOpenTransactions, scope));
  std::vector<PartitionProducer> hanging;
  bool any_younger = false;
  for (const auto& [producer, owner] : open) {
    if (owner) continue;
    if (IsOlderThan(session, producer.last_timestamp_ms, age)) {
      hanging.push_back(producer);
    } else {
      any_younger = true;
    }
  }
  DOHLE_RETURN_IF_ERROR(session.Print(ProducerTable(hanging)));
  for (const PartitionProducer& producer : hanging)
    session.Note(
        fmt::format("To abort the transaction of producer {}, run `{} transaction abort {} --partition {} "
                    "--start-offset {}`.",
                    producer.id, session.options().program, producer.partition.topic,
                    producer.partition.partition.value(), producer.start_offset));
  if (any_younger)
    session.Note("A more recent transaction has no coordinator. Use --older-than 0s to list it.");
  return OkStatus();
}

// Returns the producer of the transaction that starts at `start_offset`, or an error unless it is hanging.
StatusOr<PartitionProducer> HangingProducerAt(const std::vector<OpenTransaction>& open, int64_t start_offset,
                                              std::string_view program) {
  for (const auto& [producer, owner] : open) {
    if (producer.start_offset != start_offset) continue;
    if (!owner) return producer;
    const std::string advice =
        owner->state == "Ongoing"
            ? fmt::format(
                  "To abort it in all partitions and fence its producer, run `{} transaction fence {}`.",
                  program, ShellWord(owner->id))
            : "It ends as soon as its partitions have leaders and enough in-sync replicas.";
    return FailedPreconditionError(
        "The transaction is not hanging: broker {} coordinates it as {} in the state {}. "
        "Aborting it in one partition would break its atomicity. {}",
        owner->coordinator.value(), owner->id, owner->state, advice);
  }
  return MakeStatus(StatusCode::kNotFound,
                    "No open transaction starts at offset {} of the partition. `{} transaction find-hanging` "
                    "shows the start offsets.",
                    start_offset, program);
}

Status RunTransactionAbort(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const ProducerScope scope, ParseProducerScope(invocation));
  DOHLE_ASSIGN_OR_RETURN(const int64_t offset, invocation.Integer("--start-offset", -1, 0, INT64_MAX));
  if (scope.partitions.size() != 1 || offset < 0)
    return absl::InvalidArgumentError("Give one --partition and the --start-offset that find-hanging shows.");
  const std::string& program = session.options().program;
  DOHLE_ASSIGN_OR_RETURN(const auto open, ReadWithRetries(session, ReadOpenTransactions, scope));
  DOHLE_ASSIGN_OR_RETURN(const PartitionProducer shown, HangingProducerAt(open, offset, program));
  const Table table = ProducerTable({shown});
  DOHLE_RETURN_IF_ERROR(
      session.Confirm(table, "Abort this transaction, so that read_committed consumers skip its records?"));
  // A marker ends whichever transaction the producer has open, so each attempt checks that it is still this one.
  bool sent = false;
  const auto attempt = [&]() -> Status {
    DOHLE_ASSIGN_OR_RETURN(const auto still_open, ReadOpenTransactions(session, scope));
    const StatusOr<PartitionProducer> producer = HangingProducerAt(still_open, offset, program);
    if (sent && absl::IsNotFound(producer.status())) {
      session.Note(
          "The transaction has ended, but the leader did not confirm that the marker is replicated. Run "
          "find-hanging again later.");
      return OkStatus();
    }
    DOHLE_RETURN_IF_ERROR(producer.status());
    sent = true;
    return WriteAbortMarker(session, *producer);
  };
  DOHLE_RETURN_IF_ERROR(session.Retry(attempt));
  return session.Done(
      fmt::format("Aborted the transaction at offset {} of {}.", offset, ToString(shown.partition)),
      {{}, {{"aborted", table}}});
}

Status RunTransactionFence(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const auto info, ReadWithRetries(session, ReadTransaction, invocation.arguments[0]));
  DOHLE_RETURN_IF_ERROR(session.Confirm(
      TransactionTable({info}),
      "Fence this producer, which must then restart, and abort any undecided transaction that it has?"));
  DOHLE_RETURN_IF_ERROR(session.Retry([&] { return FenceProducer(session, info); }));
  return session.Done(fmt::format("Fenced the producer of {}.", info.id), {{{"fenced", info.id}}});
}

}  // namespace

Subject TransactionCommands() {
  constexpr Flag kSkipAclCheck{"--skip-acl-check", "",
                               "Assumes that no ACL hides a transactional id from you. If one does, its live "
                               "transaction appears to hang."};
  constexpr Flag kPartitions{"-p,--partition", "IDS",
                             "Selects partitions, such as 0,2. The default is all partitions."};
  return {
      "transaction",
      "Inspects transactions and ends those that block consumers.",
      {{"list",
        "",
        "Lists the transactional ids.",
        RunTransactionList,
        {{"--older-than", "DURATION", "Lists only the ids whose transaction has been open for this long."}}},
       {"describe", "ID", "Shows the state and the partitions of a transactional id.",
        RunTransactionDescribe},
       {"producers",
        "TOPIC",
        "Lists the idempotent and transactional producers of a topic.",
        RunTransactionProducers,
        {kPartitions, {"--broker", "ID", "Asks this replica instead of the leader."}},
        "START-OFFSET is the first offset of the producer's open transaction, if it has one."},
       {"find-hanging",
        "[TOPIC...]",
        "Finds open transactions that no coordinator will end.",
        RunFindHanging,
        {kPartitions,
         {"--older-than", "DURATION",
          "Lists only transactions whose last record is this old. The default is 15m."},
         kSkipAclCheck},
        "Without a topic, the command searches all topics. It needs the permission Read on them, and "
        "Describe on the cluster, on all transactional ids and on the topic __transaction_state."},
       {"abort",
        "TOPIC",
        "Aborts a hanging transaction in one partition.",
        RunTransactionAbort,
        {{"-p,--partition", "ID", "Selects the partition. This flag is required."},
         {"--start-offset", "N", "Selects the transaction by its first offset. This flag is required."},
         kSkipAclCheck},
        "The command refuses a transaction that a coordinator still owns. It needs the permissions of "
        "find-hanging, and Alter on the cluster."},
       {"fence",
        "ID",
        "Fences the producer of a transactional id and aborts its transaction.",
        RunTransactionFence,
        {},
        "The coordinator aborts the transaction in all partitions, unless its commit has already begun. The "
        "producer fails with PRODUCER_FENCED and must restart."}}};
}

}  // namespace dohle::cli
