// Decodes arbitrary bytes as messages and as objects of the journal. Any state that results must survive a
// checkpoint.
#include "broker/archive/catalog/log_change.h"
#include "broker/archive/journal/catalog_messages.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/endian.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle::archive;
  const std::string input(reinterpret_cast<const char*>(data), size);
  (void)ParseChunkKey(input);
  (void)DecodeCatalogRequest(input);
  (void)DecodeCatalogResponse(input);
  char checksum[4];
  std::string header = EncodeCommit({.header = {.sequence = 0}});
  header.resize(header.size() - sizeof(checksum));
  for (std::string object : {input, header + input}) {
    dohle::kafka::StoreBigEndian(checksum, dohle::Crc32c(object));
    const auto state = Replay(JournalState(), object.append(checksum, sizeof(checksum)));
    if (!state.ok()) continue;
    const auto restored = Replay(JournalState(), *EncodeCheckpoint(*state));
    DOHLE_CHECK(restored.ok());
    for (const auto& [id, partitions] : state->catalog.topics) {
      for (const auto& [index, log] : partitions) DOHLE_CHECK(*restored->catalog.Find({id, index}) == *log);
    }
  }
  return 0;
}
