// Lets the only replica of a partition prove after a crash that the bucket has no record that its log lacks.
//
// The bucket can have more than such a log only if the log has lost records that this broker had uploaded. Before the
// broker offers records to the catalog, it therefore syncs their end offset to a file. A log that still reaches that
// offset needs no refill. The proof holds after a power failure too, and a missing or damaged file proves nothing.
//
// Partitions with several replicas are not recorded, because another leader may have uploaded more. The class is not
// thread-safe and must be used on one executor.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/archive/catalog/catalog.h"
#include "broker/metadata/image.h"
#include "broker/replica/tiered/tiered_log.h"
#include "lib/env/env.h"
#include "lib/env/stop_signal.h"

namespace dohle::archive {

// The name of the file in the directory of metadata.log.dir.
inline constexpr std::string_view kUploadBoundsFile = "dohle-upload-bounds";

// The log start offset and the end offset that a leader's log has had at least.
struct UploadBound {
  PartitionId partition;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  Offset start{0};
  Offset end{0};
};

UploadBound BoundOf(const LogChange& change);
UploadBound BoundOf(const BackupChange& change);

class UploadBounds {
 public:
  // Reads the file in `directory` with a blocking call. `env` must outlive this object.
  UploadBounds(env::Env& env, const std::string& directory);

  // Notes what this broker is about to offer to the catalog. Store() must succeed before it does so.
  void Raise(const UploadBound& upload);
  // Notes the log of a leader that serves clients. It includes everything that earlier leaders have uploaded, so the
  // bound of an epoch counts only after this call.
  void Begin(const UploadBound& log);
  bool HasBegun(const PartitionId& partition, LeaderEpoch leader_epoch) const;

  // Forgets the partitions that do not have exactly one replica in `image`.
  void Prune(const metadata::MetadataImage& image);
  // Makes the bounds durable. It removes the file if it cannot write it, and fails only if that is impossible too.
  // Calls may overlap.
  env::Task<Status> Store();

  // Returns true if `log`, which has just been elected, has every record that the bucket can have.
  bool Covers(const PartitionId& partition, const replica::ObservedLog& log) const;

 private:
  struct Entry {
    UploadBound bound;
    bool begun = false;
  };

  Entry& Merge(const UploadBound& bound);
  std::string Encode() const;

  env::Env& env_;
  const std::string path_;
  std::map<PartitionId, Entry> entries_;
  std::string stored_;  // The content of the file, which is empty if there is no file.
  std::shared_ptr<env::StopSignal> write_ended_;  // It is null unless the file is being written.
};

}  // namespace dohle::archive
