#include "broker/recover_command.h"

#include <algorithm>
#include <cstdio>

#include "broker/metadata/quorum_recovery.h"
#include "broker/startup/recovery_file.h"
#include "broker/storage/registry/meta_properties.h"
#include "lib/base/text_list.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/standard_streams.h"
#include "lib/env/run_and_wait.h"
#include "lib/env/sleep.h"
#include "lib/kafka/settings/host_port.h"
#include "lib/recovery/proposal.h"
#include "lib/recovery/report_client.h"

namespace dohle {
namespace {

using recovery::Report;

// A leader appends a record twice a second, so a log that stays unchanged for this long has none.
constexpr absl::Duration kUnchangedLogTime = absl::Seconds(3);
constexpr int kRecoveryWaitSeconds = 120;

env::Task<std::vector<Report>> FetchReportsAfter(absl::Duration delay, env::Transport* transport,
                                                 std::vector<env::Endpoint> nodes) {
  co_await env::Sleep(delay);
  co_return co_await recovery::FetchReports(transport, nodes);
}

class RecoverCommand {
 public:
  RecoverCommand(env::Env& env, const server::LoadedConfig& loaded)
      : env_(env), config_(loaded.config), file_(RecoveryFilePath(loaded)) {}

  Status Run(const CommandLine& line) {
    for (const std::string_view node : NonEmptyParts(line.nodes)) {
      const std::optional<env::Endpoint> endpoint = kafka::ParseHostPort(node);
      if (!endpoint) return MakeStatus(StatusCode::kInvalidArgument, "--nodes {}: expected HOST:PORT", node);
      nodes_.push_back(*endpoint);
    }
    DOHLE_ASSIGN_OR_RETURN(identity_,
                           storage::ReadMetaProperties(env_.file_system, config_.metadata_log_dir));
    DOHLE_ASSIGN_OR_RETURN(const int64_t own,
                           metadata::StoredGeneration(env_.file_system, config_.metadata_log_dir));
    const std::vector<Report> reports = ReportsAfter(absl::ZeroDuration());
    for (const Report& node : reports) {
      if (node.leads && node.generation() > own) return Rejoin(node.generation());
      if (node.leads && MayBelongToRival(own, node, reports)) {
        return MakeStatus(StatusCode::kFailedPrecondition,
                          "Do not run this node with its present disk, because it could form a second "
                          "quorum. It has taken part in a recovery, but it is not a voter of the quorum that "
                          "node {} leads. Keep a copy of the disk, and start the node with an empty one.",
                          node.node);
      }
    }
    DOHLE_ASSIGN_OR_RETURN(const recovery::Proposal proposal, Propose(reports));
    fmt::print("{} of {} addresses respond.\n{}", reports.size(), nodes_.size(), proposal.description);
    std::fflush(stdout);
    DOHLE_RETURN_IF_ERROR(CheckIsSurvivor(proposal.request, reports));
    const std::string question = fmt::format("Recover the quorum of the cluster {}?", identity_.cluster_id);
    if (!line.yes) DOHLE_RETURN_IF_ERROR(env::Confirm(question));
    DOHLE_ASSIGN_OR_RETURN(const recovery::Proposal again, Propose(ReportsAfter(kUnchangedLogTime)));
    if (again.request != proposal.request) {
      return MakeStatus(StatusCode::kFailedPrecondition,
                        "The nodes have changed in the meantime, so the quorum may be working. Check that "
                        "--nodes lists every node, and run the command again.");
    }
    return Recover(proposal.request);
  }

 private:
  // Two recoveries that know nothing of each other choose the same generation, but never the same voters.
  bool MayBelongToRival(int64_t own_generation, const Report& leader,
                        const std::vector<Report>& reports) const {
    const auto own = std::ranges::find(reports, config_.node_id.value(), &Report::node);
    const auto voter = leader.voters.find(config_.node_id.value());
    const bool votes = voter != leader.voters.end() && voter->second == ToString(identity_.directory_id);
    const bool follows = own != reports.end() && own->voters == leader.voters;
    return own_generation > leader.generation() ||
           (own_generation > 0 && config_.controller_role && !votes && !follows);
  }

  std::vector<Report> ReportsAfter(absl::Duration delay) {
    std::vector<Report> reports =
        env::RunAndWait(*env_.executors.front(), FetchReportsAfter(delay, &env_.transport, nodes_));
    std::erase_if(reports, [this](const Report& node) { return node.cluster_id != identity_.cluster_id; });
    return reports;
  }

  StatusOr<recovery::Proposal> Propose(const std::vector<Report>& reports) const {
    const auto earlier = recovery::ParseRequest(env_.file_system.ReadFileToString(file_).value_or(""));
    return recovery::Propose(reports, {config_.node_id.value()}, earlier ? earlier->generation : 0);
  }

  Status CheckIsSurvivor(const recovery::Request& request, const std::vector<Report>& reports) const {
    if (request.survivor != config_.node_id.value() ||
        request.directory != ToString(identity_.directory_id)) {
      return MakeStatus(StatusCode::kFailedPrecondition,
                        "Nothing was changed. Run this command on node {}, which is the best survivor.",
                        request.survivor);
    }
    if (std::ranges::any_of(reports, [&](const Report& node) { return request.Promotes(node); }))
      return OkStatus();
    return MakeStatus(
        StatusCode::kFailedPrecondition,
        "Nothing was changed, because this node is only a broker. Restart it with "
        "process.roles=broker,controller and a controller listener, and run the command again.");
  }

  Status Recover(const recovery::Request& request) {
    DOHLE_RETURN_IF_ERROR(env_.file_system.WriteFileAtomically(file_, Encode(request)));
    for (int second = 0; second < kRecoveryWaitSeconds; ++second) {
      for (const Report& node : ReportsAfter(absl::Seconds(1))) {
        if (!node.leads || node.generation() != request.generation) continue;
        fmt::print(
            "Node {} leads the recovered quorum. Controllers with controller.quorum.auto.join.enable=true\n"
            "become voters again. Before you start a lost node with its old disk, run this command on it.\n",
            node.node);
        return OkStatus();
      }
    }
    // A request that stayed could take effect much later, when the old quorum may be working again.
    DOHLE_RETURN_IF_ERROR(env_.file_system.Remove(file_));
    return MakeStatus(
        StatusCode::kDeadlineExceeded,
        "This node has not become the leader, so the request was withdrawn. Check the node's log, "
        "and run the command as the user that runs the node.");
  }

  Status Rejoin(int64_t generation) {
    DOHLE_RETURN_IF_ERROR(
        env_.file_system.WriteFileAtomically(file_, Encode(recovery::Request{.generation = generation})));
    std::puts(
        "The quorum was recovered without this node. You can now start it, and it joins the new quorum.");
    return OkStatus();
  }

  env::Env& env_;
  const server::BrokerConfig& config_;
  const std::string file_;
  std::vector<env::Endpoint> nodes_;
  storage::MetaProperties identity_;
};

}  // namespace

Status RunRecoverQuorum(const CommandLine& line, const server::LoadedConfig& config) {
  // Without own_process, Ctrl-C ends the command while it waits for an answer.
  env::PosixEnv posix({.event_loops = 1, .io_threads = 1, .own_process = false});
  posix.Start();
  Status done = RecoverCommand(posix.env(), config).Run(line);
  posix.Stop();
  return done;
}

}  // namespace dohle
