// Runs the transcripts in testdata/*.txt against the states of one worker. Retention is due every 30 seconds, and the
// jitter halves each backoff. The output of each command ends with the state that it concerns.
//
//   wait ms=100, metadata epoch=2, catalog sequence=3, retry, request, close
//   poll                      Begins a pass if one is due. With `written`, the log has changed.
//   step                      Begins a step, and performs the synchronization that it needs. The words sequence=3,
//                             follower, in-doubt and dormant describe the observation.
//   end                       Ends the step. Further words are changed and error=unavailable.
//   plan upload=5             Plans an upload from this offset. Further words are recall=5 and journal-down.
//   transferred, committed    Report a result. The errors are unavailable, aborted, not-found and wrong-key.

#include "broker/archive/tiering/worker_state.h"

#include "tests/support/transcript.h"

namespace dohle::archive {
namespace {

class WorkerStateHarness {
 public:
  std::string Run(const std::string& line) {
    const TranscriptCommand command(line);
    const std::string& verb = command.verb();
    if (verb == "wait") {
      now_ = now_ + absl::Milliseconds(command.Number("ms"));
      return "";
    }
    if (verb == "plan" || verb == "transferred" || verb == "committed") {
      constexpr std::string_view kStates[] = {"idle", "running", "uploaded", "refused"};
      const std::string result = RunTransfer(command);
      return fmt::format(
          "{}{}{}{}\n", result, kStates[static_cast<size_t>(transfers_.state())],
          transfers_.transfer().chunk ? fmt::format(" object={}", transfers_.transfer().chunk->nonce) : "",
          Describe(transfers_.failures()));
    }
    constexpr std::string_view kStates[] = {"idle", "dormant", "running", "backing-off", "closed"};
    const std::string result = RunPass(command);
    return fmt::format("{}{}{}{}\n", result, kStates[static_cast<size_t>(passes_.state())],
                       passes_.retention_due() ? " retention" : "", Describe(passes_.failures()));
  }

 private:
  static Status ErrorOf(const TranscriptCommand& command) {
    const std::map<std::string, StatusCode> codes{{"", StatusCode::kOk},
                                                  {"unavailable", StatusCode::kUnavailable},
                                                  {"aborted", StatusCode::kAborted},
                                                  {"not-found", StatusCode::kFailedPrecondition},
                                                  {"wrong-key", StatusCode::kUnauthenticated}};
    return Status(codes.at(command.Text("error")), "error");
  }

  std::string Describe(const WorkerFailures& failures) const {
    if (failures.count == 0) return "";
    return fmt::format(" failures={} retry={}{}", failures.count,
                       absl::FormatDuration(std::max(failures.retry_at - now_, absl::ZeroDuration())),
                       failures.lasting.ok() ? "" : " problem");
  }

  std::string RunPass(const TranscriptCommand& command) {
    const std::string& verb = command.verb();
    if (verb == "step") return Step(command);
    if (verb == "metadata") {
      log_.leader_epoch = LeaderEpoch(command.Number("epoch"));
      if (passes_.OnMetadata(log_.leader_epoch, log_.config)) passes_.RetryNow();
    } else if (verb == "catalog") {
      passes_.OnCatalog(command.Number("sequence"));
    } else if (verb == "retry") {
      passes_.RetryNow();
    } else if (verb == "request") {
      passes_.Request();
    } else if (verb == "close") {
      passes_.Close();
    } else if (verb == "poll") {
      changes_ += command.Has("written") ? 1 : 0;
      passes_.BeginPass(now_, changes_, /*requested=*/false);
    } else {
      EXPECT_EQ(verb, "end");
      StatusOr<StepResult> result = command.Has("changed") ? StepResult::kChanged : StepResult::kSettled;
      if (command.Has("error")) result = ErrorOf(command);
      passes_.EndStep(result, now_, 0);
    }
    return "";
  }

  std::string Step(const TranscriptCommand& command) {
    const ArchivedLog archived{.sequence = command.Number("sequence")};
    log_.leader = !command.Has("follower");
    passes_.BeginStep(changes_);
    passes_.OnObserved(archived.sequence, command.Has("dormant"));
    if (command.Has("dormant")) return "";
    switch (passes_.NextSync(log_, archived, command.Has("in-doubt"))) {
      case PassState::Sync::kForgetUploads:
        log_.agreed_end = kNoOffset;
        passes_.OnUploadsForgotten();
        return "forget uploads: ";
      case PassState::Sync::kRefresh:
        passes_.OnRefreshed(log_, archived.sequence);
        return "refresh: ";
      case PassState::Sync::kRecordRange:
        log_.agreed_end = archived.end_offset();
        passes_.OnRangeRecorded(archived.sequence);
        return "record range: ";
      case PassState::Sync::kNone:
        passes_.OnPlanDone(log_, now_);
    }
    return "plan: ";
  }

  std::string RunTransfer(const TranscriptCommand& command) {
    if (command.verb() == "transferred") {
      std::optional<Chunk>& chunk = transfers_.transfer().chunk;
      if (!chunk && !transfers_.recalls()) chunk = Chunk{.nonce = ++objects_};
      transfers_.OnTransferred(ErrorOf(command), now_, 0);
    } else if (command.verb() == "committed") {
      transfers_.OnCommitted(ErrorOf(command), now_, 0);
    } else {
      constexpr std::string_view kActions[] = {"nothing", "wait", "start", "commit chunk", "commit nothing"};
      TieringStep step;
      if (command.Has("upload")) step = {TieringStep::Action::kUpload, Offset(command.Number("upload"))};
      if (command.Has("recall")) step = {TieringStep::Action::kRecall, Offset(command.Number("recall"))};
      const TransferState::Action action = transfers_.OnPlan(step, log_, !command.Has("journal-down"), now_);
      return fmt::format("{}: ", kActions[static_cast<size_t>(action)]);
    }
    return "";
  }

  env::MonotonicTime now_;
  uint64_t changes_ = 0;
  uint64_t objects_ = 0;
  replica::ObservedLog log_{.leader = true};
  PassState passes_{TieringOptions()};
  TransferState transfers_;
};

TEST(WorkerStateTest, MatchesTheTranscripts) {
  for (const auto& path : TranscriptFiles("broker/archive/tiering/testdata")) {
    SCOPED_TRACE(path.string());
    CheckTranscript(path, [](const std::string&) { return std::make_unique<WorkerStateHarness>(); });
  }
}

}  // namespace
}  // namespace dohle::archive
