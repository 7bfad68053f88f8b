#include "lib/kafka/health/observer.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "lib/base/parse_number.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/sleep.h"
#include "lib/kafka/client/config_requests.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/log_admin.h"
#include "lib/kafka/client/loss_admin.h"
#include "lib/kafka/client/security_admin.h"
#include "lib/kafka/client/topic_admin.h"
#include "lib/kafka/client/transaction_admin.h"
#include "lib/kafka/health/health.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/registry_views.h"
#include "lib/kafka/replica_id.h"

namespace dohle::kafka::health {
namespace {

using client::ClusterAdmin;
using client::ClusterClient;

constexpr size_t kMaxConcurrentProbes = 16;
constexpr size_t kMaxQuorumWitnesses = 3;
constexpr int kMaxRefillRequests = 20;
// The brokers learn of a new leader or a new topic within this time.
constexpr absl::Duration kConfirmationDelay = absl::Milliseconds(500);

bool IsNoResponse(const Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

void AddFailure(Observation& observed, std::string_view action, const Status& status) {
  if (status.ok()) return;
  std::string_view reason = Message(status);
  if (reason.ends_with('.')) reason.remove_suffix(1);
  observed.failures.push_back(MakeStatus(status.code(), "Cannot {}: {}.", action, reason));
}

Partition* FindObservedPartition(Observation& observed, const std::string& name, int32_t index) {
  const auto topic = std::ranges::lower_bound(observed.topics, name, {}, &Topic::name);
  if (topic == observed.topics.end() || topic->name != name) return nullptr;
  return index >= 0 && index < std::ssize(topic->partitions) ? &topic->partitions[static_cast<size_t>(index)]
                                                             : nullptr;
}

void AddTopic(const client::TopicDescription& described, Observation& observed) {
  observed.topics.push_back({described.name, described.id, described.internal});
  for (const client::PartitionDescription& from : described.partitions) {
    observed.topics.back().partitions.push_back({from.index, from.leader,
                                                 NodeList(from.replicas.begin(), from.replicas.end()),
                                                 NodeList(from.isr.begin(), from.isr.end())});
  }
}

void SetQuorum(const StatusOr<client::QuorumDescription>& described, Observation& observed) {
  if (described.ok() && described->leader != kNoNode) {
    observed.quorum = {QuorumState::kLed, described->leader};
    for (const client::QuorumReplica& voter : described->voters)
      observed.quorum.voters.push_back(VoterOf(*described, voter));
  } else if (described.ok() || IsNoResponse(described.status())) {
    // A broker forwards the request, and waits for a controller for longer than the observer does.
    observed.quorum.state = QuorumState::kNoLeader;
    observed.failures.push_back(UnavailableError(
        "The state of the partitions is unknown, because the brokers have only old metadata."));
  } else {
    AddFailure(observed, "describe the metadata quorum", described.status());
  }
}

void SetReassignments(const std::vector<client::OngoingReassignment>& moves, Observation& observed) {
  observed.reassignments_known = true;
  for (const client::OngoingReassignment& move : moves) {
    Partition* partition = FindObservedPartition(observed, move.topic, move.partition);
    if (partition == nullptr) continue;
    partition->adding.assign(move.adding.begin(), move.adding.end());
    partition->removing.assign(move.removing.begin(), move.removing.end());
  }
}

void SetLogDirs(const client::LogDirs& described, Broker& broker, Observation& observed) {
  for (const client::LogDirDescription& dir : described.dirs) {
    for (const client::ReplicaSize& replica : dir.replicas) {
      Partition* partition = FindObservedPartition(observed, replica.topic, replica.partition);
      if (partition == nullptr) continue;
      partition->bytes = std::max(partition->bytes, replica.bytes);
      if (partition->leader == broker.id)
        partition->leader_dir = static_cast<int16_t>(broker.log_dirs.size());
    }
    broker.log_dirs.push_back({dir.path, dir.status.ok(), dir.total_bytes, dir.usable_bytes, dir.cordoned});
  }
}

LeaderResponse ResponseOf(const Status& status) {
  const std::optional<ErrorCode> error = client::KafkaError(status);
  // A new leader accepts records before it knows the high watermark (KIP-207).
  if (status.ok() || error == ErrorCode::kOffsetNotAvailable) return LeaderResponse::kServes;
  return error && !absl::IsPermissionDenied(status) ? LeaderResponse::kRefuses : LeaderResponse::kUnknown;
}

bool Refuses(const Partition& partition) { return partition.response == LeaderResponse::kRefuses; }

// Appends those of `partitions` to `held` whose last stable offset is behind the earlier high watermark in `ends`.
env::Task<void> AddHeldPartitions(ClusterClient& cluster,
                                  const std::vector<client::PartitionWithLeader>* partitions,
                                  const std::vector<StatusOr<int64_t>>* ends,
                                  std::vector<client::PartitionWithLeader>* held) {
  client::LogAdmin admin(cluster);
  const std::vector<StatusOr<int64_t>> stable = co_await admin.LastStableOffsets(*partitions);
  for (size_t i = 0; i < stable.size(); ++i) {
    if (stable[i].ok() && *stable[i] < (*ends)[i].value_or(-1)) held->push_back((*partitions)[i]);
  }
}

env::Task<StatusOr<std::vector<HangingTransaction>>> HangingTransactionsIn(
    ClusterClient& cluster, std::vector<client::PartitionWithLeader> held) {
  DOHLE_CO_ASSIGN_OR_RETURN(const auto open, co_await client::FindOpenTransactions(cluster, std::move(held)));
  std::vector<HangingTransaction> hanging;
  for (const client::OpenTransaction& one : open) {
    if (!one.owner) hanging.push_back({one.producer.partition, one.producer.start_offset});
  }
  co_return hanging;
}

// Returns the internal topics that `observed` does not list. Their replication factors are still unknown.
std::vector<MissingInternalTopic> UnlistedInternalTopics(const Observation& observed) {
  constexpr std::pair<std::string_view, std::string_view> kFactorSettings[] = {
      {kConsumerOffsetsTopic, "offsets.topic.replication.factor"},
      {kTransactionStateTopic, "transaction.state.log.replication.factor"},
      {kShareGroupStateTopic, "share.coordinator.state.topic.replication.factor"}};
  std::vector<MissingInternalTopic> unlisted;
  for (const auto& [name, setting] : kFactorSettings) {
    if (!std::ranges::binary_search(observed.topics, name, std::less<>(), &Topic::name))
      unlisted.push_back({std::string(name), std::string(setting)});
  }
  return unlisted;
}

// Lowers the replication factors of `topics` to those of `broker`, because any broker can create an internal topic.
env::Task<Status> ReadReplicationFactors(ClusterClient& cluster, NodeId broker,
                                         std::vector<MissingInternalTopic>* topics) {
  constexpr int8_t kDefaultConfigSource = 5;
  client::ConfigQuery query{client::Route::Broker(broker),
                            static_cast<int8_t>(client::ConfigChange::Kind::kBroker)};
  query.names.push_back(std::to_string(broker.value()));
  for (const MissingInternalTopic& topic : *topics) query.keys.push_back(topic.setting);
  client::ConfigVisitor visit = [topics](size_t, const client::DescribedConfigs& described) {
    for (const auto& config : described.configs) {
      const auto topic = std::ranges::find(*topics, config.name.view(), &MissingInternalTopic::setting);
      const int32_t factor = config.value ? ParseNumber<int32_t>(config.value->view()).value_or(0) : 0;
      if (topic == topics->end() || factor <= 0) continue;
      if (topic->replication_factor > 0 && topic->replication_factor <= factor) continue;
      topic->replication_factor = factor;
      topic->is_default = config.config_source == kDefaultConfigSource;
    }
  };
  const std::vector<Status> statuses =
      co_await client::DescribeResourceConfigs(cluster, std::move(query), std::move(visit));
  co_return statuses.front();
}

}  // namespace

struct Observer::State {
  // Each broker has its own client, so that a frozen broker cannot delay a request to another one.
  struct Link {
    env::Endpoint endpoint;
    std::unique_ptr<ClusterClient> client;
  };

  std::unique_ptr<ClusterClient> NewClient(std::vector<env::Endpoint> bootstrap) const {
    return origin->NewClient(
        {.connection = {kMonitorClientId, patience, patience}, .max_backoff = absl::Milliseconds(200)},
        std::move(bootstrap));
  }

  env::Task<Status> ReadBrokers(Observation* observed) {
    ClusterAdmin admin(*source);
    StatusOr<client::ClusterDescription> described = co_await admin.DescribeCluster();
    // The second attempt uses another broker if this one has frozen.
    if (IsNoResponse(described.status())) described = co_await admin.DescribeCluster();
    if (!described.ok()) co_return described.status();
    observed->cluster_id = described->cluster_id;
    std::map<NodeId, Link> known = std::exchange(links, {});
    for (const client::BrokerDescription& broker : described->brokers) {
      observed->brokers.push_back({broker.id, broker.fenced ? BrokerState::kFenced : BrokerState::kUnknown,
                                   env::ToString(broker.endpoint), broker.rack});
      if (broker.fenced) continue;
      Link& link = links[broker.id] = std::move(known[broker.id]);
      if (link.client == nullptr || link.endpoint != broker.endpoint)
        link = {broker.endpoint, NewClient({broker.endpoint})};
    }
    co_return OkStatus();
  }

  env::Task<Status> ReadTopics(const std::vector<std::string>* names, Observation* observed) {
    client::TopicAdmin admin(*source);
    if (names->empty()) {
      const auto listed = co_await admin.ListTopics();
      if (!listed.ok()) co_return listed.status();
      for (const client::TopicDescription& topic : *listed) AddTopic(topic, *observed);
    } else {
      const auto described = co_await admin.DescribeTopics(*names);
      for (const StatusOr<client::TopicDescription>& topic : described) {
        if (IsNoResponse(topic.status())) co_return topic.status();
        if (topic.ok()) AddTopic(*topic, *observed);
      }
    }
    std::ranges::sort(observed->topics, {}, &Topic::name);
    co_return OkStatus();
  }

  // Reads the state that is meaningless without a controller.
  env::Task<void> ReadDetails(Observation* observed) {
    ClusterAdmin admin(*source);
    const auto moves = co_await admin.ListReassignments();
    if (moves.ok()) SetReassignments(*moves, *observed);
    AddFailure(*observed, "list the reassignments", moves.status());
    std::vector<Topic*> impaired;
    std::vector<std::string> names;
    for (Topic& topic : observed->topics) {
      if (std::ranges::none_of(topic.partitions, IsUnderReplicated)) continue;
      impaired.push_back(&topic);
      names.push_back(topic.name);
    }
    const auto values = co_await admin.DescribeTopicConfig(std::move(names), "min.insync.replicas");
    Status failure;
    for (size_t i = 0; i < impaired.size(); ++i) {
      if (values[i].ok()) impaired[i]->min_in_sync = ParseNumber<int32_t>(*values[i]);
      if (!absl::IsNotFound(values[i].status())) failure.Update(values[i].status());
    }
    AddFailure(*observed, "read min.insync.replicas", failure);
    auto losses = co_await client::DescribeLosses(*source);
    AddFailure(*observed, "list the losses", losses.status());
    if (losses.ok()) observed->losses = *std::move(losses);
  }

  env::Task<void> Probe(Broker* broker, Observation* observed, Status* failure,
                        std::vector<client::PartitionWithLeader>* held) {
    if (broker->state == BrokerState::kFenced) co_return;
    client::LogAdmin admin(*links.at(broker->id).client);
    const client::LogDirs dirs = co_await admin.DescribeLogDirsOf(broker->id);
    const bool responded = dirs.status.ok() || client::KafkaError(dirs.status).has_value();
    if (!responded && IsNoResponse(dirs.status)) {
      broker->state = BrokerState::kSilent;
      co_return;
    }
    failure->Update(dirs.status);
    if (!responded) co_return;
    broker->state = BrokerState::kOnline;
    SetLogDirs(dirs, *broker, *observed);
    std::vector<Partition*> led;
    std::vector<client::PartitionWithLeader> wanted;
    for (Topic& topic : observed->topics) {
      for (Partition& partition : topic.partitions) {
        if (partition.leader != broker->id) continue;
        led.push_back(&partition);
        wanted.push_back({topic.name, partition.index, broker->id});
      }
    }
    const std::vector<StatusOr<int64_t>> ends = co_await admin.LatestOffsets(wanted);
    for (size_t i = 0; i < led.size(); ++i) {
      led[i]->response = ResponseOf(ends[i].status());
      led[i]->end_offset = ends[i].value_or(-1);
      if (led[i]->response == LeaderResponse::kUnknown) failure->Update(ends[i].status());
    }
    co_await AddHeldPartitions(*links.at(broker->id).client, &wanted, &ends, held);
  }

  // Finds out which of the leaders that refuse clients are waiting for the bucket.
  env::Task<void> ReadRefills(Observation* observed) {
    client::SecurityAdmin admin(*source);
    int requests = 0;
    for (Topic& topic : observed->topics) {
      std::vector<std::string> indexes;
      for (const Partition& partition : topic.partitions) {
        if (Refuses(partition)) indexes.push_back(std::to_string(partition.index));
      }
      if (indexes.empty()) continue;
      if (++requests > kMaxRefillRequests) co_return;
      std::string view = std::string(kRefillsViewPrefix) + topic.name;
      const auto waiting = co_await admin.DescribeRegistry(std::move(view), std::move(indexes));
      if (!waiting.ok()) co_return;
      for (Partition& partition : topic.partitions) {
        if (waiting->contains(std::to_string(partition.index))) partition.response = LeaderResponse::kRefills;
      }
    }
  }

  // Finds the internal topics that cannot be created. A healthy cluster needs only the request to one broker.
  env::Task<void> ReadMissingInternalTopics(Observation* observed) {
    std::vector<MissingInternalTopic> topics = UnlistedInternalTopics(*observed);
    const int32_t usable = CountBrokersForNewReplicas(*observed);
    for (const Broker& broker : observed->brokers) {
      if (broker.state != BrokerState::kOnline || topics.empty()) continue;
      const Status read = co_await ReadReplicationFactors(*links.at(broker.id).client, broker.id, &topics);
      if (!read.ok()) {
        // A principal that may only describe the cluster would otherwise never get a verdict.
        if (!absl::IsPermissionDenied(read))
          AddFailure(*observed, "read the settings of the internal topics", read);
        co_return;
      }
      std::erase_if(topics, [usable](const auto& topic) { return topic.replication_factor <= usable; });
    }
    // The list of topics omits those that the principal may not describe, or that the caller has not selected.
    client::TopicAdmin admin(*source);
    for (MissingInternalTopic& topic : topics) {
      std::vector<std::string> names = {topic.name};
      const auto described = co_await admin.DescribeTopics(std::move(names));
      if (absl::IsNotFound(described.front().status()))
        observed->missing_internal_topics.push_back(std::move(topic));
    }
  }

  env::Task<Observation> ObserveOnce(const std::vector<std::string>* topics) {
    Observation observed{.reassignments_known = false};
    Status status = co_await ReadBrokers(&observed);
    if (status.ok()) status = co_await ReadTopics(topics, &observed);
    if (!status.ok()) co_return Observation{.status = status};
    // The broker that has just returned the metadata must reach the controller, or that metadata is stale.
    ClusterAdmin admin(*source);
    const auto quorum = co_await admin.DescribeQuorum();
    SetQuorum(quorum, observed);
    if (!observed.stale()) co_await ReadDetails(&observed);
    Status failure;
    std::vector<client::PartitionWithLeader> held;
    const auto probe = [&](size_t i) { return Probe(&observed.brokers[i], &observed, &failure, &held); };
    co_await env::ForEachBounded(observed.brokers.size(), kMaxConcurrentProbes, probe);
    AddFailure(observed, "inspect every broker", failure);
    if (observed.stale()) co_return observed;
    co_await ReadRefills(&observed);
    co_await ReadMissingInternalTopics(&observed);
    const auto hanging = co_await HangingTransactionsIn(*source, std::move(held));
    if (hanging.ok()) observed.hanging_transactions = *hanging;
    // The search needs the permission to read records. Without it, every open transaction would spoil the verdict.
    if (!absl::IsPermissionDenied(hanging.status()))
      AddFailure(observed, "search for hanging transactions", hanging.status());
    co_return observed;
  }

  env::Task<void> AskForQuorum(const Link* link, std::vector<env::Endpoint>* connected) {
    ClusterAdmin admin(*link->client);
    const auto quorum = co_await admin.DescribeQuorum();
    if (!IsNoResponse(quorum.status())) connected->push_back(link->endpoint);
  }

  // The source may be the only broker that is cut off. Returns true if another one has taken its place.
  env::Task<bool> ReplaceSource(const Observation* observed) {
    std::vector<const Link*> witnesses;
    for (const Broker& broker : observed->brokers) {
      if (broker.state == BrokerState::kOnline) witnesses.push_back(&links.at(broker.id));
    }
    std::vector<env::Endpoint> bootstrap;
    const auto ask = [&](size_t i) { return AskForQuorum(witnesses[i], &bootstrap); };
    co_await env::ForEachBounded(std::min(witnesses.size(), kMaxQuorumWitnesses), kMaxQuorumWitnesses, ask);
    if (bootstrap.empty()) co_return false;
    for (const auto& [id, link] : links) bootstrap.push_back(link.endpoint);
    source = NewClient(std::move(bootstrap));
    co_return true;
  }

  // An observation is not atomic, so a change of the leader or the end of a reassignment can look like a problem.
  // Returns true if `observed` has such a problem that the previous observation did not have.
  bool UpdateSuspects(Observation& observed) {
    const std::set<std::pair<TopicId, int32_t>> known = std::exchange(suspects, {});
    bool unconfirmed = false;
    for (Topic& topic : observed.topics) {
      for (Partition& partition : topic.partitions) {
        if (!Refuses(partition) && !IsUnderReplicated(partition)) continue;
        suspects.emplace(topic.id, partition.index);
        if (known.contains({topic.id, partition.index})) continue;
        unconfirmed = true;
        if (Refuses(partition)) partition.response = LeaderResponse::kUnknown;
      }
    }
    return unconfirmed;
  }

  std::shared_ptr<ClusterClient> origin;
  absl::Duration patience;
  std::unique_ptr<ClusterClient> source;  // It sends the requests that concern the whole cluster.
  std::map<NodeId, Link> links;
  std::set<std::pair<TopicId, int32_t>> suspects;
};

Observer::Observer(std::shared_ptr<ClusterClient> client) : state_(std::make_shared<State>()) {
  state_->origin = std::move(client);
}

env::Task<Observation> Observer::Observe(absl::Duration patience, std::vector<std::string> topics) {
  State& state = *state_;
  if (std::exchange(state.patience, patience) != patience || state.source == nullptr) {
    state.source = state.NewClient({});
    state.links.clear();
  }
  Observation observed = co_await state.ObserveOnce(&topics);
  bool repeat = state.UpdateSuspects(observed);
  if (observed.quorum.state == QuorumState::kNoLeader) repeat = co_await state.ReplaceSource(&observed);
  if (!repeat) co_return observed;
  co_await env::Sleep(kConfirmationDelay);
  observed = co_await state.ObserveOnce(&topics);
  state.UpdateSuspects(observed);
  co_return observed;
}

env::Task<Observation> ObserveCluster(std::shared_ptr<ClusterClient> client, absl::Duration patience,
                                      std::vector<std::string> topics) {
  Observer observer(std::move(client));
  co_return co_await observer.Observe(patience, std::move(topics));
}

env::Task<StatusOr<std::vector<HangingTransaction>>> FindHangingTransactions(
    ClusterClient& cluster, std::vector<client::PartitionWithLeader> partitions) {
  client::LogAdmin admin(cluster);
  const std::vector<StatusOr<int64_t>> ends = co_await admin.LatestOffsets(partitions);
  std::vector<client::PartitionWithLeader> held;
  co_await AddHeldPartitions(cluster, &partitions, &ends, &held);
  co_return co_await HangingTransactionsIn(cluster, std::move(held));
}

Voter VoterOf(const client::QuorumDescription& quorum, const client::QuorumReplica& replica) {
  // The leader reports its current time for itself, so the clock of this machine does not matter.
  int64_t now_ms = replica.last_caught_up_ms;
  for (const client::QuorumReplica& voter : quorum.voters) now_ms = std::max(now_ms, voter.last_caught_up_ms);
  return {replica.id, replica.last_caught_up_ms < 0 ? -1 : now_ms - replica.last_caught_up_ms};
}

}  // namespace dohle::kafka::health
