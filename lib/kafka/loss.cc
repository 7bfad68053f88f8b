#include "lib/kafka/loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <tuple>

#include "absl/time/time.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/dohle_losses.h"
#include "lib/kafka/setting_text.h"

namespace dohle::kafka {
namespace {

constexpr size_t kMaxLossTopicBytes = 255;
constexpr size_t kMaxLossPathBytes = 1024;

struct LossCauseText {
  std::string_view name;
  std::string_view explanation;
};
// The entries are in the order of the causes. The names are stored.
constexpr LossCauseText kLossCauses[] = {
    {"unknown", "of a cause that this version does not know"},
    {"incomplete-leader", "the replicas that had them were damaged or absent when a leader was elected"},
    {"unconfirmed", "replicas were lost or had a power failure, and none can prove that it is complete"},
    {"no-intact-copy", "they are corrupt or missing on every replica"},
    {"set-aside", "the partition may lack records that one of its replicas had"},
    {"stray-log", "the cluster does not use the log that has them"},
    {"archive-truncated", "the elected leader lacks these archived records"},
    {"backup-truncated", "the leader has continued without these records of the backup"},
    {"partial-restore", "a restore left out damaged objects"},
    {"lost-marker", "a transaction among them was aborted after all replicas had lost its marker"},
    {"not-listed", ""},
};
static_assert(std::size(kLossCauses) == static_cast<size_t>(LossCause::kNotListed) + 1);

// Returns at most the last `max_bytes` of `text`. The end of a path is the part that identifies it.
std::string_view LastBytes(std::string_view text, size_t max_bytes) {
  return text.substr(text.size() - std::min(text.size(), max_bytes));
}

// The result points into `loss`.
DohleLosses::Entry ToLossEntry(const Loss& loss) {
  return {.topic = LastBytes(loss.topic, kMaxLossTopicBytes),
          .topic_id = loss.topic_id,
          .partition = loss.partition,
          .cause = LossCauseName(loss.cause),
          .first_offset = loss.first_offset,
          .end_offset = loss.end_offset,
          .leader_epoch = loss.leader_epoch,
          .broker = loss.broker,
          .set_aside = LastBytes(loss.set_aside, kMaxLossPathBytes),
          .time_ms = loss.time_ms,
          .count = loss.count,
          .acknowledged_ms = loss.acknowledged_ms};
}

Loss FromLossEntry(const DohleLosses::Entry& entry) {
  const auto cause = std::ranges::find(kLossCauses, entry.cause.view(), &LossCauseText::name);
  return {.topic = std::string(LastBytes(entry.topic, kMaxLossTopicBytes)),
          .topic_id = entry.topic_id,
          .partition = entry.partition,
          .cause = cause == std::end(kLossCauses) ? LossCause::kUnknown
                                                  : static_cast<LossCause>(cause - kLossCauses),
          .first_offset = entry.first_offset,
          .end_offset = entry.end_offset,
          .leader_epoch = entry.leader_epoch,
          .broker = entry.broker,
          .set_aside = std::string(LastBytes(entry.set_aside, kMaxLossPathBytes)),
          .time_ms = entry.time_ms,
          .count = std::clamp<int64_t>(entry.count, 1, INT32_MAX),
          .acknowledged_ms = entry.acknowledged_ms};
}

std::string LossTimeText(int64_t unix_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(unix_ms), absl::UTCTimeZone());
}

// This is FNV-1a, because all nodes and versions must agree.
std::string HashOfLossIdentity(std::string_view identity) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char c : identity) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return fmt::format("{:012x}", (hash ^ (hash >> 48)) & 0xffffffffffff);
}

// `entries` belong to one partition, and are in the order of MergedLoss::entries.
MergedLoss MergeEntries(std::vector<Loss> entries) {
  const Loss& first = entries.front();
  MergedLoss merged{.id = first.id, .first_offset = first.first_offset, .end_offset = first.end_offset};
  std::string ids;
  for (const Loss& entry : entries) {
    ids += entry.id;
    merged.is_certain = merged.is_certain || entry.is_certain();
    // Such an entry only names a directory, and the partition may still have most of its records.
    if (entry.cause == LossCause::kSetAside) continue;
    merged.first_offset = std::min(merged.first_offset, entry.first_offset);
    const bool is_open = merged.end_offset < 0 || entry.end_offset < 0;
    merged.end_offset = is_open ? -1 : std::max(merged.end_offset, entry.end_offset);
  }
  if (entries.size() > 1) merged.id = HashOfLossIdentity(ids);
  merged.entries = std::move(entries);
  return merged;
}

}  // namespace

std::vector<MergedLoss> MergeLosses(std::vector<Loss> losses) {
  std::ranges::sort(losses, {}, [](const Loss& loss) {
    return std::tuple(loss.cause == LossCause::kSetAside, loss.time_ms, loss.first_offset, loss.id);
  });
  std::map<std::tuple<std::string, TopicId, int32_t, bool>, std::vector<Loss>> by_partition;
  for (Loss& loss : losses) {
    auto& entries = by_partition[{loss.topic, loss.topic_id, loss.partition, loss.acknowledged()}];
    entries.push_back(std::move(loss));
  }
  std::vector<MergedLoss> merged;
  for (auto& [partition, entries] : by_partition) merged.push_back(MergeEntries(std::move(entries)));
  std::ranges::stable_sort(merged, {}, [](const MergedLoss& loss) {
    const LossCause cause = loss.entries.front().cause;
    return std::pair(!loss.is_certain, cause == LossCause::kUnconfirmed || cause == LossCause::kNotListed);
  });
  return merged;
}

std::string LossIdOf(const Loss& loss) {
  // Brokers use the same names for their directories, whereas the key of an object is unique.
  return HashOfLossIdentity(fmt::format(
      "{} {} {} {} {} {} {} {} {} {}", loss.topic, ToString(loss.topic_id), loss.partition,
      LossCauseName(loss.cause), loss.end_offset, loss.leader_epoch, loss.count,
      loss.has_directory() ? loss.broker : -1, loss.cause == LossCause::kNotListed ? loss.time_ms : 0,
      LastBytes(loss.set_aside, kMaxLossPathBytes)));
}

std::string EncodeLosses(std::span<const Loss> losses) {
  DohleLosses message;
  for (const Loss& loss : losses) message.losses.push_back(ToLossEntry(loss));
  return EncodeVersionPrefixed(message, 0);
}

std::vector<Loss> DecodeLosses(std::string_view bytes, size_t max_losses) {
  DohleLosses message;
  std::vector<Loss> losses;
  if (!DecodeVersionPrefixed(bytes, &message).ok()) return losses;
  for (const DohleLosses::Entry& entry : message.losses) {
    if (losses.size() < max_losses) losses.push_back(FromLossEntry(entry));
  }
  return losses;
}

std::string FormatLoss(const Loss& loss) {
  return ToString(loss.topic_id) + " " + ToSettingText(EncodeLosses({&loss, 1}));
}

Loss ParseLoss(std::string_view text, std::string_view id) {
  std::vector<Loss> losses = DecodeLosses(FromSettingText(text.substr(text.find(' ') + 1)), 1);
  Loss loss = losses.empty() ? Loss() : std::move(losses.front());
  loss.id = id;
  return loss;
}

std::string_view LossCauseName(LossCause cause) { return kLossCauses[static_cast<size_t>(cause)].name; }

std::string LostOffsetsText(const Loss& loss) {
  if (loss.first_offset < 0)
    return loss.end_offset < 0 ? "unknown" : fmt::format("up to {}", loss.end_offset - 1);
  if (loss.end_offset < 0) return fmt::format("from {} on", loss.first_offset);
  return fmt::format("{} to {}", loss.first_offset, loss.end_offset - 1);
}

std::string DescribeLoss(const Loss& loss) {
  if (loss.cause == LossCause::kNotListed) {
    return fmt::format("{} further losses did not fit into the list. The log of the controller names them.",
                       loss.count);
  }
  const bool unknown = loss.first_offset < 0 && loss.end_offset < 0;
  std::string text = fmt::format(
      "At {}, {} {} {}, because {}.", LossTimeText(loss.time_ms),
      loss.partition < 0 ? "the topic " + loss.topic : fmt::format("{}-{}", loss.topic, loss.partition),
      loss.is_certain() ? "lost" : "may have lost",
      unknown ? "records at unknown offsets" : "the records at the offsets " + LostOffsetsText(loss),
      kLossCauses[static_cast<size_t>(loss.cause)].explanation);
  if (loss.cause == LossCause::kArchiveTruncated) {
    text += fmt::format(" They are set aside in the bucket, from {} on.", loss.set_aside);
  } else if (!loss.set_aside.empty()) {
    text += fmt::format(" Broker {} has set records aside in {}.", loss.broker, loss.set_aside);
  }
  return text;
}

}  // namespace dohle::kafka
