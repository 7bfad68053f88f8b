// Reconciles all Topics of one Kafka cluster together. Each pass observes the cluster once, sends its
// requests in batches, and writes only the statuses that have changed.
//
//   TopicReconciler topics(env, executor, api, events, owners, options);
//   absl::Duration again = co_await topics.RunOnce(std::move(inputs));  // Call this in a loop.
//
// The Topics that are passed in come from an informer's cache and may be older than the reconciler's own
// writes. The reconciler remembers those writes until the cache has caught up, so that it repeats no action
// or event. This state is only in memory, and everything is observed again after a restart.
//
// TopicReconciler is not thread-safe. It must be used on one executor, its passes must not overlap, and it
// must outlive them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "lib/env/env.h"
#include "lib/kafka/client/admin.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/balancing/copy_permits.h"
#include "operator/reconcile/event_sink.h"
#include "operator/reconcile/kafka/kafka_clients.h"
#include "operator/reconcile/topic/topic_brokers.h"
#include "operator/reconcile/topic/topic_plan.h"

namespace dohle::reconcile {

struct TopicReconcilerOptions {
  std::string client_id = "dohle-operator";
  std::string field_manager = "dohle-operator";
  absl::Duration request_timeout = absl::Seconds(30);
  // The minimum interval between full resyncs. It grows with the number of Topics (see resync_interval.h).
  absl::Duration resync_interval = absl::Seconds(10);
  // The number of Topics whose configuration and measurements are refreshed per `resync_interval`, in
  // rotation.
  size_t slice = 500;
  // The maximum number of concurrent writes to the API server.
  size_t writes_in_flight = 16;
  // Called before each change in Kafka, so that an operator that has lost its leadership stops acting. If it
  // is not set, acting is always allowed.
  std::function<bool()> is_leader;
};

// The input of one reconcile pass. All callbacks are optional.
struct TopicInputs {
  KafkaCluster cluster;
  std::vector<TopicRef> topics;  // All Topics that refer to the cluster, in any order.
  size_t total_topics = 0;       // The number of Topics in all clusters together.
  // Returns the measurements of a topic, if there are any.
  std::function<std::optional<TopicMetrics>(const std::string& topic)> metrics;
  // Returns the autoscaler's decision for a topic, if there is one.
  std::function<std::optional<TopicScaling>(const std::string& topic)> scaling;
  // Returns true if the replicas of all these topics may be copied now. It is called in each pass until it
  // agrees. If it is not set, copying is always allowed.
  std::function<bool(const std::set<std::string>& topics)> may_copy;
};

class TopicReconciler {
 public:
  // All objects that are passed by reference must outlive the reconciler.
  TopicReconciler(env::Env& env, env::Executor& executor, k8s::Client& api, EventSink& events,
                  TopicOwners& owners, TopicReconcilerOptions options);
  ~TopicReconciler();

  // Runs one reconcile pass. Returns the time after which the next pass is due even if nothing changes.
  env::Task<absl::Duration> RunOnce(TopicInputs inputs);
  // Makes a pass in progress end soon. The caller must not start another pass afterwards.
  void Close();

  // Returns the admin client of the cluster, or null if the cluster has not been ready yet. If the address of
  // the cluster changes, a client that was returned earlier stays valid, but it is closed and its requests
  // fail.
  std::shared_ptr<kafka::client::Admin> admin() const {
    return kafka_ == nullptr ? nullptr : std::shared_ptr<kafka::client::Admin>(kafka_, &kafka_->admin);
  }
  // Returns true if the reconciler has no state left, so that it can be destroyed and recreated later.
  bool idle() const { return records_.empty() && deleted_uids_.empty() && !throttled_; }
  // Returns all Kafka topics as of the last full resync. The map is empty before the first one.
  const StringMap<ObservedTopic>& topics() const { return topics_; }

 private:
  // The state that is kept for one Topic between passes.
  struct Record {
    std::string uid;
    bool settled = false;  // True if there is nothing to do until the Topic changes.
    int64_t generation = 0;
    bool creation_unconfirmed = false;
    bool deleted = false;  // True once the Topic was seen being deleted, even if a stale copy disagrees.
    int64_t deletion_seen_ms = 0;
    bool finished = false;  // True once the finalizer of the deleted Topic has been removed.
    // True once the events about its deletion have been recorded.
    bool deletion_reported = false;
    // Whether the finalizer is present, as last written. It is kept until the cache shows the write.
    std::optional<bool> finalizer;
    // The status as last decided. It is kept until the cache shows it.
    std::unique_ptr<api::TopicStatus> status;
    bool unwritten = false;  // True if writing `status` has failed.
    int failures = 0;
    env::MonotonicTime retry_at;
    env::MonotonicTime written_at;
    std::optional<env::MonotonicTime> acted_at;  // The time when the topic was last changed in Kafka.
    bool retained = false;                       // True if deleting the Topic would retain the Kafka topic.
    // The time when the status last had a topic ID. A copy without one that appears soon afterwards is stale.
    std::optional<env::MonotonicTime> topic_id_seen_at;
    uint64_t seen_in_pass = 0;
    std::optional<env::MonotonicTime> vanished_at;
  };
  // A Topic that this pass examines.
  struct Candidate {
    const TopicRef* resource = nullptr;
    Record* record = nullptr;
    bool in_slice = false;
    // Unset if the cluster was not observed, or if the Topic must not compete for its topic.
    std::optional<TopicOwnership> ownership;

    bool owns_topic() const { return ownership && !ownership->other_owner; }
  };
  using Candidates = std::vector<Candidate>;
  // A Topic that needs an action or a write in this pass.
  struct Item {
    TopicRef resource;
    Record* record = nullptr;
    TopicInput input;
    TopicDecision decision;
    Status failure;  // The error of a failed action or write, or OK.
  };
  using Items = std::vector<Item>;
  // The state of the Kafka cluster that this pass observed.
  struct KafkaSnapshot {
    kafka::client::ClusterDescription cluster;
    StringMap<ObservedTopic> topics;
    StringSet unknown;  // The topics that could not be described.
    StringMap<kafka::client::TopicConfigs> configs;
    Topology topology;  // It is only fetched if replication factors or throttles need attention.
    StringMap<ObservedReplication> replication;
  };
  // The state of one reconcile pass.
  struct Pass {
    TopicInputs inputs;
    bool full_resync = false;  // True for a full resync of all Topics.
    absl::Duration resync_interval;
    size_t slice = 0;   // options_.slice, scaled to `resync_interval`.
    bool more = false;  // True if some work was left for the next pass.
    bool listed = false;
    Candidates candidates;
    KafkaSnapshot snapshot;
    ObservedCluster observed;
    Items items;
  };

  void BeginPass(Pass& pass);
  void DropDeleted(std::vector<TopicRef>& topics) const;
  Record& RecordOf(const TopicResource& resource);
  void CatchUp(Record& record, const TopicResource& resource) const;
  bool IsOutdated(const Record& record, const TopicResource& resource) const;
  static bool IsRetained(const Record& record, const TopicResource& resource);
  void ForgetVanished(const Pass& pass);
  void ReportRetained(const k8s::ObjectName& name, Record& record);
  void UseCluster(const KafkaCluster& cluster);

  env::Task<Status> ObserveCluster(Pass* pass);
  env::Task<Status> ListAllTopics(Pass* pass);
  env::Task<Status> DescribeCandidates(Pass* pass);
  env::Task<Status> FetchConfigs(Pass* pass);
  // Returns true if a decision of this pass depends on the brokers' defaults.
  bool NeedsBrokerConfig(const Pass& pass) const;
  // Determines which candidates manage their topics.
  void ResolveOwners(Pass& pass);
  // Fetches the placement of all replicas if some topic differs from its desired replication factor, or if a
  // throttle may need to be removed.
  env::Task<Status> FetchReplication(Pass* pass);
  void Decide(Pass& pass);
  // Returns false if some input is missing, in which case the Topic must wait for a later pass.
  bool FillInput(const Pass& pass, const Candidate& candidate, TopicInput& input) const;

  env::Task<void> ExecuteActions(Pass* pass);
  env::Task<void> Delete(Pass* pass);
  env::Task<void> Create(Pass* pass);
  env::Task<void> Grow(Pass* pass);
  env::Task<void> Alter(Pass* pass);
  env::Task<void> Reassign(Pass* pass);
  // Updates the throttle of an external cluster. Returns true if the topics in `copied` may be copied now.
  // `topology` must outlive the returned task.
  env::Task<bool> Throttle(const Topology& topology, std::set<std::string> copied);
  void RecordFailure(Item& item, const ObservedCluster& observed, const Status& error);
  void EmitEvents(const Item& item);

  env::Task<void> AddFinalizers(Pass* pass);
  env::Task<void> WriteAll(Pass* pass);
  env::Task<void> AddFinalizer(Item* item);
  env::Task<void> WriteOne(Item* item);
  env::Task<Status> SetFinalizer(Item* item, bool present);
  env::Task<Status> WriteStatus(Item* item);

  void RecordOutcome(Item& item);
  absl::Duration EndPass(Pass& pass);
  bool CanAct() const { return !closed_ && (!options_.is_leader || options_.is_leader()); }
  env::MonotonicTime Now() const { return executor_.clock().Now(); }

  env::Env& env_;
  env::Executor& executor_;
  k8s::Client& api_;
  EventSink& events_;
  TopicOwners& owners_;
  const TopicReconcilerOptions options_;
  std::string bootstrap_;  // The address that kafka_ is connected to.
  std::shared_ptr<KafkaClient> kafka_;
  absl::flat_hash_map<k8s::ObjectName, std::unique_ptr<Record>> records_;
  // The UIDs of deleted Topics, each with the time at which its entry expires.
  absl::flat_hash_map<std::string, env::MonotonicTime> deleted_uids_;
  // The Kafka topics that this reconciler has deleted, each with the time at which its entry expires.
  absl::flat_hash_map<TopicId, env::MonotonicTime> removed_;
  StringMap<ObservedTopic> topics_;
  KafkaCluster cluster_;
  TopicBrokers brokers_;
  std::optional<env::MonotonicTime> unreachable_since_;
  env::MonotonicTime next_resync_;
  bool throttled_ = false;  // True if the cluster may have a throttle that the operator has set.
  CopyPermits copies_;      // The topics that are about to be copied on an external cluster.
  size_t slice_begin_ = 0;
  uint64_t pass_number_ = 0;
  bool closed_ = false;
};

}  // namespace dohle::reconcile
