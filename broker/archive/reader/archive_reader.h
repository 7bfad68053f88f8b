// Reads archived records for consumers, for searches by timestamp, and for recalls, which copy remote records
// back into the local log. A broker has one reader.
//
// The reader returns only batches that match their checksums, that the catalog names, and that agree with the
// leader epochs of the replica. Otherwise, it refreshes the catalog, retries once, and then reports an error.
// It sends no request to the store unless a caller reads, and it never uses the disk.
//
// All methods may be called on any executor, but tasks must not be awaited inside a lane.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/archive/catalog/catalog_client.h"
#include "broker/archive/chunk/chunk_footer.h"
#include "broker/archive/reader/reader_options.h"
#include "broker/storage/remote_log.h"
#include "lib/env/env.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

// Consecutive whole batches of one chunk.
struct DownloadedBatches {
  // The bytes of the batches. The first batch can begin below the requested offset. The string is empty if
  // compaction has removed all records in the range.
  std::string records;
  Offset end_offset{0};  // The offset at which the next call continues. It is above the requested one.
};

class ArchiveReader {
 public:
  // The references must stay valid until Stop() has finished. The reader needs no call to start it.
  ArchiveReader(env::Env& env, object_store::ObjectStore& store, CatalogClient& catalog,
                const ReaderOptions& options);

  // Returns the remote log of `partition`. It is cheap, may outlive the reader, and fails after Stop().
  std::shared_ptr<storage::RemoteLog> Open(const PartitionId& partition);

  // Downloads the first few MiB of [from, to), which must not be empty. `epochs` are the leader epochs of the
  // replica. Consecutive calls benefit from read-ahead. Every error is kUnavailable.
  env::Task<StatusOr<DownloadedBatches>> Download(PartitionId partition, Offset from, Offset to,
                                                  std::vector<storage::EpochStart> epochs);
  // Downloads the footer of `chunk` together with its producer snapshot. Every error is kUnavailable.
  env::Task<StatusOr<ChunkFooter>> DownloadFooter(PartitionId partition, Chunk chunk);

  ReaderStats stats() const;

  // Makes all reads fail, and waits for the calls to the store and the catalog, which the owner should stop first.
  env::Task<void> Stop();

 private:
  class Core;
  class PartitionLog;

  const std::shared_ptr<Core> core_;
};

}  // namespace dohle::archive
