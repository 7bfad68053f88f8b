#include "cli/doctor/doctor_commands.h"

#include <algorithm>
#include <set>

#include "cli/doctor/address_probe.h"
#include "lib/kafka/acl.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/group_partition.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/messages/describe_groups_request.h"
#include "lib/kafka/messages/describe_groups_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"
#include "lib/link/client.h"

namespace dohle::cli {
namespace {

namespace health = kafka::health;
using kafka::AclOperation;
using kafka::client::Route;

// `operations` is the bit field of KIP-430.
bool Allows(int32_t operations, AclOperation operation) {
  return (operations >> static_cast<int>(operation) & 1) != 0;
}

// Runs the checks in order, and stops at the first problem. Each check adds a row, and marks it when it has passed.
class Examination {
 public:
  Examination(const Invocation& invocation, Session& session, Access access)
      : invocation_(invocation), session_(session), access_(std::move(access)) {}

  const Table& checks() const { return checks_; }

  std::optional<Diagnosis> Run() {
    deployment_ = session_.deployment();
    // For a Cluster, the tool has chosen the addresses of all Pods, and no client depends on each of them.
    const bool skips_bootstrap = IsManaged() && session_.Connect().ok();
    for (const env::Endpoint& address : access_.bootstrap) {
      if (skips_bootstrap) break;
      if (auto diagnosis = CheckAddress("bootstrap", address)) return diagnosis;
    }
    // A dead broker stays in the metadata if the quorum is lost, so its address would take the blame.
    if (auto diagnosis = CheckQuorum()) return diagnosis;
    if (skips_bootstrap) {
      StatusOr<kafka::client::ClusterView> view = session_.Wait(session_.SharedClient()->RefreshView());
      if (!view.ok()) return Unhealthy(view.status());
      view_ = *std::move(view);
    }
    if (auto diagnosis = CheckBrokers()) return diagnosis;
    ReadLink();
    for (const std::string& topic : invocation_.Values("--topic")) {
      if (auto diagnosis = CheckTopic(topic)) return diagnosis;
    }
    for (const std::string& group : invocation_.Values("--group")) {
      if (auto diagnosis = CheckGroup(group)) return diagnosis;
    }
    return CheckCluster();
  }

 private:
  bool IsManaged() const { return deployment_.mode != health::Deployment::Mode::kPlain; }

  bool IsFenced(NodeId id) const {
    const auto broker = std::ranges::find(observed_.brokers, id, &health::Broker::id);
    return broker != observed_.brokers.end() && broker->state == health::BrokerState::kFenced;
  }

  std::optional<Diagnosis> CheckQuorum() {
    Begin("cluster", "");
    std::set<std::string> topics;
    for (const std::string& topic : invocation_.Values("--topic")) topics.insert(topic);
    if (invocation_.Has("--group")) topics.emplace(kafka::kConsumerOffsetsTopic);
    StatusOr<health::Observation> observed = session_.Observe({topics.begin(), topics.end()});
    if (!observed.ok()) return Unhealthy(observed.status());
    observed_ = *std::move(observed);
    if (observed_.stale()) return FindOutage(observed_, /*writes=*/true);
    checks_.rows.pop_back();
    return std::nullopt;
  }

  // The problems of the link stop no client, so they are warnings.
  void ReadLink() {
    const StatusOr<link::LinkStatus> status = session_.Wait(link::Call(*session_.SharedClient(), {}));
    if (status.ok()) link_ = *status;
    if (IsTransient(status.status()))
      checks_.rows.push_back({"link", "", "unknown", Message(status.status())});
    for (const link::Problem& problem : link_.problems)
      checks_.rows.push_back({"link", link::Name(problem.reason), "warning", problem.message});
  }

  // Reports the remaining problems. They make the doctor fail only if it was asked about all topics.
  std::optional<Diagnosis> CheckCluster() {
    for (const health::Problem& problem : health::Assess(observed_, deployment_).problems)
      checks_.rows.push_back({"cluster", health::ProblemName(problem.kind), "warning", problem.text});
    if (!observed_.failures.empty())
      checks_.rows.push_back({"cluster", "check_failed", "unknown", Message(observed_.failures.front())});
    if (invocation_.Has("--topic") || invocation_.Has("--group")) return std::nullopt;
    std::optional<Diagnosis> diagnosis = FindOutage(observed_, /*writes=*/true);
    if (diagnosis) Begin("cluster", "all topics");
    return diagnosis;
  }

  // Returns the observation without the other topics.
  health::Observation OnlyTopic(std::string_view name) const {
    health::Observation part = observed_;
    const auto is_other = [&](const auto& topic) { return topic.name != name; };
    std::erase_if(part.topics, is_other);
    std::erase_if(part.missing_internal_topics, is_other);
    std::erase_if(part.hanging_transactions,
                  [&](const health::HangingTransaction& one) { return one.partition.topic != name; });
    return part;
  }

  // Returns the first problem that stops the consumers of a topic in `part`, or with `writes` also its producers.
  std::optional<Diagnosis> FindOutage(const health::Observation& part, bool writes) const {
    for (const health::Problem& problem : health::Assess(part, deployment_).problems) {
      if (problem.stops_reads || (writes && problem.stops_writes))
        return Diagnosis{"cluster", UnavailableError("{}", problem.text), problem.next_step};
    }
    for (const health::Topic& topic : part.topics) {
      if (!writes || topic.min_in_sync || std::ranges::none_of(topic.partitions, health::IsUnderReplicated))
        continue;
      return Diagnosis{
          "cluster",
          UnavailableError("the topic {} may refuse writes, because a replica is not in sync and "
                           "min.insync.replicas cannot be read",
                           topic.name),
          "Repeat the check with the permission DescribeConfigs on the topic."};
    }
    return std::nullopt;
  }

  void Begin(std::string_view check, std::string_view target) {
    checks_.rows.push_back({check, target, "failed", Cell()});
  }

  std::nullopt_t Pass(std::string_view details) {
    checks_.rows.back()[2] = "ok";
    checks_.rows.back()[3] = details;
    return std::nullopt;
  }

  std::optional<Diagnosis> CheckAddress(std::string_view check, const env::Endpoint& address) {
    Begin(check, ToString(address));
    kafka::client::ClusterView view;
    if (auto diagnosis = ProbeAddress(session_, access_, address, view)) return diagnosis;
    if (!view_) view_ = view;
    if (view.cluster_id != view_->cluster_id) {
      return Diagnosis{"address",
                       FailedPreconditionError("{} belongs to another cluster than {}", ToString(address),
                                               ToString(access_.bootstrap.front())),
                       "All addresses must lead to the same cluster."};
    }
    return Pass(fmt::format("connected {} TLS{}{}", access_.tls ? "with" : "without",
                            access_.sasl_mechanism.empty() ? "" : ", logged in with ",
                            access_.sasl_mechanism));
  }

  std::optional<Diagnosis> CheckBrokers() {
    if (view_->brokers.empty())
      return Unhealthy(absl::UnavailableError("the cluster lists no broker for this listener"));
    std::map<std::string, int32_t> owners;
    for (const auto& [id, address] : view_->brokers) {
      // The metadata lists a fenced broker for a few more seconds. CheckCluster() reports it.
      if (IsFenced(id)) continue;
      const std::string check = fmt::format("broker {}", id.value());
      const auto [owner, is_new] = owners.emplace(ToString(address), id.value());
      if (!is_new) {
        Begin(check, owner->first);
        return Diagnosis{"address",
                         FailedPreconditionError("brokers {} and {} both advertise {}", owner->second,
                                                 id.value(), owner->first),
                         "Give each broker its own address in advertised.listeners."};
      }
      std::optional<Diagnosis> diagnosis = CheckAddress(check, address);
      if (!diagnosis) continue;
      // The operator owns the listeners, so the user cannot follow the advice about them.
      if (IsManaged() && IsTransient(diagnosis->problem)) {
        diagnosis->remedy =
            fmt::format("Run `{} status` to see what the operator is doing.", deployment_.program);
        return diagnosis;
      }
      diagnosis->remedy += fmt::format(
          " The bootstrap address works, but {} directs clients to this address. If the address is wrong, "
          "correct advertised.listeners on that broker.",
          check);
      return diagnosis;
    }
    return std::nullopt;
  }

  std::optional<Diagnosis> CheckTopic(const std::string& name) {
    Begin("topic", name);
    kafka::MetadataRequest request{.allow_auto_topic_creation = false,
                                   .include_topic_authorized_operations = true};
    request.topics->emplace_back().name = name;
    const auto response = session_.Call<kafka::MetadataResponse>(Route::Any(), std::move(request), {8, 13});
    if (!response.ok()) return Unhealthy(response.status());
    if (response->message.topics.empty())
      return Unhealthy(absl::UnavailableError("the broker did not describe the topic"));
    const auto& topic = response->message.topics.front();
    const Status status = kafka::client::StatusFromKafka(topic.error_code);
    if (absl::IsPermissionDenied(status)) return Denied("Describe", "topic", name);
    if (absl::IsNotFound(status) || absl::IsInvalidArgument(status)) {
      return Diagnosis{
          "topic", MakeStatus(StatusCode::kNotFound, "the topic {} does not exist", name),
          fmt::format("Check the name, or run `{} topic create {}`.", session_.options().program, name)};
    }
    if (!status.ok()) return Unhealthy(status);
    const bool read = Allows(topic.topic_authorized_operations, AclOperation::kRead);
    bool write = Allows(topic.topic_authorized_operations, AclOperation::kWrite);
    if (!write && invocation_.Has("--write")) return Denied("Write", "topic", name);
    if (!read && (!write || invocation_.Has("--group"))) return Denied("Read", "topic", name);
    const auto linked = std::ranges::find(link_.topics, name, &link::TopicStatus::name);
    if (linked != link_.topics.end() && link::IsMirror(*linked)) write = false;
    if (!write && invocation_.Has("--write")) {
      return Diagnosis{"topic",
                       FailedPreconditionError("the topic {} is a read-only mirror of the link", name),
                       fmt::format("Promote it. `{} link status` shows what a promotion would wait for.",
                                   session_.options().program)};
    }
    const health::Observation part = OnlyTopic(name);
    if (part.topics.empty()) return Unhealthy(absl::UnavailableError("the topic has only just appeared"));
    if (auto diagnosis = FindOutage(part, write)) return diagnosis;
    return Pass(fmt::format("{} read, {} write, all leaders respond", read ? "may" : "may not",
                            write ? "may" : "may not"));
  }

  std::optional<Diagnosis> CheckGroup(const std::string& name) {
    Begin("group", name);
    // A group can neither rebalance nor commit unless its coordinator can write to this partition.
    health::Observation part = OnlyTopic(kafka::kConsumerOffsetsTopic);
    part.hanging_transactions.clear();  // They may belong to other groups.
    for (health::Topic& topic : part.topics) {
      if (topic.partitions.empty()) continue;
      const int32_t own =
          kafka::PartitionForGroup(name, static_cast<int32_t>(topic.partitions.size())).value();
      std::erase_if(topic.partitions,
                    [own](const health::Partition& partition) { return partition.index != own; });
    }
    if (auto diagnosis = FindOutage(part, /*writes=*/true)) return diagnosis;
    int32_t operations = 0;
    const Status status = session_.Retry([&]() -> Status {
      kafka::DescribeGroupsRequest request{.include_authorized_operations = true};
      request.groups.emplace_back(name);
      // These versions also report the permissions for a group that does not exist or is not a classic group.
      DOHLE_ASSIGN_OR_RETURN(const auto response, session_.Call<kafka::DescribeGroupsResponse>(
                                                      Route::Coordinator(name), std::move(request), {3, 5}));
      if (response.message.groups.empty())
        return absl::UnavailableError("the broker did not describe the group");
      operations = response.message.groups.front().authorized_operations;
      return kafka::client::StatusFromKafka(response.message.groups.front().error_code);
    });
    if (!status.ok() && !absl::IsPermissionDenied(status)) {
      Diagnosis diagnosis = Unhealthy(status);
      diagnosis.remedy += " Groups need at least as many brokers as offsets.topic.replication.factor.";
      return diagnosis;
    }
    if (!status.ok() || !Allows(operations, AclOperation::kRead)) return Denied("Read", "group", name);
    return Pass("may join and commit offsets");
  }

  Diagnosis Unhealthy(Status problem) const {
    return {"cluster", std::move(problem),
            fmt::format("Run `{} cluster health`, and start any broker that is missing.",
                        session_.options().program)};
  }

  static Diagnosis Denied(std::string_view operation, std::string_view type, std::string_view name) {
    return {
        "permission",
        MakeStatus(StatusCode::kPermissionDenied, "you lack the permission {} on the {} {}", operation, type,
                   name),
        "Ask an administrator to add the ACL to your User resource, or to grant it with `dohle acl create`."};
  }

  const Invocation& invocation_;
  Session& session_;
  const Access access_;
  std::optional<kafka::client::ClusterView> view_;  // The metadata from the first bootstrap address.
  health::Observation observed_;
  health::Deployment deployment_;
  link::LinkStatus link_;  // It is empty if it cannot be read.
  Table checks_{{"check", "target", "result", "details"}};
};

Status RunDoctor(const Invocation& invocation, Session& session) {
  if (invocation.Has("--write") && !invocation.Has("--topic"))
    return absl::InvalidArgumentError("--write needs --topic");
  DOHLE_ASSIGN_OR_RETURN(Access access, session.Open());
  Examination examination(invocation, session, std::move(access));
  const std::optional<Diagnosis> found = examination.Run();
  const Report report{{{"ok", !found},
                       {"kind", found ? found->kind : Cell()},
                       {"problem", found ? Message(found->problem) : Cell()},
                       {"remedy", found ? found->remedy : Cell()}},
                      {{"checks", examination.checks()}}};
  DOHLE_RETURN_IF_ERROR(session.options().json ? session.Print(report) : session.Print(examination.checks()));
  if (!found) return OkStatus();
  return MakeStatus(found->problem.code(), "{}\n{}", Message(found->problem), found->remedy);
}

}  // namespace

Subject DoctorCommands() {
  constexpr std::string_view kSummary = "Finds the first reason why a client cannot use the cluster.";
  return {
      "doctor",
      kSummary,
      {{"",
        "",
        kSummary,
        RunDoctor,
        {{"-t,--topic", "TOPIC", "Checks that you can read or write the topic. The default is all topics."},
         {"-g,--group", "GROUP", "Checks that you may consume as a member of the group."},
         {"--write", "", "Requires the permission to write to the topic."}},
        "It checks DNS, TCP, TLS and the login for each bootstrap address and for each address that a broker "
        "advertises. It fails if a partition refuses consumers, or producers with acks=all, and it warns "
        "about other problems. It writes no record. Run it where the client runs, with the client's "
        "properties:\n\n"
        "  dohle doctor -b kafka:9092 --command-config client.properties -t orders -g billing"}}};
}

}  // namespace dohle::cli
