// The anchor is the record in the cluster's metadata that names its archive. A controller may continue a journal
// only if the anchor names that journal and accounts for its last writer.
//
// The current epoch and offset of the metadata prove nothing, because any cluster reaches them if it runs long
// enough. The anchor therefore holds their values for the last controller that was allowed to write. These values do
// not grow while a cluster is refused.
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

// This setting holds the id of a confirmed anchor and nothing else, so that an administrator can set or remove it.
inline constexpr std::string_view kArchiveIdProperty = "dohle.object.storage.archive.id";
// This setting holds the whole anchor as a DohleArchiveAnchor. It counts only while it agrees with kArchiveIdProperty.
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
  // The end of that controller's metadata. It is absent until a successor has recorded it.
  std::optional<Offset> writer_end;
  // The URL of the last writer, if it is known. It only serves as advice, because an archive may be moved.
  std::string url;

  friend bool operator==(const ArchiveAnchor&, const ArchiveAnchor&) = default;
};

// Parses the two settings. It accepts any text.
ArchiveAnchor AnchorOf(const metadata::MetadataImage& image);
// Returns the value of kArchiveWriterProperty for `anchor`, whose id must not be empty.
std::string EncodeAnchor(const ArchiveAnchor& anchor);

// Returns the id of a confirmed anchor, and otherwise an empty string.
std::string AnchoredArchiveId(const metadata::MetadataImage& image);

// Returns `anchor` with the end of its writer's term, which has ended before `term`.
ArchiveAnchor WithEndOfWriter(ArchiveAnchor anchor, ControllerTerm term);

// Returns whether a predecessor in this cluster's metadata can have written `commit`. `anchor` must be a result of
// WithEndOfWriter().
bool AccountsFor(const ArchiveAnchor& anchor, const CommitHeader& commit);

}  // namespace dohle::archive
