#include "tests/sim/groups/topics.h"

#include <utility>

#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"
#include "tests/sim/admin.h"

namespace dohle::sim::groups {
namespace {

env::Task<void> RequestSize(Client* client, std::string name, bool exists, int32_t partitions) {
  if (partitions == 0) {
    (void)co_await DeleteTopic(client, name);
  } else if (exists) {
    co_await GrowTopic(client, name, partitions);
  } else {
    NewTopic topic;
    topic.name = name;
    topic.partitions = partitions;
    (void)co_await CreateTopic(client, topic);
  }
}

}  // namespace

env::Task<void> ResizeTopic(Client* client, KnownTopics* topics, std::string name, int32_t partitions) {
  for (;;) {
    co_await RequestSize(client, name, topics->ids.contains(name), partitions);
    co_await env::Sleep(absl::Milliseconds(200));
    kafka::MetadataRequest request;
    request.topics.emplace().emplace_back().name = kafka::Text::Copy(name);
    request.allow_auto_topic_creation = false;
    auto response =
        co_await client->Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(request), 12);
    if (!response.ok()) continue;
    const auto& topic = response->message.topics.at(0);
    if (std::cmp_not_equal(topic.partitions.size(), partitions)) continue;
    topics->ids.try_emplace(name, topic.topic_id);
    topics->partitions[name] = partitions;
    co_return;
  }
}

}  // namespace dohle::sim::groups
