#include "operator/reconcile/common/kafka/kafka_admin_control.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "lib/backup/client.h"
#include "lib/base/parse_number.h"
#include "lib/env/for_each_bounded.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/loss_admin.h"
#include "lib/kafka/client/serving_brokers.h"
#include "lib/kafka/health/observer.h"
#include "operator/reconcile/common/kafka/topology_queries.h"

namespace dohle::reconcile {
namespace {

namespace client = kafka::client;

constexpr const char* kMinInSyncReplicas = "min.insync.replicas";
// The timeout for the requests of ConfirmQuorum(). It is longer than a quorum needs to replace a frozen
// leader.
constexpr absl::Duration kQuorumTimeout = absl::Seconds(7);
// A broker that has not caught up with the metadata for this long may not describe the cluster.
constexpr int64_t kMaxMetadataAgeMs = 5'000;

// Returns true if fetching a setting of a topic has failed and must be retried. Two errors do not count. If
// the topic was deleted, its settings no longer matter. If the operator lacks the permission, a retry would
// fail too, and reporting the error would block all work on the cluster.
bool IsFailedFetch(const StatusOr<std::string>& value) {
  return !value.ok() && !absl::IsNotFound(value.status()) && !absl::IsPermissionDenied(value.status());
}

Replicas ToReplicas(const std::vector<NodeId>& nodes) { return {nodes.begin(), nodes.end()}; }

// Maps a topic name to the position of its first partition in Topology::partitions. The keys are views of
// strings that the map does not own.
using TopicStartIndexes = std::map<std::string_view, size_t>;

PartitionInfo* Find(Topology& topology, const TopicStartIndexes& start_indexes, std::string_view topic,
                    int32_t index) {
  const auto start_index = start_indexes.find(topic);
  if (start_index == start_indexes.end()) return nullptr;
  const auto first = topology.partitions.begin() + static_cast<ptrdiff_t>(start_index->second);
  const uint32_t topic_index = first == topology.partitions.end() ? 0 : first->topic;
  // The partitions of a topic usually have no gaps.
  if (index >= 0 && index < topology.partitions.end() - first) {
    PartitionInfo& expected = first[index];
    if (expected.topic == topic_index && expected.index == index) return &expected;
  }
  const auto it = std::lower_bound(first, topology.partitions.end(), std::pair(topic_index, index),
                                   [](const PartitionInfo& partition, const auto& wanted) {
                                     return std::pair(partition.topic, partition.index) < wanted;
                                   });
  if (it == topology.partitions.end() || it->topic != topic_index || it->index != index) return nullptr;
  return &*it;
}

void AddSizes(const client::LogDirs& dirs, const TopicStartIndexes& start_indexes, Topology* topology) {
  std::map<NodeId, bool> cordoned;
  for (const client::LogDirDescription& dir : dirs.dirs) {
    const auto broker = std::find_if(topology->brokers.begin(), topology->brokers.end(),
                                     [&](const BrokerInfo& info) { return info.id == dir.broker; });
    if (broker == topology->brokers.end()) continue;
    if (dir.status.ok()) {
      bool& all = cordoned.emplace(dir.broker, true).first->second;
      broker->cordoned = all = all && dir.cordoned;
    } else if (client::KafkaError(dir.status) == kafka::ErrorCode::kKafkaStorageError) {
      broker->failed_directories.push_back(dir.path);
    }
    if (dir.status.ok() && dir.total_bytes >= 0)
      broker->disk_bytes = std::max<int64_t>(broker->disk_bytes, 0) + dir.total_bytes;
    if (dir.status.ok() && dir.usable_bytes >= 0)
      broker->disk_free_bytes = std::max<int64_t>(broker->disk_free_bytes, 0) + dir.usable_bytes;
    LogDirInfo& log_dir = broker->log_dirs.emplace_back();
    log_dir.path = dir.path;
    log_dir.online = dir.status.ok();
    log_dir.total_bytes = dir.total_bytes;
    log_dir.free_bytes = dir.usable_bytes;
    log_dir.bytes = dir.set_aside_bytes;
    if (dir.unreported_losses > 0) broker->has_unreported_losses = true;
    for (const client::ReplicaSize& replica : dir.replicas) {
      broker->bytes += replica.bytes;
      log_dir.bytes += replica.bytes;
      PartitionInfo* info = Find(*topology, start_indexes, replica.topic, replica.partition);
      if (info == nullptr) continue;
      log_dir.replicas.push_back({static_cast<uint32_t>(info - topology->partitions.data()), replica.bytes});
      info->bytes = std::max(info->bytes, replica.bytes);
      if (Has(info->adding, dir.broker)) info->copied_bytes += replica.bytes;
    }
  }
}

void AddUnflushedPeers(const client::LogDirs& dirs, Topology* topology) {
  std::set<NodeId> serving;
  for (const BrokerInfo& broker : topology->brokers) {
    if (!broker.fenced) serving.insert(broker.id);
  }
  for (BrokerInfo& broker : topology->brokers) {
    if (!broker.fenced) continue;
    std::set<NodeId> unconfirmed = serving;
    for (const client::LogDirDescription& dir : dirs.dirs) {
      if (Has(dir.flushed_for_fenced, broker.id)) unconfirmed.erase(dir.broker);
    }
    for (const PartitionInfo& partition : topology->partitions) {
      if (unconfirmed.empty() || !Has(partition.replicas, broker.id)) continue;
      for (const NodeId peer : partition.in_sync) broker.unflushed_peers.insert(unconfirmed.extract(peer));
    }
  }
}

QuorumInfo ToQuorum(const client::QuorumDescription& quorum) {
  QuorumInfo info;
  info.leader = quorum.leader;
  info.leader_epoch = quorum.leader_epoch;
  info.high_watermark = quorum.high_watermark;
  // The leader is always caught up with itself, so its timestamp is the current time on its own clock.
  int64_t now_ms = -1;
  for (const client::QuorumReplica& voter : quorum.voters) {
    if (voter.id == quorum.leader) now_ms = voter.last_caught_up_ms;
  }
  const auto add = [&](const std::vector<client::QuorumReplica>& from, std::vector<QuorumVoter>* to) {
    for (const client::QuorumReplica& replica : from) {
      const bool known = now_ms >= 0 && replica.last_caught_up_ms >= 0;
      to->push_back({replica.id, replica.directory, replica.log_end_offset,
                     known ? std::max<int64_t>(now_ms - replica.last_caught_up_ms, 0) : -1});
    }
  };
  add(quorum.voters, &info.voters);
  add(quorum.observers, &info.observers);
  return info;
}

// Describes the metadata quorum, or returns NoQuorumLeaderError() if the broker cannot confirm that it has a
// leader. Call this function just after the broker has responded to another request. Only then does a failure
// point to the quorum and not to the broker.
env::Task<StatusOr<client::QuorumDescription>> DescribeLedQuorum(client::ClusterAdmin& admin) {
  StatusOr<client::QuorumDescription> quorum = co_await admin.DescribeQuorum();
  if (absl::IsPermissionDenied(quorum.status())) co_return quorum;
  if (!quorum.ok()) co_return NoQuorumLeaderError(quorum.status());
  if (quorum->leader == kNoNode) co_return NoQuorumLeaderError();
  co_return quorum;
}

// If throttle rates are set for `broker` individually, stores the lower one in Topology::broker_throttles.
// Inherited rates are not read, because a broker can still report an earlier cluster-wide default, which
// would look like an override.
env::Task<void> AddOwnThrottle(client::ClusterClient& cluster, NodeId broker, Topology* topology) {
  std::vector<std::string> keys = {std::string(kLeaderThrottle), std::string(kFollowerThrottle)};
  client::ClusterAdmin admin(cluster);
  const auto values = co_await admin.DescribeBrokerValues(broker, std::move(keys), /*only_own=*/true);
  std::optional<int64_t> lowest;
  if (!values.ok()) co_return;
  for (const auto& [key, value] : *values) {
    const std::optional<int64_t> rate = ParseNumber<int64_t>(value);
    if (rate && (!lowest || *rate < *lowest)) lowest = rate;
  }
  if (lowest) topology->broker_throttles[broker] = *lowest;
}

// Sets Topology::broker_throttles. A broker that does not respond is asked again in the next observation.
env::Task<void> AddBrokerThrottles(client::ClusterClient& cluster, Topology* topology) {
  if (!HasThrottle(*topology) && std::ranges::none_of(topology->partitions, &PartitionInfo::reassigned))
    co_return;
  std::vector<NodeId> serving;
  for (const BrokerInfo& broker : topology->brokers) {
    if (!broker.fenced && !broker.silent) serving.push_back(broker.id);
  }
  constexpr size_t kConcurrentRequests = 32;
  const auto add = [&](size_t i) { return AddOwnThrottle(cluster, serving[i], topology); };
  co_await env::ForEachBounded(serving.size(), kConcurrentRequests, add);
}

// Corrects `topics` where it still names `leader` as the leader of a partition that was reassigned to other
// brokers. The function asks `leader` to describe the topics at the indexes `positions`, and copies each
// partition for which `leader` reports that it is no longer a replica. A broker learns of its replica before
// it can lead, so that description must be the newer one. Other differences are ignored, because the metadata
// of `leader` may itself be stale.
env::Task<void> AdoptMovesFromLeader(client::ClusterClient& cluster, NodeId leader,
                                     std::set<uint32_t> positions,
                                     std::vector<client::TopicDescription>* topics) {
  if (positions.empty()) co_return;
  std::vector<std::string> names;
  for (const uint32_t position : positions) names.push_back((*topics)[position].name);
  client::TopicAdmin admin(cluster, client::Route::Broker(leader));
  const auto described = co_await admin.DescribeTopics(std::move(names));
  size_t next = 0;
  for (const uint32_t position : positions) {
    client::TopicDescription& topic = (*topics)[position];
    const StatusOr<client::TopicDescription>& own = described[next++];
    if (!own.ok() || own->id != topic.id) continue;
    for (size_t i = 0; i < std::min(topic.partitions.size(), own->partitions.size()); ++i) {
      client::PartitionDescription& listed = topic.partitions[i];
      const client::PartitionDescription& reported = own->partitions[i];
      if (listed.leader == leader && listed.index == reported.index && !Has(reported.replicas, leader))
        listed = reported;
    }
  }
}

// If a partition's leader reports no log for it, the partition may just have been reassigned to other
// brokers. This function asks each such leader and corrects `topics`, from which `topology` was built.
env::Task<void> AskLeadersWithoutLog(client::ClusterClient& cluster, const Topology& topology,
                                     std::vector<client::TopicDescription>* topics) {
  const std::vector<bool> lacking = FindLeadersWithoutLog(topology);
  std::map<NodeId, std::set<uint32_t>> positions;
  for (size_t i = 0; i < lacking.size(); ++i) {
    if (lacking[i]) positions[topology.partitions[i].leader].insert(topology.partitions[i].topic);
  }
  constexpr size_t kConcurrentLeaders = 4;  // Each response can be as large as the list of all topics.
  const auto ask = [&](size_t i) {
    const NodeId leader = topology.brokers[i].id;
    return AdoptMovesFromLeader(cluster, leader, positions[leader], topics);
  };
  co_await env::ForEachBounded(topology.brokers.size(), kConcurrentLeaders, ask);
}

// Returns the broker that must describe the cluster, or nothing if any broker may. A broker can keep serving
// although it no longer copies the metadata, for example because its disk is full. Its description would then
// show brokers as fenced that have long returned. Only the leader of the quorum knows which brokers are behind.
std::optional<NodeId> FindCurrentBroker(const client::ClusterDescription& cluster,
                                        const client::QuorumDescription& quorum) {
  std::map<NodeId, int64_t> caught_up_ms;
  int64_t now_ms = -1;  // This is the time on the leader's clock.
  for (const auto* replicas : {&quorum.voters, &quorum.observers}) {
    for (const client::QuorumReplica& replica : *replicas) {
      // A broker whose volume was replaced can be listed twice.
      caught_up_ms[replica.id] = std::max(caught_up_ms[replica.id], replica.last_caught_up_ms);
      now_ms = std::max(now_ms, replica.last_caught_up_ms);
    }
  }
  const client::BrokerDescription* current = nullptr;
  bool any_is_behind = false;
  for (const client::BrokerDescription& broker : cluster.brokers) {
    const auto found = caught_up_ms.find(broker.id);
    if (found == caught_up_ms.end()) continue;
    if (now_ms - found->second > kMaxMetadataAgeMs) {
      any_is_behind |= !broker.fenced;
    } else if (current == nullptr || (current->fenced && !broker.fenced)) {
      current = &broker;
    }
  }
  return any_is_behind && current != nullptr ? std::optional(current->id) : std::nullopt;
}

}  // namespace

Topology TopologyOf(const client::ClusterDescription& cluster,
                    const std::vector<client::TopicDescription>& topics,
                    const std::vector<client::OngoingReassignment>& reassignments,
                    const client::QuorumDescription& quorum, const client::LogDirs& dirs) {
  Topology topology;
  topology.cluster_id = cluster.cluster_id;
  for (const client::BrokerDescription& broker : cluster.brokers) {
    BrokerInfo& info = topology.brokers.emplace_back();
    info.id = broker.id;
    info.rack = broker.rack;
    info.fenced = broker.fenced;
  }
  TopicStartIndexes start_indexes;
  for (const client::TopicDescription& topic : topics) {
    start_indexes[topic.name] = topology.partitions.size();
    for (const client::PartitionDescription& partition : topic.partitions) {
      PartitionInfo& info = topology.partitions.emplace_back();
      info.topic = static_cast<uint32_t>(topology.topics.size());
      info.index = partition.index;
      info.leader = partition.leader;
      info.replicas = ToReplicas(partition.replicas);
      info.in_sync = ToReplicas(partition.isr);
    }
    TopicInfo& info = topology.topics.emplace_back();
    info.name = topic.name;
    info.id = topic.id;
  }
  for (const client::OngoingReassignment& reassignment : reassignments) {
    PartitionInfo* info = Find(topology, start_indexes, reassignment.topic, reassignment.partition);
    if (info == nullptr) continue;
    const Replicas removing = ToReplicas(reassignment.removing);
    const bool ended =
        std::any_of(removing.begin(), removing.end(), [&](NodeId id) { return !Has(info->replicas, id); });
    if (ended) continue;
    info->adding = ToReplicas(reassignment.adding);
    info->removing = removing;
  }
  AddSizes(dirs, start_indexes, &topology);
  AddUnflushedPeers(dirs, &topology);
  for (BrokerInfo& broker : topology.brokers) broker.silent = !broker.fenced && broker.log_dirs.empty();
  topology.quorum = ToQuorum(quorum);
  return topology;
}

env::Task<StatusOr<Topology>> KafkaAdminControl::Observe(KafkaAddress bootstrap) {
  DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<KafkaClient> kafka, clusters_.Get(bootstrap));
  DOHLE_CO_ASSIGN_OR_RETURN(auto description, co_await kafka->cluster_admin.DescribeCluster());
  DOHLE_CO_ASSIGN_OR_RETURN(const auto quorum, co_await DescribeLedQuorum(kafka->cluster_admin));
  const std::optional<NodeId> current = FindCurrentBroker(description, quorum);
  const client::Route source = current ? client::Route::Broker(*current) : client::Route::Any();
  if (current) {
    client::ClusterAdmin current_admin(kafka->client, source);
    DOHLE_CO_ASSIGN_OR_RETURN(description, co_await current_admin.DescribeCluster());
  }
  client::TopicAdmin topic_admin(kafka->client, source);
  DOHLE_CO_ASSIGN_OR_RETURN(const auto reassignments, co_await kafka->cluster_admin.ListReassignments());
  DOHLE_CO_ASSIGN_OR_RETURN(const auto topics, co_await topic_admin.ListTopics());
  // Log directory sizes are optional. The rest of the topology is valid without them.
  const client::LogDirs dirs = co_await kafka->admin.DescribeLogDirs();
  Topology topology = TopologyOf(description, topics, reassignments, quorum, dirs);
  // If a leader has reported no log for its partition, the partition may have been moved or deleted after the
  // topics were listed. List them again to rule that out.
  const std::vector<bool> lacking = FindLeadersWithoutLog(topology);
  if (std::ranges::count(lacking, true) > 0) {
    DOHLE_CO_ASSIGN_OR_RETURN(const auto later_moves, co_await kafka->cluster_admin.ListReassignments());
    DOHLE_CO_ASSIGN_OR_RETURN(auto later_topics, co_await topic_admin.ListTopics());
    topology = TopologyOf(description, later_topics, later_moves, quorum, dirs);
    // The broker that lists the topics can learn of a move later than the former leader.
    co_await AskLeadersWithoutLog(kafka->client, topology, &later_topics);
    topology = TopologyOf(description, later_topics, later_moves, quorum, dirs);
  }
  const std::shared_ptr<Cache> cache = CacheOf(bootstrap, topology.cluster_id);
  cache->moves.Observe(clock_.Now(), &topology);
  if (WantsTopicConfigs(topology)) {
    DOHLE_CO_RETURN_IF_ERROR(co_await AddTopicConfigs(kafka->cluster_admin, cache.get(), &topology));
  }
  auto defaults = co_await kafka->cluster_admin.DescribeBrokerDefaults();
  if (defaults.ok()) topology.broker_defaults = *std::move(defaults);
  co_await AddBrokerThrottles(kafka->client, &topology);
  const bool has_rate = HasThrottle(topology) || !topology.broker_throttles.empty();
  if (has_rate || !cache->lists_due_until || clock_.Now() < *cache->lists_due_until) {
    co_await AddThrottledTopics(kafka->cluster_admin, &topology);
    const auto is_own = [](const auto& topic) { return IsOperatorList(topic.second); };
    const auto& lists = topology.throttled_topics;
    if (!cache->lists_due_until) cache->lists_due_until = clock_.Now();
    // A broker can report a topic's list of throttled replicas late, so one observation without lists does
    // not prove that none is left. Keep fetching them for a while after the last sign of a throttle.
    if (has_rate || !lists || std::ranges::any_of(*lists, is_own))
      cache->lists_due_until = clock_.Now() + kTopicConfigCacheTtl;
  }
  co_return topology;
}

env::Task<StatusOr<std::vector<NodeId>>> KafkaAdminControl::ServingBrokers(KafkaAddress bootstrap) {
  DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<KafkaClient> kafka, clusters_.Get(bootstrap));
  // This also refreshes the client's view, so that the next observation sends nothing to a frozen broker.
  DOHLE_CO_ASSIGN_OR_RETURN(const client::ClusterView view, co_await client::ServingBrokers(kafka->client));
  // Without a quorum, no broker is ever fenced, so the list alone would look unchanged.
  const auto quorum = co_await DescribeLedQuorum(kafka->cluster_admin);
  if (!quorum.ok()) co_return quorum.status();
  std::vector<NodeId> ids;
  for (const client::BrokerAddress& broker : view.brokers) ids.push_back(broker.id);
  std::ranges::sort(ids);
  co_return ids;
}

env::Task<Status> KafkaAdminControl::ConfirmQuorum(KafkaAddress broker) {
  DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<KafkaClient> shared, clusters_.Get(broker));
  client::ClusterClientOptions options;
  options.connection.client_id = "dohle-operator";
  options.connection.connect_timeout = kQuorumTimeout;
  options.connection.request_timeout = kQuorumTimeout;
  const std::unique_ptr<client::ClusterClient> own = shared->client.NewClient(std::move(options));
  client::ClusterAdmin admin(*own);
  const auto described = co_await admin.DescribeCluster();
  if (!described.ok()) co_return described.status();
  const auto quorum = co_await DescribeLedQuorum(admin);
  co_return quorum.status();
}

bool HasThrottle(const Topology& topology) {
  const auto& defaults = topology.broker_defaults;
  return defaults && (defaults->contains(kLeaderThrottle) || defaults->contains(kFollowerThrottle));
}

env::Task<void> AddThrottledTopics(client::ClusterAdmin& admin, Topology* topology) {
  std::vector<std::string> names;
  for (const TopicInfo& topic : topology->topics) names.push_back(topic.name);
  const auto values = co_await admin.DescribeTopicConfig(std::move(names), kThrottledReplicas);
  std::map<std::string, std::string> throttled;
  for (size_t i = 0; i < values.size(); ++i) {
    // Two errors mean that the topic counts as not throttled. Either it was deleted in the meantime, or the
    // operator may not describe it and therefore cannot have throttled it.
    if (IsFailedFetch(values[i])) co_return;
    if (values[i].ok() && !values[i]->empty()) throttled[topology->topics[i].name] = *values[i];
  }
  topology->throttled_topics = std::move(throttled);
}

bool WantsTopicConfigs(const Topology& topology) { return topology.brokers.size() > 1; }

Status CacheMinInSyncReplicas(const std::vector<std::string>& topics,
                              const std::vector<StatusOr<std::string>>& values, StringMap<int32_t>* cache) {
  Status result;
  for (size_t i = 0; i < topics.size(); ++i) {
    const Status& status = values[i].status();
    if (status.ok()) {
      int32_t value = 0;
      const char* end = values[i]->data() + values[i]->size();
      if (std::from_chars(values[i]->data(), end, value).ptr == end) (*cache)[topics[i]] = value;
      continue;
    }
    if (IsFailedFetch(values[i]) && result.ok() && !cache->contains(topics[i])) {
      result = MakeStatus(status.code(), "cannot fetch {} of the topic {}: {}", kMinInSyncReplicas, topics[i],
                          Message(status));
    }
  }
  return result;
}

std::shared_ptr<KafkaAdminControl::Cache> KafkaAdminControl::CacheOf(const KafkaAddress& address,
                                                                     const std::string& cluster_id) {
  const env::MonotonicTime now = clock_.Now();
  std::shared_ptr<Cache>& stored = caches_[address.owner];
  if (stored == nullptr || stored->cluster_id != cluster_id)
    stored = std::make_shared<Cache>(Cache{cluster_id});
  const std::shared_ptr<Cache> cache = stored;
  cache->used_at = now;
  std::erase_if(caches_,
                [&](const auto& entry) { return now - entry.second->used_at > 4 * kTopicConfigCacheTtl; });
  return cache;
}

env::Task<Status> KafkaAdminControl::AddTopicConfigs(client::ClusterAdmin& admin, Cache* cache,
                                                     Topology* topology) {
  const env::MonotonicTime now = clock_.Now();
  const bool fresh = now - cache->fetched_at < kTopicConfigCacheTtl;
  std::vector<std::string> unknown;
  for (const TopicInfo& topic : topology->topics) {
    // The operator itself changes min.insync.replicas of __transaction_state. If the old value were cached,
    // the operator would repeat that change until the cache expired.
    const bool cacheable = topic.name != "__transaction_state";
    if (!fresh || !cacheable || !cache->min_in_sync_replicas.contains(topic.name))
      unknown.push_back(topic.name);
  }
  const auto values = co_await admin.DescribeTopicConfig(unknown, kMinInSyncReplicas);
  StringMap<int32_t>& min_isr_by_topic = cache->min_in_sync_replicas;
  DOHLE_CO_RETURN_IF_ERROR(CacheMinInSyncReplicas(unknown, values, &min_isr_by_topic));
  // After a failed refresh the cache stays expired, so that the next observation retries the request.
  if (!fresh && std::none_of(values.begin(), values.end(), IsFailedFetch)) cache->fetched_at = now;
  StringMap<int32_t> current;
  for (TopicInfo& topic : topology->topics) {
    const auto it = min_isr_by_topic.find(std::string_view(topic.name));
    if (it == min_isr_by_topic.end()) continue;
    topic.min_in_sync_replicas = it->second;
    current.emplace(topic.name, it->second);
  }
  min_isr_by_topic = std::move(current);
  co_return OkStatus();
}

std::vector<client::ConfigChange> ToConfigChanges(const AlterConfigs& action) {
  std::vector<client::ConfigChange> changes;
  for (const AlterConfigs::Change& change : action.changes) {
    const auto kind = change.kind == AlterConfigs::Kind::kTopic ? client::ConfigChange::Kind::kTopic
                                                                : client::ConfigChange::Kind::kBroker;
    changes.push_back({kind, change.name, change.key, change.value, change.forward_to_controller});
  }
  return changes;
}

namespace {

std::vector<client::Reassignment> ToReassignments(const ReassignPartitions& action) {
  std::vector<client::Reassignment> reassignments;
  for (const ReassignPartitions::Move& move : action.moves) {
    reassignments.push_back({move.topic, move.partition, {move.replicas.begin(), move.replicas.end()}});
  }
  return reassignments;
}

client::VoterEndpoint ToVoter(const AddVoter& action) {
  return {action.id, action.directory, action.listener,
          env::Endpoint{action.host, static_cast<uint16_t>(action.port)}};
}

// Executes a KafkaAction. `admin` must outlive the returned tasks.
struct ActionExecutor {
  client::ClusterAdmin& admin;
  env::Task<Status> operator()(const ReassignPartitions& action) const {
    return admin.AlterReassignments(ToReassignments(action));
  }
  env::Task<Status> operator()(const ElectPreferredLeaders& action) const {
    return admin.ElectPreferredLeaders(action.partitions);
  }
  env::Task<Status> operator()(const AlterConfigs& action) const {
    return admin.AlterConfigs(ToConfigChanges(action));
  }
  env::Task<Status> operator()(const AddVoter& action) const { return admin.AddVoter(ToVoter(action)); }
  env::Task<Status> operator()(const RemoveVoter& action) const {
    return admin.RemoveVoter(action.id, action.directory);
  }
  env::Task<Status> operator()(const UnregisterBroker& action) const {
    return admin.UnregisterBroker(action.id);
  }
  env::Task<Status> operator()(const UpdateFeature& action) const {
    return admin.UpdateFeature(action.feature, action.level);
  }
};

}  // namespace

env::Task<Status> KafkaAdminControl::Execute(KafkaAddress bootstrap, KafkaAction action) {
  DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<KafkaClient> kafka, clusters_.Get(bootstrap));
  const auto* reassign = std::get_if<ReassignPartitions>(&action);
  if (reassign != nullptr && caches_.contains(bootstrap.owner))
    caches_.at(bootstrap.owner)->moves.Add(*reassign, clock_.Now());
  const ActionExecutor action_executor{kafka->cluster_admin};
  co_return co_await std::visit(action_executor, action);
}

env::Task<Features> KafkaAdminControl::DescribeFeatures(KafkaAddress bootstrap) {
  Features features;
  const auto cluster = clusters_.Get(bootstrap);
  if (!cluster.ok()) co_return features;
  const auto described = co_await (*cluster)->cluster_admin.DescribeFeatures();
  if (!described.ok()) co_return features;
  for (const client::FeatureDescription& feature : *described)
    features[feature.name] = {feature.finalized, feature.max_supported};
  co_return features;
}

env::Task<StatusOr<backup::BackupStatus>> KafkaAdminControl::DescribeBackup(KafkaAddress bootstrap) {
  DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<KafkaClient> kafka, clusters_.Get(bootstrap));
  const backup::Request request;
  DOHLE_CO_ASSIGN_OR_RETURN(backup::Response response, co_await backup::Call(kafka->client, request));
  co_return *std::move(response.status);
}

env::Task<StatusOr<std::vector<std::string>>> KafkaAdminControl::SelectTieredTopics(
    KafkaAddress bootstrap, std::vector<std::string> topics) {
  DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<KafkaClient> kafka, clusters_.Get(bootstrap));
  const auto values = co_await kafka->cluster_admin.DescribeTopicConfig(topics, "remote.storage.enable");
  std::vector<std::string> tiered;
  for (size_t i = 0; i < values.size(); ++i) {
    if (absl::IsNotFound(values[i].status())) continue;
    if (!values[i].ok()) co_return values[i].status();
    if (!absl::EqualsIgnoreCase(*values[i], "false")) tiered.push_back(topics[i]);
  }
  co_return tiered;
}

env::Task<StatusOr<std::vector<kafka::Loss>>> KafkaAdminControl::DescribeLosses(KafkaAddress bootstrap) {
  DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<KafkaClient> cluster, clusters_.Get(bootstrap));
  co_return co_await client::DescribeLosses(cluster->client);
}

env::Task<StatusOr<std::vector<kafka::health::HangingTransaction>>>
KafkaAdminControl::FindHangingTransactions(KafkaAddress bootstrap,
                                           std::vector<client::PartitionWithLeader> partitions) {
  DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<KafkaClient> cluster, clusters_.Get(bootstrap));
  co_return co_await kafka::health::FindHangingTransactions(cluster->client, std::move(partitions));
}

env::Task<CanaryResult> KafkaAdminControl::RunCanaryProbe(KafkaAddress bootstrap, int32_t brokers) {
  const auto cluster = clusters_.Get(bootstrap);
  if (!cluster.ok()) co_return CanaryResult{cluster.status(), absl::ZeroDuration()};
  co_return co_await reconcile::RunCanaryProbe(**cluster, clock_, brokers);
}

}  // namespace dohle::reconcile
