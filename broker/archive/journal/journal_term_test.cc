// Runs the transcripts in testdata/*.txt against the JournalTerm of epoch 5. The brokers 1 and 2 are registered, and
// broker 2 is fenced. The output of each command ends with the state.
//
//   load last=7                  Checks a journal that ends with this sequence.
//   takeover sequence=8          The first commit is durable. `anchored` and `end` are the later events.
//   attempt error=outage         Ends an attempt of the commit loop. The errors are outage, foreign and wrong. Further
//                                words are maintenance, seconds=9 for its duration, and deposed for a failing proof.
//   request epoch=4 sequence=7   Broker 1 polls with this commit. Further words are fresh and missing.
//   propose                      Queues a change. With truncation or round, it queues that instead.
//   begin, commit, abandon       Begin a commit, and end it with or without a decision.

#include "broker/archive/journal/journal_term.h"

#include "tests/support/transcript.h"

namespace dohle::archive {
namespace {

class JournalTermHarness {
 public:
  JournalTermHarness() {
    for (const int id : {1, 2}) image_.cluster.brokers.Set(NodeId(id), {.id = NodeId(id), .fenced = id == 2});
    image_.configs.by_resource.Set(
        metadata::ConfigsImage::Key(metadata::ConfigResourceType::kBroker, ""),
        metadata::ConfigMap{{std::string(kArchiveIdProperty), ToString(kArchive)}});
  }

  std::string Run(const std::string& line) {
    constexpr std::string_view kStates[] = {"taking-over", "anchoring", "serving", "halted", "ended"};
    std::string text = Perform(TranscriptCommand(line));
    const ArchiveHealth health = term_.Health(OkStatus(), OkStatus());
    text += fmt::format("{} health={}", kStates[static_cast<size_t>(term_.state())], Name(health.problem));
    const auto add = [&text](bool holds, std::string_view word) { text += holds ? word : ""; };
    add(health.only_maintenance, " only-maintenance");
    add(term_.Serves(), " serves");
    add(term_.MayDelete(image_, nullptr), " deletes");
    add(term_.takeover_sequence() >= 0 && term_.NeedsProbe({}), " probes");
    add(!term_.IsSettled(image_), " unsettled");
    add(term_.RoundInDoubt(), " round-in-doubt");
    if (!proposals_.empty())
      text += fmt::format(" done={}/{}", std::ranges::count(proposals_, true, &Proposal::done),
                          proposals_.size());
    return text + "\n";
  }

 private:
  static constexpr Uuid kArchive{3, 4};

  std::string Perform(const TranscriptCommand& command) {
    const std::string& verb = command.verb();
    const CommitHeader header{.archive_id = kArchive,
                              .sequence = command.Number("sequence", command.Number("last")),
                              .controller_epoch = LeaderEpoch(command.Number("epoch", 5))};
    if (verb == "attempt") return Attempt(command);
    if (verb == "load") return term_.CheckNoLostCommits(header).ok() ? "accepted: " : "refused: ";
    if (verb == "request") {
      const CatalogRequest request{NodeId(1), header, command.Has("fresh"), command.Has("missing")};
      term_.OnRequest(request, image_);
      return term_.NeedsProof(request) ? "proof: " : "";
    }
    if (verb == "takeover") {
      term_.OnTakeover(header, {});
    } else if (verb == "anchored") {
      term_.OnAnchored();
    } else if (verb == "end") {
      term_.End();
    } else if (verb == "propose") {
      const auto proposal = proposals_.emplace_back(std::make_shared<Proposal>());
      if (command.Has("round")) proposal->round.emplace();
      if (command.Has("truncation")) proposal->changes.push_back({.truncate_to = Offset(0)});
      term_.Enqueue(proposal);
    } else if (verb == "begin") {
      for (const auto& proposal : term_.BeginCommit()) proposal->results.resize(proposal->changes.size());
    } else {
      EXPECT_TRUE(verb == "commit" || verb == "abandon") << verb;
      term_.EndCommit(verb == "commit");
    }
    return "";
  }

  std::string Attempt(const TranscriptCommand& command) {
    using Loop = JournalTerm::Attempt::Loop;
    const std::string error = command.Text("error");
    JournalTerm::Attempt attempt{command.Has("maintenance") ? Loop::kMaintenance : Loop::kCommits,
                                 error.empty() ? OkStatus() : UnavailableError("outage"),
                                 absl::Seconds(command.Number("seconds"))};
    if (error == "foreign") attempt.status = WithCause(attempt.status, ErrorCause::kForeignOwner);
    if (error == "wrong") attempt.status = WrongArchiveError("id");
    const bool proves = term_.NeedsProof(attempt);
    const absl::Duration backoff = term_.OnAttempt(attempt, proves && !command.Has("deposed"));
    return fmt::format("{}backoff {}: ", proves ? "proof, " : "", absl::FormatDuration(backoff));
  }

  JournalTerm term_{"s3://bucket", LeaderEpoch(5)};
  metadata::MetadataImage image_;
  Proposals proposals_;
};

TEST(JournalTermTest, MatchesTheTranscripts) {
  for (const auto& path : TranscriptFiles("broker/archive/journal/testdata")) {
    SCOPED_TRACE(path.string());
    CheckTranscript(path, [](const std::string&) { return std::make_unique<JournalTermHarness>(); });
  }
}

}  // namespace
}  // namespace dohle::archive
