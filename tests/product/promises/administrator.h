// A simulated administrator of one Cluster, who does what its status and the guides advise, and nothing else.
// Beyond the status, the administrator knows which machines and disks are permanently lost.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/kafka/client/cluster_client.h"
#include "operator/api/cluster.h"
#include "tests/product/promises/bucket_damage.h"
#include "tests/product/promises/fault_model.h"
#include "tests/product/promises/history.h"
#include "tests/product/script.h"

namespace dohle::product::promises {

// The advice must lead to a healthy Cluster within this time after the last fault has ended.
inline constexpr absl::Duration kMaxRecovery = absl::Minutes(12);

// Runs `attempt` on the first executor of `env` until it succeeds, which advances the time. Returns the last
// error after `limit`.
Status Retry(World& world, env::Env& env, absl::Duration limit,
             const std::function<env::Task<Status>()>& attempt);

// Returns whether `status` has the condition `type` with the status True.
bool IsTrue(const api::ClusterStatus& status, std::string_view type);

class Administrator {
 public:
  // `script` and `history` must outlive this object. `stop_applications` is called before the Cluster is replaced.
  Administrator(Script& script, std::string name, History& history, std::function<void()> stop_applications);

  // Follows the advice until the Cluster is healthy. Returns an error after kMaxRecovery. Mistakes are always corrected,
  // but the damage is repaired only as far as `tier` lets the Cluster depend on its administrator.
  Status Recover(Tier tier);
  // Deletes the Cluster by mistake, and applies the same spec again.
  Status RecreateCluster();
  // Adds the cluster's list of losses to the history, and acknowledges them.
  Status AcknowledgeLosses();
  // Remembers the details of the backup, which the status no longer shows when they are needed.
  void OnBackup(const api::BackupStatus& backup, std::string owner) {
    backup_ = backup;
    archive_owner_ = std::move(owner);
  }
  const api::BackupStatus& backup() const { return backup_; }
  BucketDamage& bucket_damage() { return bucket_damage_; }
  kafka::client::ClusterClient& client() { return cluster_; }
  // Runs a command of a scenario. A failure is only noted, because the advice may be outdated.
  void Try(const std::string& command);

 private:
  Status FollowAdvice(const api::ClusterStatus& status, Tier tier);
  // These two methods follow the parts of `advice` that concern the administrator's own mistakes, and the damage.
  void CorrectMistakes(const api::ClusterStatus& status, std::string_view advice);
  void RepairDamage(const api::ClusterStatus& status, std::string_view reason, std::string_view advice);
  void GiveUpDestroyedVolumes();
  // Follows the runbook DohleStorageFailing for the topics of which every in-sync replica needs a rebuild.
  void ServeWithheldRecords();
  void SetUncleanElections(const std::string& topic, bool enabled);
  // Returns true if no transaction hangs any more.
  bool AbortHangingTransactions();
  // Deletes the Cluster, waits until its Pods are gone, and sets `spec` to its last spec.
  Status DeleteCluster(k8s::Json* spec);
  Status ReplaceCluster();
  // Returns the Cluster's Pods or claims.
  std::vector<Object> Owned(std::string_view kind) const;
  // Applies a merge patch whose only member is `spec`, as Try() does.
  void TryPatch(const std::string& spec);
  env::Task<Status> ListAndAcknowledge();

  Script& script_;
  World& world_;
  const std::string name_;  // The name of the Cluster.
  History& history_;
  const std::function<void()> stop_applications_;
  env::Env& env_;
  kafka::client::ClusterClient cluster_;
  api::BackupStatus backup_;
  std::string archive_owner_;
  BucketDamage bucket_damage_{world_, history_};
  bool recreated_ = false;
  std::set<std::string> unclean_topics_;  // They allow unclean elections until the Cluster is healthy.
};

}  // namespace dohle::product::promises
