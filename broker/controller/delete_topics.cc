#include "broker/controller/delete_topics.h"

#include <set>

namespace dohle::controller {
namespace {

class TopicDeletion {
 public:
  TopicDeletion(const DecisionContext& context, const kafka::DeleteTopicsRequest& request)
      : topics_(context.image.topics), request_(request) {}

  Decision<kafka::DeleteTopicsResponse> Run() {
    Collect();
    std::set<TopicId> deleted;
    for (const TopicId& id : ids_) {
      if (duplicate_ids_.contains(id)) continue;
      const metadata::TopicImage* topic = topics_.Find(id);
      if (topic == nullptr) {
        Respond(std::nullopt, id, ApiError(ErrorCode::kUnknownTopicId));
      } else {
        deleted.insert(id);
      }
    }
    for (const std::string_view name : names_) {
      if (duplicate_names_.contains(name)) continue;
      const metadata::TopicImage* topic = topics_.Find(name);
      if (topic == nullptr) {
        Respond(name, TopicId(), ApiError(ErrorCode::kUnknownTopicOrPartition));
      } else if (duplicate_ids_.contains(topic->id) || deleted.contains(topic->id)) {
        deleted.erase(topic->id);
        duplicate_ids_.insert(topic->id);
        Respond(name, topic->id,
                ApiError(ErrorCode::kInvalidRequest,
                         "The provided topic name maps to an ID that was already supplied."));
      } else {
        deleted.insert(topic->id);
      }
    }
    for (const TopicId& id : deleted) {
      DOHLE_CHECK(!duplicate_ids_.contains(id));  // A topic whose deletion was refused must survive.
      Respond(topics_.Find(id)->name, id, ApiError());
      kafka::RemoveTopicRecord record;
      record.topic_id = id;
      decision_.records.push_back({std::move(record), 0});
    }
    DOHLE_CHECK(decision_.response.responses.size() <= request_.topics.size() + request_.topic_names.size());
    return std::move(decision_);
  }

 private:
  void Collect() {
    for (const kafka::Text& name : request_.topic_names) AddName(name);
    for (const auto& topic : request_.topics) {
      if (!topic.name.has_value()) {
        if (topic.topic_id.is_zero()) {
          Respond(std::nullopt, TopicId(),
                  ApiError(ErrorCode::kInvalidRequest, "Neither topic name nor id were specified."));
        } else if (!ids_.insert(topic.topic_id).second) {
          duplicate_ids_.insert(topic.topic_id);
        }
      } else if (topic.topic_id.is_zero()) {
        AddName(*topic.name);
      } else {
        Respond(topic.name->view(), topic.topic_id,
                ApiError(ErrorCode::kInvalidRequest, "You may not specify both topic name and topic id."));
      }
    }
    for (const std::string_view name : duplicate_names_) {
      Respond(name, TopicId(), ApiError(ErrorCode::kInvalidRequest, "Duplicate topic name."));
    }
    for (const TopicId& id : duplicate_ids_) {
      Respond(std::nullopt, id, ApiError(ErrorCode::kInvalidRequest, "Duplicate topic id."));
    }
  }
  void AddName(std::string_view name) {
    if (!names_.insert(name).second) duplicate_names_.insert(name);
  }
  void Respond(std::optional<std::string_view> name, const TopicId& id, const ApiError& error) {
    auto& result = decision_.response.responses.emplace_back();
    result.name.reset();
    // The name is copied, because it may belong to the image.
    if (name.has_value()) result.name = kafka::Text(std::string(*name));
    result.topic_id = id;
    SetError(error, &result);
  }

  const metadata::TopicsImage& topics_;
  const kafka::DeleteTopicsRequest& request_;
  std::set<std::string_view> names_;
  std::set<std::string_view> duplicate_names_;
  std::set<TopicId> ids_;
  std::set<TopicId> duplicate_ids_;
  Decision<kafka::DeleteTopicsResponse> decision_;
};

}  // namespace

Decision<kafka::DeleteTopicsResponse> DeleteTopics(const DecisionContext& context,
                                                   const kafka::DeleteTopicsRequest& request) {
  return TopicDeletion(context, request).Run();
}

}  // namespace dohle::controller
