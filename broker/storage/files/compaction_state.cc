#include "broker/storage/files/compaction_state.h"

#include <algorithm>

#include "lib/base/crc32c.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::storage {
namespace {

// The encoding starts with the CRC-32C of all later bytes.
constexpr size_t kCompactionStateCrcBytes = 4;
constexpr int16_t kCompactionStateVersion = 1;

}  // namespace

CompactionState StateForRepair(CompactionState own, Offset peers_removed_end, Offset base_offset) {
  own.needs_recompaction |= own.compacted;
  // The segment may regain a record whose tombstone this log has removed, or lose a tombstone that a peer has
  // removed although this log still needs it.
  const Offset removed_end = std::max(own.removed_end, peers_removed_end);
  if (base_offset >= removed_end) return own;
  return {.compacted = true,
          .removed_end = removed_end,
          .generation = own.generation + 1,
          .needs_rebuild = true,
          .needs_recompaction = true};
}

std::string EncodeCompactionState(const CompactionState& state) {
  kafka::Writer writer;
  writer.Uint32(0);  // The CRC is filled in below.
  writer.Int16(kCompactionStateVersion);
  writer.Bool(state.compacted);
  writer.Varlong(state.removed_end.value());
  writer.Varlong(state.generation);
  writer.Bool(state.needs_rebuild);
  writer.Bool(state.needs_recompaction);
  std::string bytes = writer.Finish().bytes;
  kafka::StoreBigEndian<uint32_t>(bytes.data(),
                                  Crc32c(std::string_view(bytes).substr(kCompactionStateCrcBytes)));
  return bytes;
}

StatusOr<CompactionState> ParseCompactionState(std::string_view bytes) {
  kafka::Reader reader(bytes);
  if (bytes.size() <= kCompactionStateCrcBytes ||
      reader.Uint32() != Crc32c(bytes.substr(kCompactionStateCrcBytes)))
    return DataLossError("the CRC of the compaction state does not match");
  if (const int16_t version = reader.Int16(); version > kCompactionStateVersion)
    return MakeStatus(StatusCode::kUnimplemented,
                      "the compaction state has the unknown version {}. Upgrade this broker", version);
  const CompactionState state{reader.Bool(), Offset(reader.Varlong()), reader.Varlong(), reader.Bool(),
                              reader.Bool()};
  if (state.removed_end < Offset(0)) reader.Fail("the offset is negative");
  if (!reader.ok()) return DataLossError("the compaction state is invalid: {}", Message(reader.status()));
  return state;
}

}  // namespace dohle::storage
