#include "broker/storage/segment/batch_checks.h"

#include <algorithm>
#include <string>

#include "broker/storage/segment/batch_scanner.h"
#include "lib/base/check.h"

namespace dohle::storage {
namespace {

constexpr size_t kSearchWindowBytes = 64 << 10;

Damage Unreadable(Offset first_offset) { return {Damage::Kind::kUnreadable, first_offset, first_offset + 1}; }

bool ContradictsEpochs(const BatchHeader& header, const LeaderEpochCache& epochs) {
  const LeaderEpoch epoch = epochs.EpochFor(header.last_offset());
  if (epoch != kNoLeaderEpoch) return epoch != header.leader_epoch;
  // If the epochs were rebuilt while the first batch had a damaged epoch, they begin after that batch.
  return !epochs.entries().empty() && header.leader_epoch > epochs.entries().front().epoch;
}

}  // namespace

std::optional<Damage> CheckBatch(std::string_view batch, Offset expected, std::optional<Offset> successor,
                                 const BatchRules& rules) {
  const BatchHeader header = DecodeBatchHeader(batch.data());
  DOHLE_CHECK(header.plausible() && static_cast<size_t>(header.size()) == batch.size());
  const bool in_range = header.base_offset >= expected && header.base_offset < rules.end_offset &&
                        header.last_offset() < rules.end_offset;
  if (!in_range) return Unreadable(expected);
  if (!BatchCrcMatches(batch)) {
    const Offset limit = successor.value_or(rules.end_offset);
    const bool extent_is_known =
        rules.gaps_allowed ? header.next_offset() <= limit : header.next_offset() == limit;
    return Damage{Damage::Kind::kUnreadable, expected, extent_is_known ? header.next_offset() : expected + 1};
  }
  if (header.base_offset > expected) {
    // A base offset that is too high looks like a gap, but the next batch then overlaps this one.
    if (successor && *successor < header.next_offset()) return Unreadable(expected);
    if (!rules.gaps_allowed && header.base_offset > rules.local_start_offset)
      return Damage{Damage::Kind::kMissing, expected, header.base_offset};
  }
  if (ContradictsEpochs(header, rules.epochs))
    return Damage{Damage::Kind::kWrongEpoch, header.base_offset, header.next_offset()};
  return std::nullopt;
}

StatusOr<std::optional<BatchHeader>> ReadBatchHeader(const env::File& file, uint64_t position,
                                                     uint64_t limit) {
  BatchScanner scanner(file, position, limit);
  const StatusOr<bool> found = scanner.Next();
  if (!found.ok() && !IndicatesDamage(found.status())) return found.status();
  if (!found.ok() || !*found) return std::nullopt;
  return scanner.header();
}

StatusOr<std::optional<uint64_t>> FindIntactBatch(const env::File& file, uint64_t position, uint64_t limit,
                                                  Offset min_offset, Offset max_offset) {
  std::string window(kSearchWindowBytes + kBatchHeaderBytes, '\0');
  for (; position + kBatchHeaderBytes <= limit; position += kSearchWindowBytes) {
    const auto wanted = static_cast<size_t>(std::min<uint64_t>(window.size(), limit - position));
    DOHLE_ASSIGN_OR_RETURN(const size_t read, file.ReadAt(position, window.data(), wanted));
    for (size_t at = 0; at < kSearchWindowBytes && at + kBatchHeaderBytes <= read; ++at) {
      const Offset base_offset(kafka::LoadBigEndian<int64_t>(window.data() + at));
      if (base_offset < min_offset || base_offset > max_offset) continue;
      if (!DecodeBatchHeader(window.data() + at).plausible()) continue;
      WholeBatchReader reader(file, position + at, limit, kBatchHeaderBytes);
      DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader.Next());
      if (!batch.empty() && BatchCrcMatches(batch)) return position + at;
    }
  }
  return std::nullopt;
}

CheckedBatchReader::CheckedBatchReader(const env::File& file, uint64_t position, uint64_t limit,
                                       Offset expected, const BatchRules& rules, size_t read_bytes)
    : file_(file),
      limit_(limit),
      rules_(rules),
      reader_(file, position, limit, read_bytes),
      position_(position),
      next_offset_(expected) {
  reader_.ConfirmLargeLengths();
}

StatusOr<std::string_view> CheckedBatchReader::Next() {
  if (damage_ || position_ >= limit_) return std::string_view();
  DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader_.Next());
  if (batch.empty()) {
    damage_ = Unreadable(next_offset_);
    return batch;
  }
  const BatchHeader header = DecodeBatchHeader(batch.data());
  // The following header costs a read, so it is consulted only for irregular batches.
  if (header.base_offset != next_offset_ || CheckBatch(batch, next_offset_, std::nullopt, rules_)) {
    DOHLE_ASSIGN_OR_RETURN(const auto following, ReadBatchHeader(file_, reader_.position(), limit_));
    const auto successor = following ? std::optional<Offset>(following->base_offset) : std::nullopt;
    damage_ = CheckBatch(batch, next_offset_, successor, rules_);
    if (damage_) return std::string_view();
  }
  DOHLE_CHECK(header.base_offset >= next_offset_ && header.next_offset() <= rules_.end_offset);
  position_ = reader_.position();
  next_offset_ = header.next_offset();
  return batch;
}

}  // namespace dohle::storage
