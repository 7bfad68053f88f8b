// A simulated administrator that creates and deletes topics and changes their configuration. It maintains a
// model of the state that the acknowledged requests imply, which is compared with the cluster at the end of a
// run.
#pragma once

#include <map>
#include <set>
#include <string>

#include "tests/sim/client.h"
#include "tests/sim/producer.h"

namespace dohle::sim {

// The expected state of a topic whose creation was requested.
struct TopicModel {
  // kUnknown means that a create or delete request was not acknowledged, so it may or may not take effect.
  enum class State { kPresent, kAbsent, kUnknown };
  State state = State::kUnknown;
  int32_t partitions = 0;
  Uuid id;
  // The values that retention.ms may have. They are the last acknowledged value and all values whose request
  // was not acknowledged.
  std::set<std::string> retention_ms;
  std::string acknowledged_retention_ms;
};
using ClusterModel = std::map<std::string, TopicModel>;

struct NewTopic {
  std::string name;
  int32_t partitions = 1;
  int16_t replication_factor = -1;  // -1 selects the cluster's default.
  std::map<std::string, std::string> configs;
  std::vector<int32_t> replicas;  // Unless it is empty, the topic has one partition on these brokers.
};
// Creates a topic and returns its id. Returns kAlreadyExists if the name is taken. After any other error, the
// topic may or may not have been created.
env::Task<StatusOr<Uuid>> CreateTopic(Client* client, NewTopic topic);
// Deletes a topic. If it returns false, the topic may or may not have been deleted.
env::Task<bool> DeleteTopic(Client* client, std::string name);
// These two functions send their request once, and ignore the result.
env::Task<void> DeleteRecords(Client* client, TopicPartition partition, int64_t offset);
env::Task<void> GrowTopic(Client* client, std::string name, int32_t partitions);
// Returns the value of a topic's setting, or an empty string if the broker does not list it.
env::Task<StatusOr<std::string>> DescribeSetting(Client* client, std::string topic, std::string key);
// Changes settings of a topic. If it returns false, they may have been changed, or may be changed later.
env::Task<bool> AlterTopic(Client* client, std::string name, std::map<std::string, std::string> configs);
// Does the same for the settings of a group.
env::Task<bool> AlterGroup(Client* client, std::string id, std::map<std::string, std::string> configs);
// Returns an error that describes the first partition without a leader or with an incomplete ISR, if there is one.
env::Task<Status> CheckFullIsr(Client* client);
// Succeeds if exactly `brokers` have the replicas of `partition`. Otherwise, it requests that reassignment and fails.
env::Task<Status> MoveReplicas(Client* client, TopicPartition partition, std::vector<int32_t> brokers);

class Admin {
 public:
  // `env`, `control` and `model` must outlive this object.
  Admin(env::Env& env, std::vector<env::Endpoint> brokers, Control& control, ClusterModel& model);
  // Sends random requests and updates the model until `control.stopping` is set.
  env::Task<void> Run();

 private:
  env::Task<void> Create();
  env::Task<void> Delete(std::string name);
  env::Task<void> Alter(std::string name);
  // Returns a random existing topic that this object has created, or an empty string if there is none.
  std::string Pick();

  env::Env& env_;
  Client client_;
  Control& control_;
  ClusterModel& model_;
  int next_topic_ = 0;
  int64_t next_retention_ms_ = 1'000'000'000;
};

// Returns a message for each difference between the cluster and `model`, or an error if a request fails.
env::Task<StatusOr<std::vector<std::string>>> CompareWithModel(Client* client, const ClusterModel* model);

}  // namespace dohle::sim
