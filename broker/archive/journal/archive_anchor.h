// The anchor is a record in the cluster's metadata that identifies the cluster's archive, and the last
// controller that was allowed to write to it. The anchor keeps a cluster from writing to the archive of
// another cluster, even if one of them was started from a copy of the other's volumes. A controller may
// continue a journal only if the anchor has the id of that journal, and if the journal's last commit can have
// come from the controller in the anchor or from an earlier one.
//
// It would not suffice to compare the last commit with the current epoch and offset of the metadata log,
// because any cluster reaches those numbers if it runs long enough. The anchor therefore holds the numbers of
// the last controller that was allowed to write. They do not grow while a cluster is denied the archive.
//
// The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/archive/journal/journal_format.h"
#include "broker/metadata/image.h"

namespace dohle::archive {

// This cluster setting holds only the id of the archive, so that an administrator can set or remove it by
// hand. The controller sets it once the cluster's first commit is durable.
inline constexpr std::string_view kArchiveIdProperty = "dohle.object.storage.archive.id";
// This cluster setting holds the whole anchor, encoded as a DohleArchiveAnchor. It is ignored if an
// administrator has since removed kArchiveIdProperty or has set it to another id.
inline constexpr std::string_view kArchiveWriterProperty = "dohle.object.storage.archive.writer";

// The period in which one node is the active controller.
struct ControllerTerm {
  LeaderEpoch epoch{0};
  Offset start_offset{0};  // The end of the committed metadata when the term began.
};

struct ArchiveAnchor {
  std::string id;  // It is empty if the metadata names no archive.
  // False until the cluster's first commit is known to be durable. The bucket may lack the archive until then.
  bool confirmed = false;
  // The epoch of the last controller that was allowed to write. It is absent if an administrator has set the id.
  std::optional<LeaderEpoch> writer_epoch;
  // The end offset of the metadata log when the term of the controller with `writer_epoch` ended. It is
  // absent until a later controller has recorded it.
  std::optional<Offset> writer_end;
  // The URL at which the archive was last written, if it is known. It is only used for advice in error
  // messages, because an archive may be moved to another URL.
  std::string url;

  friend bool operator==(const ArchiveAnchor&, const ArchiveAnchor&) = default;
};

// Returns the anchor that kArchiveIdProperty and kArchiveWriterProperty describe. It never fails: a malformed
// value of kArchiveWriterProperty is treated as absent.
ArchiveAnchor AnchorOf(const metadata::MetadataImage& image);
// Returns the value of kArchiveWriterProperty for `anchor`, whose id must not be empty.
std::string EncodeAnchor(const ArchiveAnchor& anchor);

// Returns the id of the cluster's archive if its first commit is known to be durable, and otherwise an empty
// string.
std::string AnchoredArchiveId(const metadata::MetadataImage& image);

// A controller that begins its `term` may find an anchor that does not yet record where the last writer's
// term ended. This function returns such an anchor with `writer_end` set to the start offset of `term`,
// because the last writer's term cannot have ended later. It also lowers `writer_epoch` below the epoch of
// `term` if necessary, so that only earlier controllers count as writers. An anchor that has no id, or that
// already has a `writer_end`, is returned unchanged.
ArchiveAnchor WithEndOfWriter(ArchiveAnchor anchor, ControllerTerm term);

// Returns true if an earlier controller of this cluster can have written `commit`, because the commit's epoch
// and metadata offset do not exceed those in `anchor`. `anchor` must be a result of WithEndOfWriter().
bool AccountsFor(const ArchiveAnchor& anchor, const CommitHeader& commit);

}  // namespace dohle::archive
