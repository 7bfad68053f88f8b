#include "cli/log/log_commands.h"

#include <algorithm>

#include "broker/storage/files/segment_place.h"
#include "cli/core/session.h"
#include "cli/log/index_dump.h"
#include "cli/log/segment_dump.h"

namespace dohle::cli {
namespace {

constexpr std::string_view kMetadataSnapshotSuffix = ".checkpoint";
constexpr std::string_view kMetadataTopicId = "AAAAAAAAAAAAAAAAAAAAAQ";
constexpr uint64_t kMaxProducerSnapshotBytes = 128 << 20;
constexpr int kMaxDirectoryDepth = 8;  // Symbolic links can form a cycle.

std::string_view LastPathPart(std::string_view path) { return path.substr(path.rfind('/') + 1); }

// Returns the suffix that determines a file's format, or an empty view. Others, such as ".deleted", may follow it.
std::string_view FormatSuffixOf(std::string_view name) {
  for (const std::string_view suffix :
       {storage::kLogSuffix, storage::kIndexSuffix, storage::kTimeIndexSuffix,
        storage::kTransactionIndexSuffix, storage::kSnapshotSuffix, kMetadataSnapshotSuffix}) {
    if (name.find(suffix) != std::string_view::npos) return suffix;
  }
  return {};
}

// Returns false for foreign files, and for those that a broker is still writing or has already given up.
bool IsPartOfLog(std::string_view name) {
  const auto parts = storage::ParseSegmentFileName(name);
  if (parts) return parts->suffix == FormatSuffixOf(name);
  return name == "bootstrap.checkpoint" || (name.starts_with('0') && name.ends_with(kMetadataSnapshotSuffix));
}

// The files of one directory, which are checked against each other.
class DumpedDirectory {
 public:
  DumpedDirectory(env::FileSystem& files, const std::string& path,
                  const std::vector<env::DirectoryEntry>& entries, DumpOutput& out)
      : files_(files), out_(out) {
    for (const env::DirectoryEntry& entry : entries) {
      const auto parts = storage::ParseSegmentFileName(entry.name);
      if (parts && parts->suffix == storage::kLogSuffix) segments_.push_back(parts->base_offset);
    }
    const std::string identity =
        files.ReadFileToString(env::JoinPath(path, storage::kPartitionMetadataFile)).value_or("");
    if (LastPathPart(path).starts_with("__cluster_metadata-") ||
        identity.find(kMetadataTopicId) != std::string::npos) {
      content_ = LogContent::kMetadata;
    } else if (identity.find("topic_id") != std::string::npos) {
      content_ = LogContent::kTopic;
    }
    const std::string checkpoint = env::JoinPath(path, storage::kLeaderEpochFile);
    // Apache Kafka leaves this file empty until a follower receives its first record.
    const auto parse = [](std::string_view text) -> StatusOr<std::vector<storage::EpochStart>> {
      if (text.empty()) return std::vector<storage::EpochStart>();
      return storage::ParseEpochCheckpoint(text);
    };
    const auto epochs = storage::ReadOptionalFile(files, checkpoint, +parse);
    if (epochs.ok()) {
      for (const storage::EpochStart& entry : *epochs) epochs_.Assign(entry.epoch, entry.start_offset);
    } else {
      out.Begin(checkpoint);
      out.End(epochs.status());
    }
  }

  // Dumps a file of this directory, whose name must have a known suffix.
  void Dump(const std::string& path) {
    out_.Begin(path);
    out_.End(Read(path));
  }

 private:
  StatusOr<DumpOutput::Fields> Read(const std::string& path) {
    const std::string_view name = LastPathPart(path);
    const std::string_view suffix = FormatSuffixOf(name);
    if (suffix == storage::kSnapshotSuffix) {
      DOHLE_ASSIGN_OR_RETURN(const std::string bytes,
                             files_.ReadFileToString(path, kMaxProducerSnapshotBytes));
      return DumpProducerSnapshot(bytes, out_);
    }
    DOHLE_ASSIGN_OR_RETURN(const auto file, files_.Open(path, env::OpenMode::kReadOnly));
    if (suffix == kMetadataSnapshotSuffix)
      return DumpSegment(*file, {LogContent::kMetadataSnapshot, Offset(0)}, out_);

    auto parts = storage::ParseSegmentFileName(name);
    if (parts && parts->base_offset.value() >= INT64_MAX - INT32_MAX)
      parts.reset();  // Offsets would overflow.
    if (suffix == storage::kLogSuffix) {
      SegmentFacts facts{content_};
      if (parts) facts.base_offset = parts->base_offset;
      if (parts && IsPartOfLog(name)) {
        const auto next = std::upper_bound(segments_.begin(), segments_.end(), parts->base_offset);
        if (next != segments_.end()) facts.next_segment = *next;
        facts.epochs = epochs_;
      }
      return DumpSegment(*file, facts, out_);
    }
    if (!parts)
      return absl::InvalidArgumentError("an index needs its original name, which contains its base offset");
    const std::string segment_path =
        std::string(path).replace(path.rfind(suffix), suffix.size(), storage::kLogSuffix);
    const auto segment = files_.Open(segment_path, env::OpenMode::kReadOnly);
    // An index may have been copied alone, but in a partition's directory its segment must exist.
    if (!segment.ok() && (!absl::IsNotFound(segment.status()) || content_ != LogContent::kUnknown))
      out_.Unverified(Message(segment.status()));
    return DumpIndex(*file, suffix, parts->base_offset, segment.ok() ? segment->get() : nullptr, out_);
  }

  env::FileSystem& files_;
  DumpOutput& out_;
  LogContent content_ = LogContent::kUnknown;
  std::vector<Offset> segments_;  // The base offsets in ascending order.
  storage::LeaderEpochCache epochs_;
};

void DumpTree(env::FileSystem& files, const std::string& path, int depth, DumpOutput& out) {
  auto entries = files.List(path);
  if (depth > kMaxDirectoryDepth) entries = absl::OutOfRangeError("the directory is nested too deeply");
  if (!entries.ok()) {
    out.Begin(path);
    out.End(entries.status());
    return;
  }
  DumpedDirectory directory(files, path, *entries, out);
  for (const env::DirectoryEntry& entry : *entries) {
    if (!out.status().ok()) return;
    if (entry.is_directory) {
      if (entry.name != "lost+found") DumpTree(files, env::JoinPath(path, entry.name), depth + 1, out);
    } else if (IsPartOfLog(entry.name)) {
      directory.Dump(env::JoinPath(path, entry.name));
    }
  }
}

Status DumpPath(env::FileSystem& files, std::string path, DumpOutput& out) {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  DOHLE_RETURN_IF_ERROR(files.ModifiedTimeMs(path).status());  // Unlike Exists(), this explains a failure.
  const int64_t earlier_files = out.files();
  if (const Status listed = files.List(path).status(); listed.ok() || absl::IsPermissionDenied(listed)) {
    DumpTree(files, path, 0, out);
  } else if (!FormatSuffixOf(LastPathPart(path)).empty()) {
    const std::string parent = env::ParentPath(path);
    DumpedDirectory(files, parent, files.List(parent).value_or(std::vector<env::DirectoryEntry>()), out)
        .Dump(path);
  }
  if (out.files() > earlier_files) return out.status();
  return InvalidArgumentError(
      "There is nothing to dump in {}. Name a .log, .index, .timeindex, .txnindex, .snapshot "
      "or .checkpoint file, or a directory with such files.",
      path);
}

Status RunLogDump(const Invocation& invocation, Session& session) {
  const bool summary = invocation.Has("--summary");
  const bool base64 = invocation.Has("--base64");
  DumpOutput out(session.terminal(), {.json = session.options().json,
                                      .summary = summary,
                                      .records = !summary && (base64 || invocation.Has("--records")),
                                      .base64 = base64,
                                      .show_secrets = invocation.Has("--show-secrets"),
                                      .contiguous = invocation.Has("--contiguous")});
  Status status;
  for (const std::string& path : invocation.arguments) {
    const Status dumped = DumpPath(session.env().file_system, path, out);
    if (!out.status().ok()) break;
    if (dumped.ok()) continue;
    if (!status.ok()) session.Note(Message(status));
    status = dumped;
  }
  if (out.Verdict().ok()) return status;
  if (!status.ok()) session.Note(Message(status));
  return out.Verdict();
}

}  // namespace

Subject LogCommands() {
  return {"log",
          "Inspects the files of a broker offline.",
          {{"dump",
            "PATH...",
            "Decodes and verifies segments, indexes, snapshots or whole directories.",
            RunLogDump,
            {{"--summary", "", "Prints only the problems and one line for each file."},
             {"--records", "", "Also prints the keys, values and headers of a topic's records."},
             {"--base64", "",
              "Prints records with their keys and values in Base64, which preserves binary data."},
             {"--contiguous", "",
              "Treats absent offsets as damage. Use it for topics that were never compacted."},
             {"--show-secrets", "",
              "Prints the credentials in metadata records, which are redacted by default."}},
            "The command only reads, and contacts no broker. It prints the byte position of any damage, "
            "continues behind it, and exits with 1. The newest files of a running broker can appear damaged. "
            "With -o json, each line is an object.\n\n"
            "  dohle log dump --summary /var/lib/dohle\n"
            "  dohle log dump --records orders-0/00000000000000000000.log"}}};
}

}  // namespace dohle::cli
