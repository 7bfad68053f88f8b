// Creates topics on first use. This applies to Kafka's internal topics, to those of streams groups, and to all
// topics if auto.create.topics.enable is set.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "broker/server/config/broker_config.h"
#include "broker/server/node/controller_channel.h"
#include "broker/server/node/envelope.h"
#include "lib/base/mutex.h"
#include "lib/env/task.h"
#include "lib/kafka/messages/create_topics_request.h"

namespace dohle::server {

// Creates the topics. If the active controller does not respond promptly, the function returns and the creation
// continues in the background (see ControllerChannel::RunForDataPath()). The function uses num.partitions and
// default.replication.factor from `startup_config` only if they are set there. Otherwise the controller's
// defaults apply. The topics of the coordinators have their own settings. The function does not
// check auto.create.topics.enable, so the caller must do that.
//
// If `client` is not null, a controller on another node authorizes the creation for that client, and otherwise
// for this broker. The local controller checks nothing, so the caller must authorize the client too.
//
// The caller finds out from the metadata which topics exist afterwards. If the active controller is another
// node, a new topic may reach this node's metadata only after the function has returned. The function logs
// the reason for the first topic that the controller rejects. It logs nothing if the call itself fails, for
// example because no controller became active within five seconds.
//
// One call creates a limited number of partitions, but it always attempts the first topic. A later call can
// create the topics that it leaves out. `client` must outlive the task, and the other references
// must stay valid until the node has stopped.
env::Task<void> CreateTopicsAutomatically(const LoadedConfig& startup_config, ControllerChannel& controller,
                                          std::vector<std::string> names,
                                          const OriginalClient* client = nullptr);

// Creates a dead-letter topic of share groups (KIP-1191) with the controller's defaults and for this broker. It waits like
// CreateTopicsAutomatically(). A refusal by the controller is returned as client::StatusFromKafka() describes.
env::Task<Status> CreateDeadLetterTopic(ControllerChannel& controller, std::string name);

// Creates the repartition topics and changelog topics of streams groups (KIP-1071). Every heartbeat of every member
// asks for the topics until they exist, so the class remembers the creations that are in progress or have failed.
// It is thread-safe.
class StreamsTopicCreator {
 public:
  using Topic = kafka::CreateTopicsRequest::CreatableTopic;
  // Charges partitions to the client's mutation quota (KIP-599), and returns false if that is exhausted. A negative
  // number takes a charge back.
  using ChargeQuota = std::function<bool(int64_t partitions)>;
  struct Failure {
    std::string topic;
    std::string reason;
  };

  // The arguments and this object must stay valid until the node has stopped.
  StreamsTopicCreator(ControllerChannel& controller, const env::Clock& clock)
      : controller_(controller), clock_(clock) {}

  // Creates a limited number of `topics` for `client`, with the waiting and the authorization of
  // CreateTopicsAutomatically(). A controller on another node applies the client's quota. For the local controller,
  // the method calls `charge`, which may be empty and must not borrow from the request.
  //
  // Returns the topics whose last creation has failed. Such a topic is attempted again after `retry_after`.
  // `topics` and `client` must outlive the task.
  env::Task<std::vector<Failure>> Create(const std::vector<Topic>& topics, const OriginalClient& client,
                                         ChargeQuota charge, absl::Duration retry_after);

 private:
  struct Attempt {
    env::MonotonicTime until;
    std::string failure;  // Empty while the creation is in progress.
  };
  struct Creation;

  // Returns owning copies of the topics that are due, and records them as in progress.
  std::vector<Topic> Claim(const std::vector<Topic>& topics);
  env::Task<Status> Send(std::shared_ptr<Creation> creation);
  // An empty `failure` means that the topic exists.
  void Finish(std::string_view topic, std::string_view failure, absl::Duration retry_after);

  ControllerChannel& controller_;
  const env::Clock& clock_;
  Mutex mutex_;
  std::map<std::string, Attempt, std::less<>> attempts_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace dohle::server
