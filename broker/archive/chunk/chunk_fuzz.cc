// Checks that an arbitrary object or segment causes no crash, and that readers accept whatever the writer accepts.
#include "broker/archive/chunk/chunk_footer.h"
#include "broker/archive/chunk/chunk_writer.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/env/memory_file.h"

namespace dohle::archive {
namespace {

bool AllBlocksAreIntact(std::string_view records, const ChunkFooter& footer, bool verify_crc) {
  for (size_t i = 0; i < footer.blocks.size(); ++i) {
    const ChunkBlock previous = footer.Before(i);
    const std::string_view block =
        records.substr(0, footer.blocks[i].end_position).substr(previous.end_position);
    if (!BlockIsIntact(block, previous, footer.blocks[i], verify_crc)) return false;
  }
  return true;
}

void FuzzChunk(std::string_view input) {
  // The input is a mask for a valid object, because a fuzzer would hardly find matching checksums and sizes.
  PreparedChunk valid = PrepareEmptyChunk({}, Offset(5), Offset(20),
                                          {{LeaderEpoch(1), Offset(0)}, {LeaderEpoch(2), Offset(9)}});
  std::string& object = valid.content.bytes;
  object.resize(std::max(object.size(), input.size()));
  for (size_t i = 0; i < input.size(); ++i) object[i] ^= input[i];
  const std::string records = object.substr(0, valid.chunk.record_bytes);
  const std::string encoded = object.substr(records.size());
  valid.chunk.footer_bytes = static_cast<uint32_t>(encoded.size());
  valid.chunk.footer_crc = Crc32c(encoded);
  if (const auto footer = DecodeFooter(encoded, {}, valid.chunk); footer.ok()) {
    DOHLE_CHECK(EncodeFooter(*footer).size() == encoded.size());
    AllBlocksAreIntact(records, *footer, /*verify_crc=*/false);
  }
  const storage::SegmentExport segment{
      Offset(6), Offset(100), {std::make_shared<env::MemoryFile>(records), 0, records.size()}, true};
  if (const auto prepared = PrepareChunk({}, segment, /*block_bytes=*/100); prepared.ok()) {
    const auto footer = DecodeFooter(prepared->content.bytes, {}, prepared->chunk);
    DOHLE_CHECK(footer.ok() && AllBlocksAreIntact(records, *footer, /*verify_crc=*/true));
  }
}

}  // namespace
}  // namespace dohle::archive

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  dohle::archive::FuzzChunk({reinterpret_cast<const char*>(data), size});
  return 0;
}
