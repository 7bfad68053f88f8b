#include "operator/reconcile/controllers/link/link_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <tuple>

#include "lib/regex/java_pattern.h"
#include "operator/api/link_fields.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile {
namespace {

constexpr size_t kMaxTopicsPerRequest = 1000;

bool IsPromotionPending(link::Phase phase) {
  return phase == link::Phase::kPromoting || phase == link::Phase::kFinishing;
}

api::LinkStatus SummarizeLink(const link::LinkStatus& observed) {
  api::LinkStatus status{.source_cluster_id = StatusText(observed.source_cluster_id)};
  const auto list = [](std::vector<std::string>& texts, std::string_view text) {
    if (texts.size() < api::kMaxListedLinkMessages) texts.push_back(StatusText(text));
  };
  int64_t records = 0, lag_ms = 0;
  bool known = true;
  for (const link::TopicStatus& topic : observed.topics) {
    if (topic.phase == link::Phase::kPromoted) ++status.promoted;
    if (topic.phase == link::Phase::kPromoted || topic.phase == link::Phase::kNotCopied) continue;
    ++status.mirrors;
    known = known && topic.lag_records >= 0 && topic.lag_ms >= 0;
    records += std::clamp<int64_t>(topic.lag_records, 0, INT64_MAX - records);
    lag_ms = std::max(lag_ms, topic.lag_ms);
    if (!IsPromotionPending(topic.phase)) continue;
    ++status.promoting;
    if (topic.blockers.empty()) continue;
    // The first warning explains, for example, why a topic without producers is not idle.
    list(status.blockers, fmt::format("{}: {}{}", topic.name, topic.blockers.front(),
                                      topic.warnings.empty() ? "" : " " + topic.warnings.front()));
  }
  if (known && status.mirrors > 0) {
    status.lag_records = api::Observed<int64_t>(records);
    status.lag_seconds = api::Observed<int64_t>(lag_ms / 1000);
  }
  for (const link::Problem& problem : observed.problems) list(status.problems, problem.message);
  return status;
}

// Returns advice that names the link's Secrets. The nodes' own error messages mention only their settings and
// files, which the user has never seen.
std::string AdviceOnLinkSecrets(const api::Link& spec) {
  std::string advice;
  if (const auto& login = spec.authentication) {
    const bool certificate = login->type == api::TopicAuthenticationType::kTls;
    advice = fmt::format("Check that the Secret {} exists and has the correct {}. ", login->secret_name,
                         certificate ? "tls.crt and tls.key" : "username and password, without a line break");
  }
  if (spec.tls && spec.tls->ca_secret_name)
    advice += fmt::format("Check the key ca.crt of the Secret {}. ", *spec.tls->ca_secret_name);
  return advice;
}

// Returns a further sentence if entries of spec.link.topics select nothing, because they may be misspelt.
std::string AdviceOnUnusedPatterns(const api::Link& spec, const link::LinkStatus& observed) {
  std::vector<std::string> unused;
  for (const std::string& entry : spec.topics) {
    const auto pattern = regex::JavaPattern::CompileUntrusted(entry);
    if (pattern.ok() && std::ranges::none_of(observed.topics, [&](const link::TopicStatus& topic) {
          return pattern->Matches(topic.name);
        }))
      unused.push_back(entry);
  }
  if (unused.empty()) return "";
  return fmt::format(
      ". In spec.link.topics, no topic is selected by {}. Check the spelling and the permissions of the "
      "link's user",
      JoinWithAnd(unused));
}

api::Condition LinkCondition(const char* status, std::string_view reason, const std::string& message) {
  return {kLinkCondition, status, std::string(reason), AsSentence(StatusText(message))};
}

const char* ConditionReasonOf(link::Reason reason) {
  using enum link::Reason;
  if (reason == kInvalidSettings || reason == kLoginRefused || reason == kNotAuthorized)
    return kReasonAccessDenied;
  return reason == kSourceUnreachable ? kReasonBrokerUnreachable : kReasonMirrorFailed;
}

api::Condition JudgeLink(const api::Link& spec, const link::LinkStatus& observed,
                         const api::LinkStatus& status) {
  if (observed.bootstrap_servers != spec.bootstrap_servers)
    return LinkCondition("Unknown", kReasonStarting, "The link starts when all nodes have restarted");
  if (!observed.problems.empty()) {
    const link::Problem& first = observed.problems.front();
    const bool of_secrets =
        first.reason == link::Reason::kInvalidSettings || first.reason == link::Reason::kLoginRefused;
    return LinkCondition("False", ConditionReasonOf(first.reason),
                         (of_secrets ? AdviceOnLinkSecrets(spec) : "") + first.message);
  }
  if (!api::HasListedSource(spec, observed))
    return LinkCondition("Unknown", kReasonStarting, "The link has not listed the source's topics yet");
  const std::string unused = observed.topics.empty() ? "" : AdviceOnUnusedPatterns(spec, observed);
  if (status.promoted > 0 && status.promoted == std::ssize(observed.topics))
    return LinkCondition("True", kReasonPromoted,
                         "All topics are promoted, so the link copies nothing" +
                             (unused.empty() ? ". You can remove spec.link" : unused));
  std::string message = "The link copies " + CountText(status.mirrors, "topic");
  if (observed.topics.empty()) {
    message += ", because its patterns select no topic that its user may describe on the source";
  } else if (!status.blockers.empty()) {
    message += ". A promotion is pending for " + status.blockers.front();
  } else if (!spec.promote.empty() && status.promoting == 0 && PlanPromotions(spec, observed).empty()) {
    message += ", and spec.link.promote matches none of them";
  }
  if (!unused.empty() && message.ends_with('.')) message.pop_back();
  return LinkCondition("True", kReasonHealthy, message + unused);
}

}  // namespace

std::vector<link::Request> PlanPromotions(const std::optional<api::Link>& spec,
                                          const link::LinkStatus& observed) {
  const auto listed = regex::JavaPattern::CompileUntrusted(spec ? api::JoinPatterns(spec->promote) : "");
  if (!listed.ok()) return {};
  // If the spec names a new source that the nodes do not use yet, request no promotion. spec.link.promote
  // refers to the topics of the new source.
  const bool current = spec && spec->bootstrap_servers == observed.bootstrap_servers;
  std::vector<link::Request> requests = {{link::Operation::kCancelPromotion}, {link::Operation::kPromote}};
  for (const link::TopicStatus& topic : observed.topics) {
    if (!listed->Matches(topic.name)) {
      if (IsPromotionPending(topic.phase)) requests.front().topics.push_back(topic.name);
    } else if (current && topic.phase == link::Phase::kCopying) {
      requests.back().topics.push_back(topic.name);
    }
  }
  for (link::Request& request : requests)
    request.topics.resize(std::min(request.topics.size(), kMaxTopicsPerRequest));
  std::erase_if(requests, [](const link::Request& request) { return request.topics.empty(); });
  return requests;
}

LinkReport ReportLink(const std::optional<api::Link>& spec, const StatusOr<link::LinkStatus>& observed) {
  if (!observed.ok()) {
    if (!spec && absl::IsUnimplemented(observed.status())) return {};
    return {std::nullopt,
            LinkCondition("Unknown", kReasonNotObserved,
                          fmt::format("The state of the link is unknown: {}", Message(observed.status())))};
  }
  const api::LinkStatus status = SummarizeLink(*observed);
  if (spec) return {status, JudgeLink(*spec, *observed, status)};
  if (status.mirrors == 0) return {};
  return {status,
          LinkCondition("False", kReasonMirrorFailed,
                        fmt::format("The Cluster has {} but no spec.link. Mirrors stay read-only. Add "
                                    "the link again, run `dohle link failover`, or delete them",
                                    CountText(status.mirrors, "mirror")))};
}

bool DiffersInSubstance(const LinkReport& a, const LinkReport& b) {
  const auto substance = [](const LinkReport& report) {
    const api::LinkStatus status = report.status.value_or(api::LinkStatus());
    return std::tuple(report.condition ? report.condition->reason : "", status.source_cluster_id,
                      status.mirrors, status.promoting, status.promoted, status.lag_records.known(),
                      status.blockers.empty());
  };
  return substance(a) != substance(b);
}

}  // namespace dohle::reconcile
