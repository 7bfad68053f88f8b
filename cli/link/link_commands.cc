#include "cli/link/link_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "cli/link/link_status.h"
#include "cli/link/source_command.h"
#include "cli/managed/managed_changes.h"

namespace dohle::cli {
namespace {

using link::IsMirror;
using link::LinkStatus;
using link::Operation;
using link::Phase;
using link::TopicStatus;
using Names = std::vector<std::string>;

constexpr Flag kLinkSourceFlag = {"--source", "HOST:PORT", "Names the brokers of the source."};
constexpr Flag kLinkConfigFlag = {"--source-config", "FILE",
                                  "Reads the link's properties for TLS and SASL, like --command-config."};

Status RunLinkStatus(const Invocation&, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const LinkStatus status, CallLink(session));
  if (status.bootstrap_servers.empty() && status.topics.empty() && status.problems.empty())
    return absl::NotFoundError(
        "The cluster has no link. Set spec.link in the Cluster, or dohle.link.bootstrap.servers on all "
        "nodes.");
  DOHLE_RETURN_IF_ERROR(session.Print(LinkReport(status)));
  return status.problems.empty() ? OkStatus() : absl::FailedPreconditionError("The link has problems.");
}

// Returns the arguments, or with --all the topics that `eligible` accepts.
StatusOr<Names> ChosenLinkTopics(const Invocation& invocation, const LinkStatus& status,
                                 bool (*eligible)(const TopicStatus&)) {
  if (invocation.Has("--all") != invocation.arguments.empty())
    return InvalidArgumentError("Either name the topics, or pass --all.");
  std::set<std::string> names(invocation.arguments.begin(), invocation.arguments.end());
  for (const TopicStatus& topic : status.topics) {
    if (invocation.Has("--all") && eligible(topic)) names.insert(topic.name);
  }
  return Names(names.begin(), names.end());
}

// Prints the outcome of an operation. `sentence` has a placeholder for the names.
Status LinkTopicsDone(Session& session, const Names& names, fmt::format_string<std::string> sentence) {
  return session.Done(names.empty() ? "No topic needs this change."
                                    : fmt::format(sentence, fmt::format("{}", fmt::join(names, ", "))),
                      {{{"topics", names}}});
}

// Waits until all of `names` are writable, and reports why they are not yet.
Status AwaitPromotion(Session& session, const Names& names) {
  constexpr absl::Duration kPoll = absl::Milliseconds(250), kNotePause = absl::Seconds(5);
  const env::Clock& clock = session.env().clock;
  const env::MonotonicTime started = clock.Now();
  for (env::MonotonicTime noted = started;; session.Sleep(kPoll)) {
    DOHLE_ASSIGN_OR_RETURN(const LinkStatus status, CallLink(session));
    std::string waiting;
    for (const std::string& name : names) {
      const auto topic = std::ranges::lower_bound(status.topics, name, {}, &TopicStatus::name);
      if (topic == status.topics.end() || topic->name != name || topic->phase == Phase::kCopying ||
          topic->phase == Phase::kNotCopied)
        return FailedPreconditionError("The promotion of {} was cancelled, or the topic was deleted.", name);
      if (!IsMirror(*topic)) continue;
      Names sentences = topic->blockers;
      if (topic->phase == Phase::kPromoting)
        sentences.insert(sentences.end(), topic->warnings.begin(), topic->warnings.end());
      waiting += fmt::format("{} is {}. {}\n", name, link::Name(topic->phase), fmt::join(sentences, " "));
    }
    if (waiting.empty()) return LinkTopicsDone(session, names, "Producers can now write to {}.");
    if (session.options().await_broker && clock.Now() - started > session.options().timeout)
      return MakeStatus(StatusCode::kDeadlineExceeded,
                        "{}The wait has timed out, but the promotion continues.", waiting);
    if (clock.Now() - noted < kNotePause) continue;
    noted = clock.Now();
    session.Note(waiting);
  }
}

// With --all, the user must learn that some topics stay behind.
void NoteUncopiedTopics(const Invocation& invocation, Session& session, const LinkStatus& status) {
  if (!invocation.Has("--all")) return;
  if (!status.source_listed) session.Note("The source does not respond, and may have further topics.");
  for (const TopicStatus& topic : status.topics) {
    if (topic.phase == Phase::kNotCopied)
      session.Note(fmt::format("The topic {} is left out, because it has not been copied.", topic.name));
  }
}

Status RunLinkPromote(const Invocation& invocation, Session& session) {
  const bool cancel = invocation.Has("--cancel");
  if (cancel && invocation.Has("--wait")) return InvalidArgumentError("Pass either --cancel or --wait.");
  DOHLE_ASSIGN_OR_RETURN(const auto mark, ClusterMark(session));
  if (mark && mark->MayHave(kafka::ManagerMark::kPromotes))
    return RefuseManagedChange(*mark, "change the promotions outside of spec.link.promote");
  const auto pending = [](const TopicStatus& topic) {
    return topic.phase == Phase::kPromoting || topic.phase == Phase::kFinishing;
  };
  DOHLE_ASSIGN_OR_RETURN(const LinkStatus status, CallLink(session));
  DOHLE_ASSIGN_OR_RETURN(const Names names,
                         ChosenLinkTopics(invocation, status, cancel ? +pending : IsMirror));
  if (!cancel) NoteUncopiedTopics(invocation, session, status);
  if (!names.empty()) {
    DOHLE_RETURN_IF_ERROR(CallLink(session,
                                   {cancel ? Operation::kCancelPromotion : Operation::kPromote, names},
                                   cancel ? "cancel the promotion" : "request the promotion")
                              .status());
  }
  if (cancel) return LinkTopicsDone(session, names, "The promotion of {} is no longer pending.");
  if (invocation.Has("--wait")) return AwaitPromotion(session, names);
  return LinkTopicsDone(session, names, "Requested the promotion of {}. Pass --wait to wait for it.");
}

Status RunLinkFailover(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const LinkStatus status, CallLink(session));
  DOHLE_ASSIGN_OR_RETURN(const Names names, ChosenLinkTopics(invocation, status, IsMirror));
  NoteUncopiedTopics(invocation, session, status);
  Table effect{{"topic", "complete_until", "last_known_lag_records", "transactions_to_abort"}};
  for (const std::string& name : names) {
    const auto topic = std::ranges::lower_bound(status.topics, name, {}, &TopicStatus::name);
    if (topic == status.topics.end() || topic->name != name || topic->phase == Phase::kNotCopied)
      return MakeStatus(StatusCode::kNotFound,
                        "The topic {} is not a mirror. `{} link status` shows the mirrors.", name,
                        session.options().program);
    if (!IsMirror(*topic)) continue;
    effect.rows.push_back({name, OrUnknown(Cell::Time(topic->complete_ms)),
                           OrUnknown(Cell::IfKnown(topic->last_known_lag_records)),
                           topic->open_transactions});
  }
  if (effect.rows.empty()) return AwaitPromotion(session, names);
  session.Note(
      "Records that have not arrived will never be copied, and a transaction may be torn between "
      "partitions.");
  if (status.source_listed)
    session.Note(
        "The source still responds. `link promote` would lose nothing once its producers have stopped.");
  DOHLE_RETURN_IF_ERROR(
      session.Confirm(effect, "Stop copying these topics permanently, and make them writable?"));
  DOHLE_RETURN_IF_ERROR(CallLink(session, {Operation::kFailOver, names}, "fail over").status());
  return AwaitPromotion(session, names);
}

Status RunLinkRecopy(const Invocation& invocation, Session& session) {
  const auto deleted = [](const TopicStatus& topic) {
    return topic.phase == Phase::kPromoted && !topic.promotion;
  };
  DOHLE_ASSIGN_OR_RETURN(const LinkStatus status, CallLink(session));
  DOHLE_ASSIGN_OR_RETURN(const Names names, ChosenLinkTopics(invocation, status, deleted));
  if (!names.empty())
    DOHLE_RETURN_IF_ERROR(CallLink(session, {Operation::kRecopy, names}, "copy the topics again").status());
  return LinkTopicsDone(session, names,
                        "The link may copy {} again, but it never replaces an existing topic.");
}

}  // namespace

Subject LinkCommands() {
  return {
      "link",
      "Prepares, observes and ends the copy of topics and offsets from another cluster.",
      {{"check",
        "",
        "Names everything that a link would not bring from the source.",
        [](const Invocation& invocation, Session& session) {
          return RunWithSource(invocation, session, CheckLink);
        },
        {kLinkSourceFlag,
         kLinkConfigFlag,
         {"--topics", "PATTERN", "Selects topics. The default is the link's setting, or all."},
         {"--exclude-topics", "PATTERN", "Leaves out topics. The default is the link's setting."},
         {"--groups", "PATTERN", "Selects groups. The default is the link's setting, or all."}},
        "The patterns are regular expressions for whole names, and can be repeated. The common flags select "
        "the destination, which need not exist yet. The exit code is 1 if records or offsets would not "
        "arrive.\n\n"
        "  dohle link check --source old:9093 --source-config link.properties --topics 'orders.*'"},
       {"status",
        "",
        "Shows the lag, the groups, the problems and the obstacles to a promotion.",
        RunLinkStatus,
        {},
        "The exit code is 1 if the link has a problem."},
       {"verify",
        "[TOPIC...]",
        "Compares the records, settings and group offsets of both clusters.",
        [](const Invocation& invocation, Session& session) {
          return RunWithSource(invocation, session, VerifyLink);
        },
        {kLinkSourceFlag, kLinkConfigFlag},
        "It reads all copied topics from both sides as a consumer, also after their promotion, and waits up "
        "to --timeout for missing records. If they differ, the exit code is 1.\n\n"
        "  dohle link verify --source old:9093 --source-config link.properties"},
       {"promote",
        "[TOPIC...]",
        "Makes mirrors writable as soon as everything has arrived.",
        RunLinkPromote,
        {{"--all", "", "Selects all mirrors."},
         {"--wait", "", "Waits until the topics are writable. Only --timeout limits the wait."},
         {"--cancel", "", "Withdraws a promotion that has not completed."}},
        "Stop the producers on the source first. With the operator, use spec.link.promote instead."},
       {"failover",
        "[TOPIC...]",
        "Makes mirrors writable without the source, and gives up the missing records.",
        RunLinkFailover,
        {{"--all", "", "Selects all mirrors."}},
        "It first shows what may be lost. It needs no operator, and cannot be undone."},
       {"recopy",
        "[TOPIC...]",
        "Lets the link copy a promoted topic again as soon as you have deleted it.",
        RunLinkRecopy,
        {{"--all", "", "Selects the promoted topics that were deleted."}}}}};
}

}  // namespace dohle::cli
