#include "broker/server/handlers/topic_mutations.h"

#include "broker/server/quotas/request_quota.h"
#include "lib/kafka/error_code.h"

namespace dohle::server {
namespace {

// The first versions whose clients understand THROTTLING_QUOTA_EXCEEDED.
constexpr int16_t kStrictCreateTopics = 6;
constexpr int16_t kStrictCreatePartitions = 3;
constexpr int16_t kStrictDeleteTopics = 5;

template <typename Result>
Result& AddRefusal(std::string_view topic, std::vector<Result>& refused) {
  Result& result = refused.emplace_back();
  result.name = kafka::Text::Copy(topic);
  result.error_code = static_cast<int16_t>(kafka::ErrorCode::kThrottlingQuotaExceeded);
  result.error_message = std::nullopt;  // Apache Kafka sends no message either.
  return result;
}

int64_t CountPartitions(const metadata::TopicImage& topic) {
  return static_cast<int64_t>(topic.partitions.size());
}

}  // namespace

bool TopicMutations::limited() const {
  return context_.quota != nullptr && context_.quota->IsLimited(QuotaKind::kMutations);
}

bool TopicMutations::Charge(std::string_view topic, int64_t partitions, int16_t first_strict_version) {
  if (partitions <= 0) return true;
  // The controller must see both entries of a repeated topic, so that it rejects them.
  const bool strict = context_.api_version >= first_strict_version && !charged_.contains(std::string(topic));
  if (!context_.quota->ChargeMutation(partitions, strict)) return false;
  charged_[std::string(topic)] += partitions;
  return true;
}

void TopicMutations::Admit(const metadata::TopicsImage& topics, int64_t default_partitions,
                           kafka::CreateTopicsRequest& request,
                           std::vector<kafka::CreateTopicsResponse::CreatableTopicResult>& refused) {
  std::erase_if(request.topics, [&](const auto& topic) {
    if (topics.Find(topic.name.view()) != nullptr) return false;
    int64_t partitions = topic.num_partitions == -1 ? default_partitions : topic.num_partitions;
    if (!topic.assignments.empty()) partitions = static_cast<int64_t>(topic.assignments.size());
    if (Charge(topic.name.view(), partitions, kStrictCreateTopics)) return false;
    AddRefusal(topic.name.view(), refused);
    return true;
  });
}

void TopicMutations::Admit(
    const metadata::TopicsImage& topics, kafka::CreatePartitionsRequest& request,
    std::vector<kafka::CreatePartitionsResponse::CreatePartitionsTopicResult>& refused) {
  std::erase_if(request.topics, [&](const auto& topic) {
    const metadata::TopicImage* found = topics.Find(topic.name.view());
    if (found == nullptr) return false;
    if (Charge(found->name, topic.count - CountPartitions(*found), kStrictCreatePartitions)) return false;
    AddRefusal(found->name, refused);
    return true;
  });
}

void TopicMutations::Admit(const metadata::TopicsImage& topics, kafka::DeleteTopicsRequest& request,
                           std::vector<kafka::DeleteTopicsResponse::DeletableTopicResult>& refused) {
  const auto refuse = [&](const metadata::TopicImage* found) {
    if (found == nullptr || Charge(found->name, CountPartitions(*found), kStrictDeleteTopics)) return false;
    AddRefusal(found->name, refused).topic_id = found->id;
    return true;
  };
  std::erase_if(request.topic_names, [&](const auto& name) { return refuse(topics.Find(name.view())); });
  std::erase_if(request.topics, [&](const auto& topic) {
    // The controller rejects an entry that has both a name and an id, or neither.
    if (topic.name.has_value() != topic.topic_id.is_zero()) return false;
    return refuse(topic.name ? topics.Find(topic.name->view()) : topics.Find(topic.topic_id));
  });
}

void TopicMutations::Keep(const std::optional<kafka::Text>& topic) {
  if (topic) charged_.erase(std::string(topic->view()));
}

void TopicMutations::RefundRest() {
  int64_t failed = 0;
  for (const auto& [topic, partitions] : charged_) failed += partitions;
  context_.quota->SettleMutations(failed);
}

}  // namespace dohle::server
