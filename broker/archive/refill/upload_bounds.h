// Lets the only replica of a partition prove after a crash that the bucket has no record that its log lacks.
//
// The bucket can have more records than the only replica only if that replica has lost records which this
// broker had uploaded. Before the broker asks the controller to commit an upload, it therefore syncs the end
// offset of that upload to a file. If the log still reaches that offset after a restart, it needs nothing
// from the bucket. The proof also holds after a power failure. If the file is missing or damaged, the replica
// has no proof.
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

// Lower bounds for the log start offset and the log end offset that a partition's leader has reached in
// `leader_epoch`.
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

  // Raises the partition's recorded offsets to those of `upload`. Store() must then succeed before the broker
  // asks the controller to commit that upload.
  void Raise(const UploadBound& upload);
  // Records the offsets of a leader's log once that leader serves clients. Such a log includes everything
  // that earlier leaders have uploaded, which Raise() alone does not account for. The bound for a leader
  // epoch is therefore stored and used only after this call.
  void Begin(const UploadBound& log);
  bool HasBegun(const PartitionId& partition, LeaderEpoch leader_epoch) const;

  // Forgets the partitions that do not have exactly one replica in `image`.
  void Prune(const metadata::MetadataImage& image);
  // Writes the bounds to the file, and syncs it. If the write fails, the method removes the file, so that
  // outdated bounds cannot serve as a proof. It returns an error only if the removal fails too. Calls may
  // overlap.
  env::Task<Status> Store();

  // Returns true if the recorded bounds prove that `log` has every record that the bucket can have. `log`
  // must be the state of a replica that has just been elected.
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
