#include "lib/kafka/loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "absl/time/time.h"
#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"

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
    {"unclean-election", "a leader was elected that may lack them"},
    {"disks-lost", "the replicas that had them came back empty"},
    {"diverged", "the elected leader lacks them"},
    {"log-shortened", "the end of the log was damaged or missing"},
    {"missing-segment", "no replica has their segment"},
    {"corrupt-batch", "no replica has an intact copy"},
    {"stray-log", "the cluster does not use the log that has them"},
    {"archive-truncated", "the elected leader lacks these archived records"},
    {"backup-truncated", "the leader has continued without these records of the backup"},
    {"partial-restore", "a restore left out damaged objects"},
    {"unconfirmed", "replicas were lost or had a power failure, and none can prove that it is complete"},
    {"lost-marker", "a transaction among them was aborted after all replicas had lost its marker"},
    {"not-listed", ""},
};
static_assert(std::size(kLossCauses) == static_cast<size_t>(LossCause::kNotListed) + 1);

// Percent-encodes at most the last `max_bytes` of `text`. The end of a path is the part that identifies it.
std::string EscapeLossWord(std::string_view text, size_t max_bytes) {
  std::string escaped;
  for (const char c : text.substr(text.size() - std::min(text.size(), max_bytes))) {
    const auto byte = static_cast<uint8_t>(c);
    escaped += byte > ' ' && byte <= '~' && c != '%' ? std::string(1, c) : fmt::format("%{:02x}", byte);
  }
  return escaped;
}

std::string UnescapeLossWord(std::string_view text) {
  std::string plain;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool escape = text[i] == '%' && i + 2 < text.size();
    const auto byte = escape ? ParseNumber<uint8_t>(text.substr(i + 1, 2), 16) : std::nullopt;
    plain += byte ? static_cast<char>(*byte) : text[i];
    if (byte) i += 2;
  }
  return plain;
}

void ReadLossWord(std::string_view name, std::string_view value, Loss& loss) {
  const auto read = [&]<typename Number>(std::string_view wanted, Number& field) {
    if (name == wanted) field = ParseNumber<Number>(value).value_or(field);
  };
  if (name == "topic") loss.topic = UnescapeLossWord(value);
  if (name == "topic-id") loss.topic_id = Uuid::Parse(value).value_or(Uuid());
  if (name == "set-aside") loss.set_aside = UnescapeLossWord(value);
  if (name == "cause") {
    const auto found = std::ranges::find(kLossCauses, value, &LossCauseText::name);
    if (found != std::end(kLossCauses)) loss.cause = static_cast<LossCause>(found - std::begin(kLossCauses));
  }
  read("partition", loss.partition);
  read("first", loss.first_offset);
  read("end", loss.end_offset);
  read("epoch", loss.leader_epoch);
  read("broker", loss.broker);
  read("time-ms", loss.time_ms);
  read("count", loss.count);
  read("acknowledged-ms", loss.acknowledged_ms);
  if (name == "point") loss.restore_point.emplace(Loss::RestorePoint{});
  if (!loss.restore_point) return;
  read("point", loss.restore_point->sequence);
  read("point-ms", loss.restore_point->time_ms);
  read("point-end", loss.restore_point->end_offset);
}

std::string LossTimeText(int64_t unix_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(unix_ms), absl::UTCTimeZone());
}

}  // namespace

std::string LossIdOf(const Loss& loss) {
  // A broker can use the name of a directory again, whereas the key of an object is unique.
  const bool in_directory = loss.has_directory();
  const bool has_time = in_directory || loss.cause == LossCause::kNotListed;
  const std::string identity =
      fmt::format("{} {} {} {} {} {} {} {} {} {}", loss.topic, ToString(loss.topic_id), loss.partition,
                  LossCauseName(loss.cause), loss.end_offset, loss.leader_epoch, loss.count,
                  in_directory ? loss.broker : -1, has_time ? loss.time_ms : 0,
                  EscapeLossWord(loss.set_aside, kMaxLossPathBytes));
  uint64_t hash = 0xcbf29ce484222325;  // This is FNV-1a, because all nodes and versions must agree.
  for (const char c : identity) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return fmt::format("{:012x}", (hash ^ (hash >> 48)) & 0xffffffffffff);
}

std::string FormatLoss(const Loss& loss) {
  std::string text =
      fmt::format("topic={} topic-id={} partition={} cause={} first={} end={} epoch={} broker={} time-ms={}",
                  EscapeLossWord(loss.topic, kMaxLossTopicBytes), ToString(loss.topic_id), loss.partition,
                  LossCauseName(loss.cause), loss.first_offset, loss.end_offset, loss.leader_epoch,
                  loss.broker, loss.time_ms);
  if (!loss.set_aside.empty()) text += " set-aside=" + EscapeLossWord(loss.set_aside, kMaxLossPathBytes);
  if (loss.count != 1) text += fmt::format(" count={}", loss.count);
  if (loss.restore_point) text = WithRestorePoint(text, *loss.restore_point);
  return loss.acknowledged() ? WithAcknowledgement(text, loss.acknowledged_ms) : text;
}

Loss ParseLoss(std::string_view text, std::string_view id) {
  Loss loss;
  loss.id = id;
  for (const std::string_view word : NonEmptyParts(text, ' ')) {
    const size_t equals = word.find('=');
    if (equals != std::string_view::npos) ReadLossWord(word.substr(0, equals), word.substr(equals + 1), loss);
  }
  loss.count = std::clamp<int64_t>(loss.count, 1, INT32_MAX);
  return loss;
}

std::string WithAcknowledgement(std::string_view text, int64_t now_ms) {
  return fmt::format("{} acknowledged-ms={}", text, std::max<int64_t>(now_ms, 1));
}

std::string WithRestorePoint(std::string_view text, const Loss::RestorePoint& point) {
  return fmt::format("{} point={} point-ms={} point-end={}", text, point.sequence, point.time_ms,
                     point.end_offset);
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
      loss.end_offset < 0 || loss.cause == LossCause::kLostMarker ? "may have lost" : "lost",
      unknown ? "records at unknown offsets" : "the records at the offsets " + LostOffsetsText(loss),
      kLossCauses[static_cast<size_t>(loss.cause)].explanation);
  if (loss.cause == LossCause::kArchiveTruncated) {
    text += fmt::format(" They are set aside in the bucket, from {} on.", loss.set_aside);
  } else if (!loss.set_aside.empty()) {
    text += fmt::format(" Broker {} has set records aside in {}.", loss.broker, loss.set_aside);
  }
  if (!loss.restore_point) return text;
  if (loss.restore_point->sequence < 0) return text + " No restore point has them.";
  return text + fmt::format(" The restore point {} of {} has the records below offset {}.",
                            loss.restore_point->sequence, LossTimeText(loss.restore_point->time_ms),
                            loss.restore_point->end_offset);
}

}  // namespace dohle::kafka
