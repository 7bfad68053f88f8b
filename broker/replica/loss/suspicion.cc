#include "broker/replica/loss/suspicion.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"

namespace dohle::replica {
namespace {

using kafka::Loss;
using kafka::LossCause;

// Returns the end of the records that `epoch` and the earlier epochs have written.
Offset EndOfEpochs(const KeptHistory& kept, LeaderEpoch epoch) {
  const Offset end = kept.epochs.EndOffsetFor(epoch, kept.end_offset).end_offset;
  return end == kNoOffset ? kept.end_offset : end;
}

// Returns the first offset of `content` that the partition lacks, or its end if it lacks none.
Offset FirstLackingOffset(const storage::SetAsideContent& content, const std::optional<KeptHistory>& kept) {
  if (!kept) return content.first_offset;
  const Offset end = EndOfEpochs(*kept, content.last_epoch);
  // If the partition has never had the last epoch, its records at these offsets are different ones.
  const bool other_history = end >= content.end_offset &&
                             kept->epochs.EpochFor(content.end_offset - 1) != kNoLeaderEpoch &&
                             kept->epochs.EpochFor(content.end_offset - 1) < content.last_epoch;
  return other_history ? content.first_offset : std::min(end, content.end_offset);
}

Loss WithRange(Loss loss, LossCause cause, Offset first, Offset end, LeaderEpoch epoch) {
  DOHLE_CHECK(end == kNoOffset || first < end);
  loss.cause = cause;
  loss.first_offset = first.value();
  loss.end_offset = end.value();
  loss.leader_epoch = epoch.value();
  return loss;
}

}  // namespace

std::optional<Loss> Judge(const Suspicion& suspicion, const LossEvidence& evidence) {
  DOHLE_CHECK(suspicion.kind != Suspicion::Kind::kLost);
  const Loss& loss = suspicion.loss;
  const storage::SetAsideContent& content = evidence.content;
  const LeaderEpoch epoch(loss.leader_epoch);
  const bool has_records = content.first_offset < content.end_offset;
  const auto set_aside = [&](LossCause cause, Offset first) {
    return WithRange(loss, cause, first, content.end_offset, content.last_epoch);
  };
  if (evidence.unreadable) {
    const bool is_stray = suspicion.kind == Suspicion::Kind::kStrayLog;
    if (is_stray && !suspicion.in_doubt) return std::nullopt;
    return WithRange(loss, is_stray ? LossCause::kStrayLog : LossCause::kLogShortened, kNoOffset, kNoOffset,
                     epoch);
  }
  if (content.corrupt) return set_aside(LossCause::kCorruptBatch, content.first_offset);
  if (suspicion.kind == Suspicion::Kind::kStrayLog) {
    if (!suspicion.in_doubt || !has_records) return std::nullopt;
    return set_aside(LossCause::kStrayLog, content.first_offset);
  }
  if (suspicion.kind == Suspicion::Kind::kEmptied) {
    if (!suspicion.in_doubt) return std::nullopt;
    // A reassignment can move the replica away before its verdict, but the new replica only copies the loss.
    const Offset first = evidence.kept ? EndOfEpochs(*evidence.kept, epoch) : kNoOffset;
    return WithRange(loss, LossCause::kDisksLost, first, kNoOffset, epoch);
  }
  const bool given_up =
      evidence.doubtful_epoch != kNoLeaderEpoch && content.last_epoch <= evidence.doubtful_epoch;
  if (content.diverged_high_watermark) {
    // After a clean election, the leader has every committed record, so it lacks only uncommitted ones.
    const bool committed = content.first_offset < *content.diverged_high_watermark;
    if (!has_records || !(committed || given_up || suspicion.outvoted)) return std::nullopt;
    return set_aside(LossCause::kDiverged, content.first_offset);
  }
  if (const Offset committed_end(loss.end_offset); evidence.kept && committed_end > Offset(0)) {
    const Offset kept_end = EndOfEpochs(*evidence.kept, epoch);
    // The high watermark was already old at the crash, so the end is unknown even if the bucket has returned the
    // records below it.
    if (loss.first_offset >= 0) return WithRange(loss, LossCause::kLogShortened, kept_end, kNoOffset, epoch);
    if (kept_end < committed_end) {
      return WithRange(loss, LossCause::kLogShortened, kept_end, std::max(committed_end, content.end_offset),
                       epoch);
    }
  } else if (committed_end > Offset(0) && suspicion.in_doubt && !has_records) {
    return WithRange(loss, LossCause::kLogShortened, kNoOffset, committed_end, epoch);
  }
  if (!has_records || !(given_up || suspicion.in_doubt)) return std::nullopt;
  const Offset first = FirstLackingOffset(content, evidence.kept);
  if (first >= content.end_offset) return std::nullopt;
  return set_aside(LossCause::kLogShortened, first);
}

std::string FormatSuspicion(const Suspicion& suspicion) {
  const std::string line = fmt::format("{}{:d}{:d} {}", static_cast<int>(suspicion.kind), suspicion.in_doubt,
                                       suspicion.outvoted, FormatLoss(suspicion.loss));
  return fmt::format("{:08x} {}\n", Crc32c(line), line);
}

std::vector<Suspicion> ParseSuspicions(std::string_view text) {
  constexpr size_t kChecksumBytes = 8, kFlagBytes = 3;
  std::vector<Suspicion> suspicions;
  for (const std::string_view line : NonEmptyParts(text, '\n')) {
    if (line.size() <= kChecksumBytes + 1 + kFlagBytes) continue;
    const std::string_view rest = line.substr(kChecksumBytes + 1);
    if (ParseNumber<uint32_t>(line.substr(0, kChecksumBytes), 16) != Crc32c(rest)) continue;
    // A kind of a newer version counts as a loss.
    const auto kind = static_cast<Suspicion::Kind>(rest[0] >= '0' && rest[0] <= '3' ? rest[0] - '0' : 3);
    suspicions.push_back(
        {kind, kafka::ParseLoss(rest.substr(kFlagBytes + 1)), rest[1] != '0', rest[2] != '0'});
  }
  return suspicions;
}

}  // namespace dohle::replica
