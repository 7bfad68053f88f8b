// OwnRegistration detects when the metadata contains the registration of this broker process, rather than
// that of an earlier process with the same node ID.
//
// After a restart, the metadata may still name this broker as the leader of a partition. That leader epoch
// belongs to the previous process, which may have had records that did not survive on this disk. The new
// registration ends the epoch (KIP-966). Records that were appended before then would reuse offsets within
// the same epoch, and followers could not detect the divergence. This process therefore leads no partition
// until its registration appears, even if the metadata names it as the leader.
//
// This class performs no I/O and is not thread-safe. It is owned by a metadata publisher.
#pragma once

#include "broker/metadata/image.h"
#include "lib/base/ids.h"

namespace dohle::metadata {

class OwnRegistration {
 public:
  // `incarnation` is the ID with which this process registers. Tests that do not register pass zero, and the
  // process then counts as registered from the start.
  OwnRegistration(NodeId node_id, const Uuid& incarnation)
      : node_id_(node_id), incarnation_(incarnation), begun_(incarnation.is_zero()) {}

  // Returns true exactly once, for the first image that contains the registration of this process. Images
  // must be passed in log order.
  bool ObserveImage(const MetadataImage& image);
  // Returns whether the registration has been seen. The result stays true even if the registration is later
  // removed or replaced by that of another process.
  bool begun() const { return begun_; }

 private:
  const NodeId node_id_;
  const Uuid incarnation_;
  bool begun_;
};

}  // namespace dohle::metadata
