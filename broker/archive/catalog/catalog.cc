#include "broker/archive/catalog/catalog.h"

#include <algorithm>

#include "broker/archive/catalog/log_change.h"
#include "lib/base/check.h"

namespace dohle::archive {

std::string ChunkKey(const PartitionId& partition, const Chunk& chunk) {
  return fmt::format("{}{}/{}/{:020}-{}-{:016x}", kChunkPrefix, ToString(partition.topic_id),
                     partition.index.value(), chunk.base_offset.value(), chunk.sequence, chunk.nonce);
}

const Chunk* ArchivedLog::Find(Offset offset) const {
  if (offset < start_offset || offset >= end_offset()) return nullptr;
  const auto chunk = std::ranges::upper_bound(chunks, offset, {}, &Chunk::end_offset);
  DOHLE_CHECK(chunk != chunks.end() && chunk->end_offset > offset);
  return &*chunk;
}

std::shared_ptr<const ArchivedLog> Catalog::Find(const PartitionId& partition) const {
  const Partitions* partitions = topics.Find(partition.topic_id);
  const auto* log = partitions == nullptr ? nullptr : partitions->Find(partition.index);
  return log == nullptr ? nullptr : *log;
}

std::shared_ptr<const BackupLog> Catalog::FindBackup(const PartitionId& partition) const {
  const BackupPartitions* partitions = backups.Find(partition.topic_id);
  const auto* log = partitions == nullptr ? nullptr : partitions->Find(partition.index);
  return log == nullptr ? nullptr : *log;
}

std::shared_ptr<const ArchivedLog> FindOrEmpty(const Catalog* catalog, const PartitionId& id) {
  auto found = catalog == nullptr ? nullptr : catalog->Find(id);
  return found != nullptr ? found : std::make_shared<const ArchivedLog>();
}

}  // namespace dohle::archive
