// Decodes arbitrary bytes as messages and as objects of the journal. Any state that results must survive a
// checkpoint.
#include "broker/archive/catalog/backup_change.h"
#include "broker/archive/catalog/log_change.h"
#include "broker/archive/journal/catalog_messages.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/endian.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle::archive;
  const std::string input(reinterpret_cast<const char*>(data), size);
  (void)ParseChunkKey(input);
  (void)ParsePackKey(input);
  (void)DecodeCatalogRequest(input);
  (void)DecodeCatalogResponse(input);
  char checksum[4];
  std::string header = EncodeCommit({.header = {.sequence = 1}});
  header.resize(header.size() - sizeof(checksum));
  // The records meet a window and a backup. The topic has the archive's id, which a single byte can name.
  const dohle::Offset middle(5), end(9);
  const BackupChange backup{.end_offset = end, .extents = {{.end_offset = middle}, {middle, end}}};
  const JournalState first =
      *Replay({}, EncodeCommit({.header = {.sequence = 0}, .backups = {backup}, .is_base = true}));
  for (std::string object : {input, header + input}) {
    dohle::kafka::StoreBigEndian(checksum, dohle::Crc32c(object));
    const auto state = Replay(first, object.append(checksum, sizeof(checksum)));
    (void)DecodePoint(object);
    DOHLE_CHECK(first.catalog.FindBackup({})->extents == backup.extents);
    if (!state.ok()) continue;
    const auto restored = Replay(JournalState(), *EncodeCheckpoint(*state));
    DOHLE_CHECK(restored.ok());
    DOHLE_CHECK(restored->window.OldestUpload() == state->window.OldestUpload());
    DOHLE_CHECK(PossibleStarts(restored->window, {}) == PossibleStarts(state->window, {}));
    for (const auto& [id, partitions] : state->catalog.backups) {
      for (const auto& [index, log] : partitions)
        DOHLE_CHECK(*restored->catalog.FindBackup({id, index}) == *log);
    }
    for (const auto& [id, partitions] : state->catalog.topics) {
      for (const auto& [index, log] : partitions) DOHLE_CHECK(*restored->catalog.Find({id, index}) == *log);
    }
  }
  return 0;
}
