#include "tests/topics/topics_fixture.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/check.h"
#include "lib/env/sleep.h"

namespace dohle::sim {

using k8s::Json;

// Every write is also delayed by a few milliseconds.
void TopicsFixture::SetFaults(uint64_t percent) {
  const double chance = static_cast<double>(percent) / 300;
  api->Set({.before = chance,
            .after = chance,
            .conflict = chance,
            .reads = false,
            .max_delay = absl::Milliseconds(4)});
}

TopicsFixture::TopicsFixture(uint64_t seed, int brokers)
    : world_(seed),
      cluster_(world_, {.nodes = brokers, .controllers = 1, .small_fetches = true}),
      operator_node_(world_.AddNode("operator")) {
  env::Env& env = operator_node_.env();
  auto opened = local::ApiStore::Open(env, executor(), "/state");
  DOHLE_CHECK(opened.ok());
  store_ = std::move(*opened);
  api = std::make_unique<tests::FaultyClient>(*store_, env.random);
  SetFaults(0);
  kafka.name = "Cluster demo";
  kafka.bootstrap = env::ToString(cluster_.endpoints().front());
  kafka::client::ClusterClientOptions options;
  options.connection.request_timeout = absl::Seconds(10);
  client_ = std::make_unique<kafka::client::ClusterClient>(
      env.transport, executor(), *kafka::client::ParseBootstrapServers(kafka.bootstrap), options);
  admin_ = std::make_unique<kafka::client::Admin>(*client_);
  for (size_t i = 1; i < cluster_.size(); ++i) cluster_.Start(i);
  StartBroker();
}

TopicsFixture::~TopicsFixture() { operator_node_.Crash(env::SimNode::CrashKind::kProcess); }

bool TopicsFixture::RunUntil(const std::function<bool()>& done, absl::Duration limit) {
  const env::MonotonicTime end = world_.now() + limit;
  while (!done() && world_.now() < end) {
    const env::MonotonicTime slice = world_.now() + absl::Milliseconds(100);
    if (!world_.RunUntil(done, slice - world_.now())) world_.RunFor(slice - world_.now());
    cluster_.Supervise();
  }
  return done();
}

void TopicsFixture::RunFor(absl::Duration duration) {
  RunUntil([] { return false; }, duration);
}

void TopicsFixture::StartBroker() {
  cluster_.Start(0);
  DOHLE_CHECK(RunUntil([this] { return cluster_.serving(0); }, absl::Minutes(5)));
}

void TopicsFixture::CrashBroker(absl::Duration down) {
  cluster_.Crash(0, env::SimNode::CrashKind::kProcess);
  RunFor(down);
  StartBroker();
}

void TopicsFixture::Apply(const std::string& name, int partitions, std::map<std::string, std::string> config,
                          std::string deletion_policy, int replicas, const std::string& adoption_policy) {
  Json topic = k8s::NewObject(k8s::kTopics, {"default", name});
  topic["spec"] = {{"cluster", "demo"}, {"partitions", partitions}, {"deletionPolicy", deletion_policy}};
  topic["spec"]["config"] = config;
  topic["spec"]["replicas"] = replicas;
  topic["spec"]["adoptionPolicy"] = adoption_policy;
  k8s::ApplyOptions options;
  options.field_manager = "user";
  const auto applied = Do(store_->Apply(k8s::kTopics, std::move(topic), std::move(options)));
  EXPECT_TRUE(applied.ok()) << applied.status();
}

void TopicsFixture::Remove(const std::string& name) {
  k8s::ObjectName object{"default", name};
  const Status removed = Do(store_->Delete(k8s::kTopics, object, {}));
  EXPECT_TRUE(removed.ok()) << removed;
}

std::optional<reconcile::TopicResource> TopicsFixture::Find(const std::string& name) {
  k8s::ObjectName object{"default", name};
  const auto found = Do(store_->Get(k8s::kTopics, object));
  if (!found.ok()) return std::nullopt;
  auto read = reconcile::ReadTopicResource(*found);
  EXPECT_TRUE(read.ok()) << read.status();
  return std::move(*read);
}

std::string TopicsFixture::Reason(const std::string& name) {
  const auto topic = Find(name);
  if (!topic) return "gone";
  const api::Condition* ready = api::FindCondition(topic->status.conditions, "Ready");
  return ready == nullptr ? "none" : ready->reason;
}

bool TopicsFixture::Ready(const std::string& name) {
  const auto topic = Find(name);
  if (!topic || topic->status.observed_generation != topic->meta.generation) return false;
  const api::Condition* ready = api::FindCondition(topic->status.conditions, "Ready");
  return ready != nullptr && ready->status == "True" && ready->observed_generation == topic->meta.generation;
}

void TopicsFixture::StartOperator() {
  loop_ = std::make_shared<Loop>();
  loop_->topics = std::make_unique<reconcile::TopicReconciler>(operator_node_.env(), executor(), *api, events,
                                                               loop_->owners);
  recent_lists_.clear();
  env::Spawn(executor(), RunPasses(this, loop_));
}

void TopicsFixture::StopOperator() {
  loop_->stopped = true;
  loop_->topics->Close();
  EXPECT_TRUE(RunUntil([this] { return loop_->ended; }, absl::Minutes(2)));
  loop_.reset();
}

env::Task<void> TopicsFixture::RunPasses(TopicsFixture* fixture, std::shared_ptr<Loop> loop) {
  while (!loop->stopped) {
    reconcile::TopicInputs inputs;
    inputs.cluster = fixture->kafka;
    inputs.topics = co_await ListTopics(fixture);
    if (loop->stopped) break;
    for (const reconcile::TopicRef& topic : inputs.topics) loop->owners.Update(nullptr, topic);
    const absl::Duration requeue_after = co_await loop->topics->RunOnce(std::move(inputs));
    ++fixture->passes;
    // The loop polls, because it has no watch that could report changes.
    const absl::Duration pause = std::clamp(requeue_after, absl::Milliseconds(1), absl::Milliseconds(200));
    co_await env::Sleep(pause);
  }
  loop->ended = true;
}

env::Task<std::vector<reconcile::TopicRef>> TopicsFixture::ListTopics(TopicsFixture* fixture) {
  std::vector<reconcile::TopicRef> topics;
  k8s::ListOptions options;
  do {
    k8s::ListOptions page_options = options;
    StatusOr<k8s::ListPage> page = co_await fixture->store_->List(k8s::kTopics, std::move(page_options));
    DOHLE_CHECK(page.ok());
    for (const Json& item : page->items) {
      auto read = reconcile::ReadTopicResource(item);
      DOHLE_CHECK(read.ok());
      topics.push_back(std::make_shared<const reconcile::TopicResource>(std::move(*read)));
    }
    options.continue_token = page->continue_token;
  } while (!options.continue_token.empty());
  if (!fixture->stale_reads) co_return topics;
  constexpr size_t kMaxRecentLists = 5;
  fixture->recent_lists_.push_back(std::move(topics));
  if (fixture->recent_lists_.size() > kMaxRecentLists)
    fixture->recent_lists_.erase(fixture->recent_lists_.begin());
  co_return fixture->recent_lists_[fixture->operator_node_.env().random.Below(fixture->recent_lists_.size())];
}

StatusOr<std::map<std::string, kafka::client::TopicDescription>> TopicsFixture::Topics() {
  auto listed = Do(admin_->ListTopics());
  if (!listed.ok()) return listed.status();
  std::map<std::string, kafka::client::TopicDescription> topics;
  for (auto& topic : *listed) {
    if (!topic.internal) topics.emplace(topic.name, std::move(topic));
  }
  return topics;
}

}  // namespace dohle::sim
