#include "broker/archive/journal/archive_anchor.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/parse_number.h"

namespace dohle::archive {
namespace {

// The value has the form "ID tentative epoch=5 end=120 url=URL", in which only the id is required.
// The URL can contain spaces, so it extends to the end of the value.
constexpr std::string_view kTentativeWord = "tentative";
constexpr std::string_view kEpochWord = "epoch=";
constexpr std::string_view kEndWord = "end=";
constexpr std::string_view kAnchorUrlWord = "url=";

std::string_view TakeWord(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(word.size() + 1, text.size()));
  return word;
}

ArchiveAnchor ParseAnchor(const metadata::MetadataImage& image, std::string_view property) {
  const metadata::ConfigMap& defaults = image.configs.Find(metadata::ConfigResourceType::kBroker, "");
  const auto found = defaults.find(property);
  if (found == defaults.end()) return {};
  std::string_view rest = found->second;
  ArchiveAnchor anchor{.id = std::string(TakeWord(rest)), .confirmed = true};
  if (anchor.id.empty()) return {};
  while (!rest.empty()) {
    if (rest.starts_with(kAnchorUrlWord)) {
      anchor.url = std::string(rest.substr(kAnchorUrlWord.size()));
      break;
    }
    const std::string_view word = TakeWord(rest);
    if (word == kTentativeWord) {
      anchor.confirmed = false;
    } else if (word.starts_with(kEpochWord)) {
      if (const auto epoch = ParseNumber<int32_t>(word.substr(kEpochWord.size())))
        anchor.writer_epoch = LeaderEpoch(*epoch);
    } else if (word.starts_with(kEndWord)) {
      if (const auto end = ParseNumber<int64_t>(word.substr(kEndWord.size())))
        anchor.writer_end = Offset(*end);
    }
  }
  return anchor;
}

}  // namespace

ArchiveAnchor AnchorOf(const metadata::MetadataImage& image) {
  const ArchiveAnchor named = ParseAnchor(image, kArchiveIdProperty);
  ArchiveAnchor recorded = ParseAnchor(image, kArchiveWriterProperty);
  // A confirmed anchor ends when an administrator removes the id.
  if (named.id.empty()) return recorded.confirmed ? ArchiveAnchor() : recorded;
  if (recorded.id != named.id) return named;
  recorded.confirmed = named.confirmed;
  return recorded;
}

std::string EncodeAnchor(const ArchiveAnchor& anchor) {
  DOHLE_CHECK(!anchor.id.empty());
  std::string text = anchor.id;
  if (!anchor.confirmed) text += fmt::format(" {}", kTentativeWord);
  if (anchor.writer_epoch) text += fmt::format(" {}{}", kEpochWord, anchor.writer_epoch->value());
  if (anchor.writer_end) text += fmt::format(" {}{}", kEndWord, anchor.writer_end->value());
  if (!anchor.url.empty()) text += fmt::format(" {}{}", kAnchorUrlWord, anchor.url);
  return text;
}

std::string AnchoredArchiveId(const metadata::MetadataImage& image) {
  const ArchiveAnchor anchor = AnchorOf(image);
  return anchor.confirmed ? anchor.id : "";
}

ArchiveAnchor WithEndOfWriter(ArchiveAnchor anchor, ControllerTerm term) {
  if (anchor.id.empty() || anchor.writer_end) return anchor;
  // The anchor names `term` itself if its controller has lost the sequence of its takeover to another writer.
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
