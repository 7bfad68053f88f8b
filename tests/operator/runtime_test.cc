// Tests informers and leader election against an in-memory API server, through a client that injects faults.

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "lib/env/sleep.h"
#include "operator/runtime/informer.h"
#include "operator/runtime/leader_election.h"
#include "operator/runtime/standby_mover.h"
#include "tests/operator/api_fixture.h"
#include "tests/support/test_scale.h"

namespace dohle::tests {
namespace {

using k8s::Json;

struct ConfigMap {
  k8s::ObjectMeta meta;
  std::string text;
};

StatusOr<ConfigMap> ReadConfigMap(const Json& object) {
  ConfigMap map;
  DOHLE_ASSIGN_OR_RETURN(map.meta, k8s::ReadMeta(object));
  map.text = k8s::FindString(object, "data.text");
  return map;
}

// Reports every watch as expired, so that an informer lists the objects again and again.
class ExpiredWatchClient : public FaultyClient {
 public:
  using FaultyClient::FaultyClient;
  env::Task<StatusOr<std::unique_ptr<k8s::Watch>>> StartWatch(k8s::Resource, k8s::WatchOptions) override {
    co_return MakeStatus(StatusCode::kOutOfRange, "The resource version is too old.");
  }
};

// Times out for pages of more than ten objects, as an API server with huge objects does.
class SlowListClient : public FaultyClient {
 public:
  using FaultyClient::FaultyClient;
  env::Task<StatusOr<k8s::ListPage>> List(k8s::Resource resource, k8s::ListOptions options) override {
    if (options.limit <= 10) co_return co_await FaultyClient::List(resource, options);
    co_await env::Sleep(absl::Seconds(30));
    co_return absl::DeadlineExceededError("The API server did not respond.");
  }
};

// Takes 200 ms for each object of the namespace "slow" on a page.
class SlowNamespaceClient : public FaultyClient {
 public:
  using FaultyClient::FaultyClient;
  env::Task<StatusOr<k8s::ListPage>> List(k8s::Resource resource, k8s::ListOptions options) override {
    StatusOr<k8s::ListPage> page = co_await FaultyClient::List(resource, options);
    absl::Duration delay;
    for (const Json& item : page->items) {
      if (k8s::NameOf(item).ns == "slow") delay += absl::Milliseconds(200);
    }
    co_await env::Sleep(delay);
    co_return page;
  }
};

class RuntimeTest : public ApiFixture, public testing::TestWithParam<uint64_t> {
 protected:
  RuntimeTest() : ApiFixture(GetParam()) {}
  ~RuntimeTest() override { Crash(); }

  // Randomly creates, changes and deletes objects, as another client would.
  env::Task<void> MutateRandomly(int rounds) {
    for (int i = 0; i < rounds; ++i) {
      const k8s::ObjectName name{"ns", "map-" + std::to_string(world_.random().Below(20))};
      if (world_.random().Below(3) == 0) {
        k8s::DeleteOptions options;
        static_cast<void>(co_await store_->Delete(k8s::kConfigMaps, name, options));
      } else {
        Json object = k8s::NewObject(k8s::kConfigMaps, name);
        object["data"]["text"] = std::to_string(i);
        co_await Apply(k8s::kConfigMaps, std::move(object));
      }
      co_await env::Sleep(absl::Milliseconds(world_.random().Below(2000)));
    }
    mutations_done_ = true;
  }
  env::Task<void> ListAll(std::map<std::string, std::string>* out) {
    k8s::ListOptions options;
    const auto page = co_await store_->List(k8s::kConfigMaps, options);
    for (const Json& item : page->items) {
      (*out)[k8s::FindString(item, "metadata.name")] = k8s::FindString(item, "data.text");
    }
  }

  env::StopSignal stop_;
  bool mutations_done_ = false;
};

TEST_P(RuntimeTest, InformerConvergesDespiteFaults) {
  runtime::Reflector::Scope scope;
  scope.resource = k8s::kConfigMaps;
  runtime::Informer<ConfigMap> informer(*faulty_, node_.env().random, scope, &ReadConfigMap);
  std::map<std::string, std::string> observed;  // The state that the handlers have observed.
  informer.AddHandler([&](const auto& before, const auto& after) {
    if (after == nullptr) {
      EXPECT_EQ(observed.erase(before->meta.name.name), 1U);
    } else {
      EXPECT_EQ(observed.contains(after->meta.name.name), before != nullptr);
      observed[after->meta.name.name] = after->text;
    }
  });
  faulty_->Set({.before = 0.1, .after = 0.1, .watch = 0.05, .max_delay = absl::Milliseconds(300)});
  Do(informer.Run(stop_));
  Do(MutateRandomly(300));
  ASSERT_TRUE(world_.RunUntil([&] { return mutations_done_; }));
  faulty_->Set({});
  world_.RunFor(absl::Minutes(5));

  std::map<std::string, std::string> expected;
  Do(ListAll(&expected));
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(informer.synced());
  EXPECT_EQ(observed, expected);
  std::map<std::string, std::string> stored;
  for (const auto& [name, map] : informer.all()) stored[name.name] = map->text;
  EXPECT_EQ(stored, expected);
}

TEST_P(RuntimeTest, AListThatTimesOutIsRepeatedWithSmallerPages) {
  SlowListClient client(*store_, node_.env().random);
  runtime::Informer<ConfigMap> informer(client, node_.env().random, {.resource = k8s::kConfigMaps},
                                        &ReadConfigMap);
  Do(informer.Run(stop_));
  world_.RunFor(absl::Seconds(61));
  EXPECT_TRUE(informer.synced());
}

TEST_P(RuntimeTest, ANamespaceThatIsSlowToListDelaysNoOther) {
  for (int i = 0; i < 100; ++i)
    Do(Apply(k8s::kConfigMaps, k8s::NewObject(k8s::kConfigMaps, {"slow", "x" + std::to_string(i)})));
  Do(Apply(k8s::kConfigMaps, k8s::NewObject(k8s::kConfigMaps, {"victim", "x"})));
  world_.RunFor(absl::Seconds(1));
  SlowNamespaceClient client(*store_, node_.env().random);
  k8s::NamespaceShares all(node_.env().clock, SIZE_MAX), selected(node_.env().clock, SIZE_MAX);
  runtime::Informer<ConfigMap> of_all(client, node_.env().random,
                                      {.resource = k8s::kConfigMaps, .shares = &all}, &ReadConfigMap);
  runtime::Informer<ConfigMap> of_selected(
      client, node_.env().random,
      {.resource = k8s::kConfigMaps, .shares = &selected, .namespaces = {"slow", "victim"}}, &ReadConfigMap);
  Do(of_all.Run(stop_));
  Do(of_selected.Run(stop_));
  world_.RunFor(absl::Seconds(4));
  EXPECT_TRUE(of_all.synced() && of_selected.synced());
  EXPECT_TRUE(all.IsListing("slow") && selected.IsListing("slow"));
  EXPECT_EQ(all.WhyIgnored("victim") + selected.WhyIgnored("victim"), "");
  EXPECT_EQ(of_all.CountIn("victim") + of_selected.CountIn("victim"), 2U);
  world_.RunFor(absl::Seconds(30));
  EXPECT_EQ(all.WhyIgnored("slow") + selected.WhyIgnored("slow"), "");
  EXPECT_EQ(of_all.CountIn("slow") + of_selected.CountIn("slow"), 200U);
}

TEST_P(RuntimeTest, AForbiddenNamespaceIsIgnoredAndDelaysNoOther) {
  for (const char* ns : {"a", "b", "unwatched"})
    Do(Apply(k8s::kConfigMaps, k8s::NewObject(k8s::kConfigMaps, {ns, "x"})));
  k8s::NamespaceShares shares(node_.env().clock, SIZE_MAX);
  runtime::Reflector::Scope scope;
  scope.resource = k8s::kConfigMaps;
  scope.shares = &shares;
  scope.namespaces = {"a", "b", "empty"};
  runtime::Informer<ConfigMap> informer(*faulty_, node_.env().random, scope, &ReadConfigMap);
  faulty_->ForbidList(k8s::kConfigMaps, "b");
  Do(informer.Run(stop_));
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(informer.synced());
  EXPECT_TRUE(shares.Ignores("b", "configmaps") && !shares.Ignores("a", "configmaps"));
  EXPECT_TRUE(shares.Exceeding("configmaps").empty());
  EXPECT_EQ(informer.all().size(), 1U);

  faulty_->ForbidList(k8s::kConfigMaps, "");
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(shares.WhyIgnored("b"), "");
  EXPECT_EQ(informer.all().size(), 2U);
}

TEST_P(RuntimeTest, TheOnlyNamespaceMayBeForbiddenToo) {
  k8s::NamespaceShares shares(node_.env().clock, SIZE_MAX);
  runtime::Reflector::Scope scope;
  scope.resource = k8s::kConfigMaps;
  scope.shares = &shares;
  scope.namespaces = {"missing"};
  runtime::Informer<ConfigMap> informer(*faulty_, node_.env().random, scope, &ReadConfigMap);
  faulty_->ForbidList(k8s::kConfigMaps, "missing");
  Do(informer.Run(stop_));
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(informer.synced() && shares.Ignores("missing", "configmaps"));
}

env::Task<void> CheckPlacement(runtime::StandbyMover* mover) {
  const Status checked = co_await mover->Check();
  EXPECT_TRUE(checked.ok()) << checked;
}

// Lists the Pods and Nodes that a test has set, and deletes the standby.
class PlacementClient : public FaultyClient {
 public:
  using FaultyClient::FaultyClient;
  env::Task<StatusOr<k8s::ListPage>> List(k8s::Resource resource, k8s::ListOptions) override {
    k8s::ListPage page;
    for (const auto& [name, object] : resource == k8s::kPods ? pods : nodes) page.items.push_back(object);
    co_return page;
  }
  env::Task<Status> Delete(k8s::Resource, k8s::ObjectName name, k8s::DeleteOptions) override {
    EXPECT_EQ(name.name, "standby");
    pods.erase(name.name);
    co_return OkStatus();
  }
  void Run(const std::string& name, const std::string& host) {
    Json& pod = pods[name] = k8s::NewObject(k8s::kPods, {"ns", name});
    pod["metadata"]["ownerReferences"][0]["uid"] = "revision";
    pod["spec"]["nodeName"] = host;
    pod["status"]["phase"] = "Running";
  }
  void SetNode(const std::string& name, bool tainted) {
    Json& node = nodes[name] = k8s::NewObject(k8s::kNodes, {"", name});
    node["status"]["conditions"][0] = {{"type", "Ready"}, {"status", "True"}};
    if (tainted) node["spec"]["taints"][0] = {{"key", "cordoned"}, {"effect", "NoSchedule"}};
  }

  std::map<std::string, Json> pods, nodes;
};

TEST_P(RuntimeTest, MovesTheStandbyOnceForEachNodeThatBecomesUsable) {
  PlacementClient client(*store_, node_.env().random);
  runtime::StandbyMover mover(client, {"ns", "leader"}, "");
  const auto moves_from = [&](const std::string& host) {
    client.Run("standby", host);
    // The second check sees no standby if the first one has deleted it.
    for (int i = 0; i < 2; ++i) {
      Do(CheckPlacement(&mover));
      world_.RunFor(absl::Seconds(1));
    }
    return !client.pods.contains("standby");
  };
  client.Run("leader", "a");
  client.SetNode("a", false);
  client.SetNode("b", true);
  EXPECT_FALSE(moves_from("a"));
  client.SetNode("b", false);
  EXPECT_TRUE(moves_from("a"));
  EXPECT_FALSE(moves_from("a")) << "the scheduler has refused the other Node";
  client.SetNode("c", false);
  EXPECT_TRUE(moves_from("a"));
  EXPECT_FALSE(moves_from("c"));
  EXPECT_TRUE(moves_from("a"));
}

TEST_P(RuntimeTest, ElectsAtMostOneLeaderAndFailsOverQuickly) {
  // Each candidate has its own client, so that one of them can be cut off.
  FaultyClient cut(*store_, node_.env().random);
  FaultyClient steady(*store_, node_.env().random);
  const k8s::ObjectName lease{"ns", "dohle-operator"};
  const env::Clock& clock = node_.env().clock;
  runtime::LeaderElection a(cut, clock, node_.env().random, lease, "a", {}, {});
  runtime::LeaderElection b(steady, clock, node_.env().random, lease, "b", {}, {});
  env::StopSignal stop_b;
  Do(a.Run(stop_));
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(a.IsLeader());
  Do(b.Run(stop_b));
  const auto watch = [&](absl::Duration duration, const std::function<bool()>& until) {
    const env::MonotonicTime end = world_.now() + duration;
    while (world_.now() < end && !until()) {
      world_.RunFor(absl::Milliseconds(20));
      EXPECT_FALSE(a.IsLeader() && b.IsLeader());
    }
    return until();
  };
  EXPECT_FALSE(watch(absl::Minutes(1), [&] { return b.IsLeader(); }));
  EXPECT_TRUE(a.IsLeader());
  // Lost responses and conflicts do not lead to a second leader.
  cut.Set({.before = 0.2, .after = 0.2, .conflict = 0.1, .max_delay = absl::Milliseconds(200)});
  watch(absl::Minutes(2), [] { return false; });
  cut.Set({.before = 1});
  EXPECT_TRUE(watch(absl::Seconds(20), [&] { return b.IsLeader(); }));
  EXPECT_FALSE(a.IsLeader());
  cut.Set({});
  EXPECT_FALSE(watch(absl::Seconds(30), [&] { return a.IsLeader(); }));
  // A candidate that stops releases the lease immediately.
  stop_b.Stop();
  EXPECT_TRUE(watch(absl::Seconds(3), [&] { return a.IsLeader(); }));
}

// A single request is lost, as when one of several API servers dies behind a persistent connection.
TEST_P(RuntimeTest, KeepsLeadershipWhenOneRequestIsLost) {
  const k8s::ObjectName lease{"ns", "dohle-operator"};
  runtime::LeaderElection leader(*faulty_, node_.env().clock, node_.env().random, lease, "a", {}, {});
  Do(leader.Run(stop_));
  world_.RunFor(absl::Seconds(1));
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(leader.IsLeader());
    faulty_->Set({.timeout_probability = 1});
    // This is longer than the renewal interval and shorter than the request timeout.
    world_.RunFor(absl::Milliseconds(2500));
    faulty_->Set({});
    const env::MonotonicTime end = world_.now() + absl::Seconds(15);
    while (world_.now() < end) {
      world_.RunFor(absl::Milliseconds(10));
      ASSERT_TRUE(leader.IsLeader());
    }
  }
}

TEST_P(RuntimeTest, KeepsLeadershipWithASlowApiServer) {
  runtime::LeaderElection leader(*faulty_, node_.env().clock, node_.env().random, {"ns", "lease"}, "a", {},
                                 {});
  Do(leader.Run(stop_));
  world_.RunFor(absl::Seconds(1));
  faulty_->Set({.max_delay = absl::Milliseconds(4500)});
  for (int i = 0; i < 6000; ++i) {
    world_.RunFor(absl::Milliseconds(100));
    ASSERT_TRUE(leader.IsLeader());
  }
}

TEST_P(RuntimeTest, AnUndecodableObjectDoesNotLookDeletedAfterAList) {
  ExpiredWatchClient client(*store_, node_.env().random);
  bool decodable = true;
  int failures = 0;
  const auto decode = [&](const Json& object) -> StatusOr<ConfigMap> {
    if (decodable) return ReadConfigMap(object);
    ++failures;
    return MakeStatus(StatusCode::kInvalidArgument, "The object cannot be decoded.");
  };
  runtime::Reflector::Scope scope;
  scope.resource = k8s::kConfigMaps;
  runtime::Informer<ConfigMap> informer(client, node_.env().random, scope, decode);
  const k8s::ObjectName name{"ns", "map"};
  Do(Apply(k8s::kConfigMaps, k8s::NewObject(k8s::kConfigMaps, name)));
  Do(informer.Run(stop_));
  ASSERT_TRUE(world_.RunUntil([&] { return informer.Get(name) != nullptr; }, absl::Minutes(5)));
  decodable = false;
  ASSERT_TRUE(world_.RunUntil([&] { return failures >= 2; }, absl::Minutes(5)));
  EXPECT_NE(informer.Get(name), nullptr);
}

TEST_P(RuntimeTest, ANamespaceOverItsShareIsIgnoredUntilItsObjectsFit) {
  k8s::NamespaceShares shares(node_.env().clock, 1 << 20);
  runtime::Informer<ConfigMap> informer(*faulty_, node_.env().random,
                                        {.resource = k8s::kConfigMaps, .shares = &shares}, &ReadConfigMap);
  const auto put = [&](const k8s::ObjectName& name, size_t bytes) {
    Json object = k8s::NewObject(k8s::kConfigMaps, name);
    object["data"]["text"] = std::string(bytes, 'x');
    Do(Apply(k8s::kConfigMaps, std::move(object)));
  };
  for (const char* name : {"a", "b"}) put({"ns", name}, 100'000);
  // The first two objects exist before the list, and the third one arrives through the watch.
  world_.RunFor(absl::Seconds(1));
  Do(informer.Run(stop_));
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(shares.WhyIgnored("ns"), "");
  put({"ns", "c"}, 100'000);
  put({"ns", "a"}, 200'000);
  put({"other", "a"}, 100'000);
  world_.RunFor(absl::Seconds(1));
  EXPECT_NE(informer.Get({"other", "a"}), nullptr);
  EXPECT_EQ(shares.Exceeding("configmaps"), std::vector<std::string>{"ns"});
  EXPECT_EQ(shares.WhyIgnored("other"), "");
  for (int i = 0; i < 100; ++i) {
    ASSERT_NE(shares.WhyIgnored("ns").find("the ConfigMap c is ignored"), std::string::npos);
    ASSERT_NE(informer.Get({"ns", "a"}), nullptr)
        << "An object whose change is ignored must not look deleted.";
    world_.RunFor(absl::Seconds(1));
  }
  for (const char* name : {"a", "b", "c"}) put({"ns", name}, 10);
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(shares.WhyIgnored("ns"), "");
  EXPECT_EQ(informer.CountIn("ns"), 3U);
  EXPECT_LT(shares.used_by("ns"), 50'000U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, RuntimeTest, testing::ValuesIn(Seeds(2, 8)));

}  // namespace
}  // namespace dohle::tests
