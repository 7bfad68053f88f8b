// Measures the check that a small Produce request needs, with 10,000 ACLs loaded.
#include <benchmark/benchmark.h>

#include "broker/server/api/access.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::server {
namespace {

// The argument is the number of topics that the client uses in turn. The cache holds 10, but not 1000.
void AuthorizeWrite(benchmark::State& state) {
  env::SimWorld world(1);
  env::SimNode& node = world.AddNode("broker");
  metadata::AclsImage acls;
  for (int i = 0; i < 10'000; ++i) {
    const auto pattern = i % 2 == 0 ? kafka::AclPatternType::kLiteral : kafka::AclPatternType::kPrefixed;
    acls.Add(node.env().random.NextUuid(),
             {kafka::AclResourceType::kTopic, "team.orders." + std::to_string(i), pattern,
              i < 1000 ? "User:ANONYMOUS" : "User:" + std::to_string(i / 10), "*", AclOperation::kWrite,
              kafka::AclPermission::kAllow});
  }
  authorizer::Authorizer authorizer({}, node.env());
  authorizer.SetAcls(std::move(acls));
  authorizer.MarkLoaded();
  std::vector<std::string> topics;
  for (int64_t i = 0; i < state.range(0); ++i) topics.push_back("team.orders." + std::to_string(i));
  ConnectionInfo connection;
  RequestContext context(connection, std::span<char>(), node.env().clock.Now());
  context.authorizer = &authorizer;
  size_t next = 0;
  for (auto _ : state) {
    DOHLE_CHECK(IsAllowed(context, AclOperation::kWrite, AclResource::Topic(topics[next])));
    if (++next == topics.size()) next = 0;
  }
  node.Crash(env::SimNode::CrashKind::kProcess);
}
BENCHMARK(AuthorizeWrite)->Arg(1)->Arg(10)->Arg(1000);

}  // namespace
}  // namespace dohle::server
