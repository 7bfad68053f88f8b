#include "tests/sim/tiering/administrator.h"

#include <algorithm>
#include <utility>

#include "broker/archive/journal/journal_reader.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"
#include "tests/sim/admin.h"
#include "tests/sim/archive.h"

namespace dohle::sim::tiering {
namespace {

constexpr char kEnable[] = "remote.storage.enable";
constexpr char kRecall[] = "dohle.remote.log.recall";
// A broker can forward a request for this long after the client has given up.
const absl::Duration kLateRequestsEnd = absl::Seconds(70);

NewTopic TieredTopic(const Workload& workload, const std::string& name) {
  NewTopic topic{.name = name, .configs = {{kEnable, "true"}, {"remote.log.delete.on.disable", "true"}}};
  if (name == kSized) topic.configs["retention.bytes"] = std::to_string(kRetentionBytes);
  if (name == kTimed) topic.configs["retention.ms"] = std::to_string(kRetentionMs);
  const auto nodes = static_cast<int32_t>(workload.cluster.size());
  if (name == kUnclean && nodes > 1) {
    topic.configs.insert({{"unclean.leader.election.enable", "true"}, {"min.insync.replicas", "1"}});
    topic.replicas = {nodes - 1, nodes};
  }
  return topic;
}

// Returns once the settings are changed and no failed attempt can undo a later change.
env::Task<void> SetTiering(Client* client, std::string topic, bool enable, bool recall) {
  const std::map<std::string, std::string> configs{{kEnable, enable ? "true" : "false"},
                                                   {kRecall, recall ? "true" : "false"}};
  bool failed = false;
  for (;; failed = true) {
    const bool altered = co_await AlterTopic(client, topic, configs);
    if (altered) break;
    co_await env::Sleep(absl::Seconds(1));
  }
  if (failed) co_await env::Sleep(kLateRequestsEnd);
}

// Returns whether every replica reports that it has all records, which `dohle topic recall` also waits for.
env::Task<bool> IsRecalled(Workload* workload, Client* client) {
  kafka::MetadataRequest request;
  request.topics.emplace().emplace_back().name = kafka::Text::Copy(kRecalled);
  const auto response =
      co_await client->Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(request), 12);
  if (!response.ok() || response->message.topics.at(0).partitions.empty()) co_return false;
  const auto& state = response->message.topics.at(0).partitions.at(0);
  const StatusOr<int64_t> committed = co_await ListOffset(client, PartitionOf(kRecalled), kLogEnd);
  if (!committed.ok() || state.isr_nodes.size() < state.replica_nodes.size()) co_return false;
  for (const int32_t id : state.replica_nodes) {
    Client replica(workload->env, {workload->cluster.endpoints().at(static_cast<size_t>(id - 1))}, "recall");
    const StatusOr<std::string> recalling = co_await DescribeSetting(&replica, kRecalled, kRecall);
    if (recalling.value_or("") != "true") co_return false;
    const StatusOr<int64_t> end =
        co_await ListOffset(&replica, PartitionOf(kRecalled), kLogEnd, /*any_replica=*/true);
    if (!end.ok() || *end < *committed) co_return false;
    const StatusOr<int64_t> start =
        co_await ListOffset(&replica, PartitionOf(kRecalled), kLocalStart, /*any_replica=*/true);
    if (!start.ok() || *start != 0) co_return false;
  }
  co_return true;
}

env::Task<void> Recall(Workload* workload, Client* client) {
  co_await SetTiering(client, kRecalled, /*enable=*/true, /*recall=*/true);
  const bool cancel = workload->UpTo(3) == 0;
  bool complete = false;
  do {
    co_await env::Sleep(absl::Milliseconds(workload->UpTo(4000)));
    complete = co_await IsRecalled(workload, client);
  } while (!complete && !cancel);
  if (complete) {
    ++workload->counts.recalls;
    co_await SetTiering(client, kRecalled, /*enable=*/false, /*recall=*/false);
    co_await env::Sleep(absl::Milliseconds(1 << workload->UpTo(14)));
  }
  co_await SetTiering(client, kRecalled, /*enable=*/true, /*recall=*/false);
}

env::Task<void> Toggle(Workload* workload, Client* client) {
  workload->deletable[kToggled] = INT64_MAX;
  co_await SetTiering(client, kToggled, /*enable=*/false, /*recall=*/false);
  co_await env::Sleep(absl::Milliseconds(1 << workload->UpTo(14)));
  co_await SetTiering(client, kToggled, /*enable=*/true, /*recall=*/false);
  workload->deletable[kToggled] = workload->SentTo(kToggled);
}

env::Task<void> Trim(Workload* workload, Client* client) {
  int64_t& offset = workload->deletable[kTrimmed];
  offset += workload->UpTo(workload->SentTo(kTrimmed) - offset);
  return DeleteRecords(client, PartitionOf(kTrimmed), offset);
}

env::Task<void> Recreate(Workload* workload, Client* client) {
  (void)co_await DeleteTopic(client, kRecreated);
  (void)co_await CreateTopic(client, TieredTopic(*workload, kRecreated));
}

env::Task<void> Repeat(Workload* workload, env::Task<void> (*change)(Workload*, Client*)) {
  ++workload->control.running;
  Client client(workload->env, workload->cluster.endpoints(), "administrator");
  for (;;) {
    co_await Pause(workload->control, absl::Milliseconds(workload->UpTo(40'000)));
    if (workload->control.stopping) break;
    co_await change(workload, &client);
  }
  --workload->control.running;
}

}  // namespace

env::Task<Status> CreateTopics(Workload* workload, Client* client) {
  for (const char* name : kCheckedTopics) {
    const StatusOr<Uuid> created = co_await CreateTopic(client, TieredTopic(*workload, name));
    if (created.ok()) workload->topic_ids[name] = *created;
    if (!created.ok() && !absl::IsAlreadyExists(created.status())) co_return created.status();
  }
  co_await Recreate(workload, client);
  co_return OkStatus();
}

env::Task<void> TrimToArchive(Workload* workload, Client* client, std::string topic) {
  const auto store = workload->cluster.bucket()->NewClient();
  const StatusOr<archive::Catalog> catalog = co_await archive::ReadCatalog(*store);
  const auto log = catalog.ok() ? catalog->Find({workload->topic_ids[topic]}) : nullptr;
  if (log != nullptr && !log->chunks.empty())
    co_await DeleteRecords(client, PartitionOf(topic), log->start_offset.value());
}

void StartAdministrators(Workload* workload) {
  for (const auto change : {&Recall, &Toggle, &Trim, &Recreate})
    env::Spawn(*workload->env.executors.front(), Repeat(workload, change));
}

}  // namespace dohle::sim::tiering
