#include "broker/replica/loss/findings.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/crc32c.h"
#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"

namespace dohle::replica {
namespace {

constexpr std::string_view kBootIdPrefix = "# boot ";
constexpr std::string_view kLostPowerLine = "# lost power";
constexpr std::string_view kGenerationPrefix = "# quorum generation ";

std::string LineWithChecksum(std::string_view fields) {
  return fmt::format("{:08x} {}", Crc32c(fields), fields);
}

}  // namespace

std::string FormatFindings(const Findings& findings) {
  std::string text;
  if (!findings.boot_id.empty()) text += fmt::format("{}{}\n", kBootIdPrefix, findings.boot_id);
  if (findings.lost_power) text += fmt::format("{}\n", kLostPowerLine);
  if (findings.quorum_generation > 0)
    text += fmt::format("{}{}\n", kGenerationPrefix, findings.quorum_generation);
  for (const auto& [key, log] : findings.incomplete_logs) {
    text += LineWithChecksum(fmt::format("incomplete {} {} {} {} {:d} {:d}", ToString(key.topic_id),
                                         key.partition.value(), log.leader_epoch.value(),
                                         log.high_watermark.value(), log.may_lack_more, log.was_alone)) +
            "\n";
  }
  for (const auto& [key, offset] : findings.in_sync_at) {
    const std::string topic_id = ToString(key.topic_id);
    text +=
        LineWithChecksum(fmt::format("in-sync {} {} {}", topic_id, key.partition.value(), offset.value())) +
        "\n";
  }
  for (const auto& [id, loss] : findings.losses) text += LineWithChecksum("loss " + FormatLoss(loss)) + "\n";
  return text;
}

void AddStoredFindings(std::string_view text, bool crashed, Findings& findings) {
  for (const std::string_view line : NonEmptyParts(text, '\n')) {
    const bool other_boot =
        line.starts_with(kBootIdPrefix) && line.substr(kBootIdPrefix.size()) != findings.boot_id;
    if (line == kLostPowerLine || (crashed && other_boot)) findings.lost_power = true;
    if (line.starts_with(kGenerationPrefix))
      findings.quorum_generation = ParseNumber<int64_t>(line.substr(kGenerationPrefix.size())).value_or(0);
    const std::string_view fields = line.substr(line.find(' ') + 1);
    if (line != LineWithChecksum(fields)) continue;
    const std::vector<std::string_view> words = NonEmptyParts(fields, ' ');
    const auto number = [&](size_t i) { return ParseNumber<int32_t>(words[i]).value_or(-1); };
    const auto offset = [&](size_t i) { return Offset(ParseNumber<int64_t>(words[i]).value_or(0)); };
    const auto key = [&] {
      return TopicIdPartition{Uuid::Parse(words[1]).value_or(TopicId()), PartitionIndex(number(2))};
    };
    if (words.size() == 7 && words[0] == "incomplete") {
      findings.incomplete_logs[key()] = {LeaderEpoch(number(3)), offset(4), number(5) != 0, number(6) != 0};
    } else if (words.size() == 4 && words[0] == "in-sync") {
      findings.in_sync_at[key()] = offset(3);
    } else {
      const kafka::Loss loss = kafka::ParseLoss(fields.substr(fields.find(' ') + 1));
      findings.losses[LossIdOf(loss)] = loss;
    }
  }
}

std::vector<kafka::Loss> LossesOfIncompleteLog(const IncompleteLog& log, Offset kept_end) {
  std::vector<kafka::Loss> losses;
  const auto add = [&](Offset first, Offset end) {
    losses.push_back({.cause = kafka::LossCause::kIncompleteLeader,
                      .first_offset = first.value(),
                      .end_offset = end.value(),
                      .leader_epoch = log.leader_epoch.value()});
  };
  const bool has_moved = kept_end == kNoOffset;
  if (!has_moved && kept_end < log.high_watermark) add(kept_end, log.high_watermark);
  // Records above the checkpoint may be lost too. The broker reports that only for a partition's only
  // replica, because the controller reports it if there are several. It also does so if that replica has been
  // reassigned, because the new replica has merely copied the incomplete log.
  if (log.was_alone && (log.may_lack_more || has_moved))
    add(has_moved ? kNoOffset : std::max(kept_end, log.high_watermark), kNoOffset);
  return losses;
}

}  // namespace dohle::replica
