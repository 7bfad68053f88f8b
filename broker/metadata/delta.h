// MetadataDelta applies metadata records to a base image in order to build the next image, and tracks which
// objects the records changed. A delta is cheap to copy, so a metadata transaction (KIP-866) is rolled back
// by restoring an earlier copy.
//
// Records are untrusted input. A record that contradicts the image is rejected with kDataLoss, and the delta
// must not be used after an error. This class is not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "broker/metadata/image.h"
#include "lib/base/status.h"
#include "lib/kafka/messages/declarations.h"

namespace dohle::metadata {

struct VersionedRecord;  // Defined in record.h.

// Identifies the objects that differ between two images. The old and new values are in the images themselves.
struct ImageChanges {
  // True if a snapshot was loaded. The fields below are then incomplete, and the reader must compare the two
  // images.
  bool everything = false;
  std::set<TopicId> created_topics;
  std::map<TopicId, std::string> deleted_topics;  // Maps the ID of each deleted topic to its name.
  // The new or changed partitions of the topics that exist in the new image, including newly created topics.
  std::map<TopicId, std::set<PartitionIndex>> partitions;
  std::set<ConfigResource> configs;
  std::set<NodeId> brokers;
  std::set<NodeId> controllers;
  std::set<std::string, std::less<>> features;
  bool producer_ids = false;
  bool acls = false;
  bool others = false;  // True if quotas, SCRAM credentials or delegation tokens changed.
  // The number of elections whose winner may lack committed records.
  uint64_t unclean_elections = 0;
  // The number of leaders that were elected from the eligible leader replicas (KIP-966).
  uint64_t elections_from_elr = 0;

  bool empty() const;
};

// One committed change of the metadata, as it is passed to publishers.
struct MetadataUpdate {
  ImagePtr before;
  ImagePtr after;
  ImageChanges changes;
};

// Applies `record` to `partition`. Increments the partition epoch, and also the leader epoch if the record
// sets a leader. Returns kDataLoss if the record has an unknown leader recovery state.
Status Apply(const kafka::PartitionChangeRecord& record, PartitionRegistration* partition);

class MetadataDelta {
 public:
  explicit MetadataDelta(ImagePtr base) : base_(std::move(base)), image_(*base_) {}

  // Applies one record. `framed` is the record's value as it is stored in the log, including the header with
  // its type and version (KIP-631). Returns kUnimplemented if the record type is unknown.
  Status Replay(std::string_view framed);
  Status Replay(const VersionedRecord& record);
  // Sets the kraft.version of the image. This level comes from control records, which Replay() does not
  // handle.
  void SetKraftVersion(int16_t level);
  // Sets ImageChanges::everything, so that later changes need not be listed individually.
  void MarkFullImage() { changes_.everything = true; }

  const MetadataImage& image() const { return image_; }
  const ImageChanges& changes() const { return changes_; }

  // Returns the update from the base image to the current image, which is stamped with `provenance`. The
  // current image becomes the new base, and the list of changes is cleared.
  MetadataUpdate Take(const Provenance& provenance);

 private:
  ImagePtr base_;
  MetadataImage image_;
  ImageChanges changes_;
};

}  // namespace dohle::metadata
