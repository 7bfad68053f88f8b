// Inspector asks the Cluster "main" for its brokers, partitions, voters and settings, as an administrator would. It
// uses the plaintext listener on the port 9092, and does not depend on the operator.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/one_shot.h"
#include "lib/kafka/client/cluster_admin.h"
#include "lib/kafka/client/topic_admin.h"
#include "tests/product/world.h"

namespace dohle::product {

// The responses to one round of requests. They come from any broker, so they can be slightly outdated.
struct Inspection {
  absl::Duration began;
  kafka::client::ClusterDescription cluster;
  kafka::client::QuorumDescription quorum;
  std::vector<kafka::client::TopicDescription> topics;
  std::vector<kafka::client::OngoingReassignment> moves;
  std::map<std::string, int32_t> min_in_sync;   // The effective min.insync.replicas of each topic.
  std::map<std::string, std::string> defaults;  // The cluster-wide dynamic settings.
  std::vector<kafka::client::FeatureDescription> features;

  // Returns the replicas of a partition without those that a reassignment is still adding.
  std::vector<NodeId> SettledReplicas(const std::string& topic,
                                      const kafka::client::PartitionDescription& partition) const;
};

// A broker or a dedicated controller of the Cluster "main" whose container runs, and whose Pod is not being deleted.
struct RunningNode {
  std::string uid;  // The UID of the Pod.
  bool controller = false;
  int32_t tls_stage = 0;  // An api::InternalTlsStage.
};

// Returns whether `object` is null or is being deleted.
bool IsGoing(const Object& object);
// Returns the id of the node to which a Pod or a claim belongs, or kNoNode.
NodeId NodeIdOf(const k8s::Json& object);
std::map<NodeId, RunningNode> RunningNodes(const World& world);

class Inspector {
 public:
  // `world` must outlive this object, which must outlive World::StopClients().
  explicit Inspector(World& world) : world_(world) {}

  // Inspects the cluster now, which advances the time. Fails if the cluster does not respond.
  StatusOr<Inspection> Inspect();
  // Inspects the cluster every second from now on, and passes each result to `observer`. Call it only once.
  void Poll(std::function<void(const Inspection&)> observer);
  // Starts the next poll as soon as possible. It may be called anywhere.
  void PollSoon();
  // Returns the result of the last successful poll.
  const std::optional<Inspection>& polled() const { return polled_; }

  // Runs a request up to three times, which advances the time. `request` gets a client that is valid until its task ends.
  Status Send(const std::function<env::Task<Status>(kafka::client::ClusterClient*)>& request);
  // Returns whether the volume of the voter exists and has the directory id under which the quorum knows it.
  bool HasItsVolume(const kafka::client::QuorumReplica& voter) const;

 private:
  env::Executor& executor();
  kafka::client::ClusterClient& client();
  env::Task<void> PollForever(std::function<void(const Inspection&)> observer);

  World& world_;
  std::unique_ptr<kafka::client::ClusterClient> client_;
  std::optional<Inspection> polled_;
  std::shared_ptr<env::OneShot<bool>> wake_;
};

// Returns the directory id in the meta.properties of `volume`, or an empty string.
std::string DirectoryIdOf(const Volume& volume);

}  // namespace dohle::product
