#include "tests/product/operator_process.h"

#include <utility>

#include "operator/operator.h"

namespace dohle::product {
namespace {

constexpr uint16_t kOperatorPort = 8080;

env::Task<void> StartOperator(Operator* process) {
  const Status started = co_await process->Start();
  DOHLE_CHECK(started.ok());
}

}  // namespace

OperatorProcess::OperatorProcess(const Surroundings& surroundings)
    : surroundings_(surroundings),
      node_(surroundings.sim.AddNode("operator")),
      client_(surroundings.api.store(), surroundings.api.node().env().random) {
  surroundings.network.AddHost({node_.name(), "operator"});
  SetApiFaults(/*outage=*/false, /*error_share=*/0);
  // The test may change the options until the time begins to pass.
  surroundings.sim.After(absl::ZeroDuration(), [this] { StartIfWanted(); });
}

OperatorProcess::~OperatorProcess() {
  if (node_.running()) node_.Crash(env::SimNode::CrashKind::kProcess);
}

env::Endpoint OperatorProcess::metrics() const { return {node_.name(), kOperatorPort}; }

void OperatorProcess::SetApiFaults(bool outage, double error_share) {
  // Even a healthy API server takes some time, during which the objects can change.
  client_.Set({.before = outage ? 1 : error_share / 2,
               .after = error_share / 4,
               .conflict = error_share / 5,
               .timeout_probability = error_share / 20,
               .watch = error_share / 10,
               .max_delay = absl::Milliseconds(error_share > 0 ? 300 : 5)});
}

void OperatorProcess::StartIfWanted() {
  if (!wanted_ || operator_ != nullptr) return;
  if (!node_.running()) node_.Restart();
  Operator::Options options;
  options.identity = fmt::format("dohle-operator_{}", ++runs_);
  options.lease = k8s::ObjectName{options.own_ns, "dohle-operator"};
  options.http = {"0.0.0.0", kOperatorPort};
  options.resources = options_;
  options.bootstrap_servers_namespaces = {"default"};
  env::Env& own = surroundings_.network.NewEnv(node_);
  operator_ = std::make_unique<Operator>(own, client_, std::move(options));
  env::Spawn(*own.executors.front(), StartOperator(operator_.get()));
}

void OperatorProcess::SetWanted(bool wanted) {
  wanted_ = wanted;
  if (wanted) return StartIfWanted();
  if (operator_ != nullptr && !std::exchange(stopping_, true))
    env::Spawn(*node_.env().executors.front(), StopCleanly(runs_));
}

env::Task<void> OperatorProcess::StopCleanly(int run) {
  co_await operator_->Stop();
  surroundings_.sim.After(absl::ZeroDuration(), [this, run] {
    if (run == runs_) Kill();
  });
}

void OperatorProcess::Kill() {
  if (operator_ == nullptr) return;
  node_.Crash(env::SimNode::CrashKind::kProcess);
  operator_.reset();
  stopping_ = false;
  surroundings_.sim.After(absl::Seconds(1), [this] { StartIfWanted(); });
}

}  // namespace dohle::product
