#include "operator/local/object_log.h"

#include <charconv>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "lib/base/crc32c.h"
#include "lib/base/log.h"
#include "operator/k8s/object.h"

namespace dohle::local {
namespace {

using k8s::Json;
constexpr size_t kChecksumCharacters = 8;

constexpr size_t kPieceBytes = size_t{256} << 10;  // The size of one read or write.

std::string Line(std::string_view record) { return fmt::format("{:08x} {}\n", Crc32c(record), record); }

Status LogIsFull(const std::string& path) {
  return MakeStatus(StatusCode::kResourceExhausted,
                    "cannot write {}, because it would exceed the limit of {} bytes. Delete resources that "
                    "are no longer needed",
                    path, kMaxLogBytes);
}

// Reads the lines of a file without loading all of it.
class LineReader {
 public:
  explicit LineReader(const env::File& file) : file_(file) {}

  // Returns the next line with its newline, which only the last line can lack. The result is empty at the end
  // of the file, and it is valid until the next call.
  StatusOr<std::string_view> Next() {
    size_t end = text_.find('\n', begin_);
    while (end == std::string::npos) {
      text_.erase(0, std::exchange(begin_, 0));
      const size_t had = text_.size();
      text_.resize(had + kPieceBytes);
      DOHLE_ASSIGN_OR_RETURN(const size_t got, file_.ReadAt(position_, text_.data() + had, kPieceBytes));
      text_.resize(had + got);
      position_ += got;
      if (got == 0) break;
      end = text_.find('\n', had);
    }
    const size_t first = std::exchange(begin_, end == std::string::npos ? text_.size() : end + 1);
    return std::string_view(text_).substr(first, begin_ - first);
  }

 private:
  const env::File& file_;
  uint64_t position_ = 0;  // The file offset of the next read.
  std::string text_;
  size_t begin_ = 0;  // The start of the unread part of text_.
};

StatusOr<Json> ParseLine(std::string_view line) {
  uint32_t checksum = 0;
  const bool has_checksum =
      line.size() > kChecksumCharacters && line[kChecksumCharacters] == ' ' &&
      std::from_chars(line.data(), line.data() + kChecksumCharacters, checksum, 16).ptr ==
          line.data() + kChecksumCharacters;
  if (!has_checksum) return DataLossError("the checksum is missing");
  line.remove_prefix(kChecksumCharacters + 1);
  if (Crc32c(line) != checksum) return DataLossError("the checksum does not match");
  return k8s::ParseJson(line);
}

}  // namespace

StatusOr<std::unique_ptr<ObjectLog>> ObjectLog::Open(env::FileSystem& file_system,
                                                     const std::string& directory,
                                                     const std::function<Status(const Json&)>& replay) {
  DOHLE_RETURN_IF_ERROR(file_system.CreateDirectories(directory));
  std::unique_ptr<ObjectLog> log(new ObjectLog(file_system, env::JoinPath(directory, "objects.log")));
  DOHLE_ASSIGN_OR_RETURN(log->file_, file_system.Open(log->path_, env::OpenMode::kCreate));
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, log->file_->Size());
  if (size > kMaxLogBytes) {
    return MakeStatus(StatusCode::kOutOfRange, "{} has {} bytes, which exceeds the limit of {} bytes",
                      log->path_, size, kMaxLogBytes);
  }
  LineReader lines(*log->file_);
  for (int64_t number = 1;; ++number) {
    DOHLE_ASSIGN_OR_RETURN(const std::string_view line, lines.Next());
    if (line.empty()) break;
    const StatusOr<Json> record = ParseLine(line.substr(0, line.size() - 1));
    if (!line.ends_with('\n') || (!record.ok() && log->bytes_ + line.size() == size)) {
      log::Warning("store",
                   "The log {} ends with the incomplete line {}, because the operator stopped while writing "
                   "it. That change is lost.",
                   log->path_, number);
      break;
    }
    if (const Status replayed = record.ok() ? replay(*record) : record.status(); !replayed.ok()) {
      return DataLossError("{}: line {} is damaged: {}. Remove the line to continue without that change",
                           log->path_, number, Message(replayed));
    }
    log->bytes_ += line.size();
  }
  DOHLE_RETURN_IF_ERROR(log->file_->Truncate(log->bytes_));
  log->rewritten_bytes_ = log->bytes_;
  return log;
}

bool ObjectLog::HasRoomFor(std::string_view record) const {
  // A line consists of the checksum, a space, the record and a newline.
  return bytes_ + kChecksumCharacters + record.size() + 2 <= kMaxLogBytes;
}

Status ObjectLog::Append(std::string_view record) {
  if (!HasRoomFor(record)) return LogIsFull(path_);
  const std::string line = Line(record);
  const Status written = file_->WriteAt(bytes_, line);
  if (!written.ok()) {
    // Remove a partial line, which would otherwise corrupt the next record.
    file_->Truncate(bytes_).IgnoreError();
    return written;
  }
  bytes_ += line.size();
  return OkStatus();
}

Status ObjectLog::Rewrite(
    const std::function<void(const std::function<void(std::string_view record)>& add)>& write) {
  const std::string draft = path_ + ".tmp";
  DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<env::File> file, file_system_.Open(draft, env::OpenMode::kCreate));
  DOHLE_RETURN_IF_ERROR(file->Truncate(0));
  uint64_t bytes = 0;
  std::string piece;
  Status written;
  const auto flush = [&] {
    if (written.ok() && bytes + piece.size() > kMaxLogBytes) written = LogIsFull(path_);
    if (written.ok()) written = file->WriteAt(bytes, piece);
    bytes += piece.size();
    piece.clear();
  };
  write([&](std::string_view record) {
    piece += Line(record);
    if (piece.size() >= kPieceBytes) flush();
  });
  flush();
  DOHLE_RETURN_IF_ERROR(written);
  DOHLE_RETURN_IF_ERROR(file->Sync());
  DOHLE_RETURN_IF_ERROR(file_system_.Rename(draft, path_));
  // The temporary file has become the log, so switch to it even if the directory sync fails.
  file_ = std::move(file);
  bytes_ = rewritten_bytes_ = bytes;
  return file_system_.SyncDirectory(env::ParentPath(path_));
}

}  // namespace dohle::local
