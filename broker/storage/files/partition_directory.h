// Represents the directory of one partition. It also defines the names of such directories, and the file
// partition.metadata, which stores the topic id (KIP-516).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "broker/storage/files/flush_plan.h"
#include "broker/storage/files/segment_place.h"

namespace dohle::storage {

enum class PartitionDirectoryKind {
  kCurrent,  // "topic-0" is a regular log.
  kFuture,   // "topic-0.<32 hex digits>-future" is being moved here from another directory (KIP-113).
  kDelete,   // "topic-0.<32 hex digits>-delete" is waiting to be removed.
  kStray,    // "topic-0.<32 hex digits>-stray" is unknown to the cluster, and is kept for an administrator.
};

struct PartitionDirectoryName {
  TopicPartition partition;
  PartitionDirectoryKind kind = PartitionDirectoryKind::kCurrent;
};

// Parses a directory name, or returns nothing if it is not that of a partition. If the topic name was
// shortened to fit, the result contains the shortened name.
std::optional<PartitionDirectoryName> ParsePartitionDirectoryName(std::string_view name);
// Returns the name of a partition's directory. As in Kafka, the topic name is shortened if the result would
// exceed 255 bytes. `unique` provides the hex digits for all kinds except kCurrent.
std::string PartitionDirectoryNameOf(const TopicPartition& partition, PartitionDirectoryKind kind,
                                     const Uuid& unique);
// Returns the path that the partition directory `path` has after it is renamed to `kind` within its log
// directory. `kind` must not be kCurrent.
std::string RenamedPartitionDirectory(const std::string& path, const TopicPartition& partition,
                                      PartitionDirectoryKind kind, const Uuid& unique);

// Returns true if the name of a kFuture directory can contain the whole topic name. Otherwise, the next start
// could not identify the partition of the directory.
bool FitsFutureDirectoryName(const TopicPartition& partition);

std::string EncodePartitionMetadata(const TopicId& topic_id);
StatusOr<TopicId> ParsePartitionMetadata(std::string_view text);
// Reads the topic id in the partition's `directory`. Returns the zero id if the file does not exist, and
// kDataLoss if it is malformed.
StatusOr<TopicId> ReadPartitionMetadata(env::FileSystem& file_system, const std::string& directory);

// The content of the name of an empty file. See PartitionDirectory::MarkFirstSegment().
struct FirstSegmentMarker {
  Offset base_offset{0};
  bool tiered = false;

  friend bool operator==(const FirstSegmentMarker&, const FirstSegmentMarker&) = default;
};

// Creates and renames the directory of a log, and tracks whether its entries are durable. The other parts of
// the log refer to this object, so it cannot be moved. This class is not thread-safe.
class PartitionDirectory {
 public:
  // `topic_id_to_write` is set if the directory does not exist yet. `file_system` must outlive this object.
  PartitionDirectory(env::FileSystem& file_system, TopicPartition partition, std::string path,
                     std::optional<TopicId> topic_id_to_write = std::nullopt)
      : file_system_(file_system),
        partition_(std::move(partition)),
        path_(std::move(path)),
        topic_id_to_write_(topic_id_to_write) {}
  PartitionDirectory(const PartitionDirectory&) = delete;

  env::FileSystem& file_system() const { return file_system_; }
  const TopicPartition& partition() const { return partition_; }
  const std::string& path() const { return path_; }
  std::string PathOf(std::string_view name) const { return env::JoinPath(path_, name); }
  // Returns the location of a segment's files. It stays valid if the directory is renamed. `state` is an
  // additional suffix of the file names, such as ".swap", and must refer to a literal.
  SegmentPlace PlaceOf(Offset base_offset, std::string_view state = "") const {
    return {&file_system_, &path_, base_offset, state};
  }

  bool exists() const { return !topic_id_to_write_; }
  // Creates the directory with its partition.metadata, and calls `create_segment` to fill it. If any step
  // fails, the directory is removed, so that the call can be repeated. Returns kDataLoss if a foreign
  // directory of the same name exists. exists() must be false. Blocks.
  Status Create(absl::FunctionRef<Status()> create_segment);
  // Renames the directory to `path` without syncing the rename. If exists() is false, only the stored path
  // changes. Blocks.
  Status Rename(const std::string& path);
  // Syncs the directory's entries immediately. Blocks.
  Status Sync() const { return file_system_.SyncDirectory(path_); }

  // Records that the segments below `base_offset` are deleted on purpose, so that the next start does not
  // consider them lost. The offset is stored in the name of an empty file, because a rename needs no space and
  // reaches the disk in order with the deletions. A failure is only logged, because the next checkpoint
  // records the same fact. It does nothing before EnableFirstSegmentMarker(). Blocks.
  //
  // Dropping an uploaded segment is no deletion, so the marker of a tiered log never passes its log start
  // offset.
  void MarkFirstSegment(Offset base_offset);
  // Does the same, and also records in that name whether the log has remote records. Otherwise, a tiered log that has lost
  // its description of them and has no local records could look like one that retention has emptied. Blocks.
  Status MarkFirstSegment(FirstSegmentMarker marker);
  // `stored` is the existing marker, or has the default values if there is none.
  void EnableFirstSegmentMarker(FirstSegmentMarker stored) { marker_ = stored; }

  // Makes the next flush sync the directory, because a file in it was created or renamed.
  void MarkChanged() { entries_.Add(); }
  // Makes the next flush sync the parent directory as well.
  void MarkCreated() {
    entries_.Add();
    parent_entries_.Add();
  }
  bool needs_flush() const { return entries_.pending(); }
  // Adds the directories that must be synced to `plan`.
  void AddTo(FlushPlan& plan) const;
  // Records that `plan` was carried out.
  void MarkFlushed(const FlushPlan& plan) {
    entries_.MarkSynced(plan.directory_changes);
    parent_entries_.MarkSynced(plan.parent_changes);
  }

 private:
  Status CreateWithMetadata();

  env::FileSystem& file_system_;
  const TopicPartition partition_;
  std::string path_;
  std::optional<TopicId> topic_id_to_write_;
  std::optional<FirstSegmentMarker> marker_;
  ChangeCount entries_;
  ChangeCount parent_entries_;  // The changes of this directory's entry in its parent.
};

}  // namespace dohle::storage
