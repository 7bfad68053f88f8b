#include "broker/archive/journal/archive_anchor.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/dohle_archive_anchor.h"
#include "lib/kafka/setting_text.h"

namespace dohle::archive {
namespace {

std::string_view ClusterSetting(const metadata::MetadataImage& image, std::string_view name) {
  const metadata::ConfigMap& defaults = image.configs.Find(metadata::ConfigResourceType::kBroker, "");
  const auto found = defaults.find(name);
  return found == defaults.end() ? std::string_view() : std::string_view(found->second);
}

// Returns an anchor without an id if `text` is malformed.
ArchiveAnchor DecodeAnchor(std::string_view text) {
  const std::string bytes = kafka::FromSettingText(text);
  kafka::DohleArchiveAnchor stored;
  if (!kafka::DecodeVersionPrefixed(bytes, &stored).ok() || stored.id.empty()) return {};
  ArchiveAnchor anchor{.id = std::string(stored.id.view()),
                       .confirmed = stored.confirmed,
                       .url = std::string(stored.url.view())};
  if (stored.writer_epoch >= 0) anchor.writer_epoch = LeaderEpoch(stored.writer_epoch);
  if (stored.writer_end >= 0) anchor.writer_end = Offset(stored.writer_end);
  return anchor;
}

}  // namespace

ArchiveAnchor AnchorOf(const metadata::MetadataImage& image) {
  std::string_view id = ClusterSetting(image, kArchiveIdProperty);
  id = id.substr(0, id.find(' '));
  ArchiveAnchor recorded = DecodeAnchor(ClusterSetting(image, kArchiveWriterProperty));
  // If the id is not set although the anchor was confirmed, an administrator has removed it in order to give
  // the archive up. The recorded anchor is then ignored.
  if (id.empty()) return recorded.confirmed ? ArchiveAnchor() : recorded;
  if (recorded.id != id) return {.id = std::string(id), .confirmed = true};
  recorded.confirmed = true;
  return recorded;
}

std::string EncodeAnchor(const ArchiveAnchor& anchor) {
  DOHLE_CHECK(!anchor.id.empty());
  kafka::DohleArchiveAnchor stored;
  stored.id = anchor.id;
  stored.confirmed = anchor.confirmed;
  stored.writer_epoch = anchor.writer_epoch.value_or(kNoLeaderEpoch).value();
  stored.writer_end = anchor.writer_end.value_or(kNoOffset).value();
  stored.url = anchor.url;
  return kafka::ToSettingText(kafka::EncodeVersionPrefixed(stored, 0));
}

std::string AnchoredArchiveId(const metadata::MetadataImage& image) {
  const ArchiveAnchor anchor = AnchorOf(image);
  return anchor.confirmed ? anchor.id : "";
}

ArchiveAnchor WithEndOfWriter(ArchiveAnchor anchor, ControllerTerm term) {
  if (anchor.id.empty() || anchor.writer_end) return anchor;
  // The anchor can already have the epoch of `term`. That happens if this controller has recorded itself as
  // the writer, but another writer has then created the next commit first. Only earlier epochs may count as
  // predecessors.
  if (anchor.writer_epoch)
    anchor.writer_epoch = std::min(*anchor.writer_epoch, LeaderEpoch(term.epoch.value() - 1));
  anchor.writer_end = term.start_offset;
  return anchor;
}

bool AccountsFor(const ArchiveAnchor& anchor, const CommitHeader& commit) {
  if (!anchor.writer_epoch) return false;
  DOHLE_CHECK(anchor.writer_end.has_value());
  return commit.controller_epoch <= *anchor.writer_epoch && commit.metadata_offset <= *anchor.writer_end;
}

}  // namespace dohle::archive
