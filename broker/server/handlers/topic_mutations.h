// Applies controller_mutation_rate to a CreateTopics, CreatePartitions or DeleteTopics request (KIP-599).
//
// The partitions are charged before the controller sees the request, so that concurrent requests cannot all pass
// the same check. The charge for a topic is taken back if the controller does not change it. An object serves
// one request, on the executor of its handler.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/server/network/request_context.h"
#include "lib/kafka/messages/create_partitions_request.h"
#include "lib/kafka/messages/create_partitions_response.h"
#include "lib/kafka/messages/create_topics_request.h"
#include "lib/kafka/messages/create_topics_response.h"
#include "lib/kafka/messages/delete_topics_request.h"
#include "lib/kafka/messages/delete_topics_response.h"

namespace dohle::server {

class TopicMutations {
 public:
  // `context` must outlive this object.
  explicit TopicMutations(RequestContext& context) : context_(context) {}

  // Returns whether the client has a quota. Admit() may only be called if it has.
  bool limited() const;

  // These functions charge the topics of `request` in order. They remove the topics that exceed the quota, and
  // append an error for each of them to `refused`. Old request versions are charged, but never refused.
  void Admit(const metadata::TopicsImage& topics, int64_t default_partitions,
             kafka::CreateTopicsRequest& request,
             std::vector<kafka::CreateTopicsResponse::CreatableTopicResult>& refused);
  void Admit(const metadata::TopicsImage& topics, kafka::CreatePartitionsRequest& request,
             std::vector<kafka::CreatePartitionsResponse::CreatePartitionsTopicResult>& refused);
  void Admit(const metadata::TopicsImage& topics, kafka::DeleteTopicsRequest& request,
             std::vector<kafka::DeleteTopicsResponse::DeletableTopicResult>& refused);

  // Keeps the charges for the successful `results`, takes back the others, and determines the throttle time.
  // `results` is null if the whole request has failed.
  template <typename Result>
  void Settle(const std::vector<Result>* results) {
    if (!limited()) return;
    for (size_t i = 0; results != nullptr && i < results->size(); ++i) {
      if ((*results)[i].error_code == 0) Keep((*results)[i].name);
    }
    RefundRest();
  }

 private:
  // Returns false if the topic is refused. A change of no partitions is left for the controller to reject.
  bool Charge(std::string_view topic, int64_t partitions, int16_t first_strict_version);
  void Keep(const std::optional<kafka::Text>& topic);
  void RefundRest();

  RequestContext& context_;
  std::map<std::string, int64_t> charged_;  // The partitions of each topic that has not succeeded yet.
};

}  // namespace dohle::server
