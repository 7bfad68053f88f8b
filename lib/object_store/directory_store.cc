#include "lib/object_store/directory_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <utility>
#include <vector>

#include "absl/strings/str_replace.h"
#include "lib/base/backoff.h"
#include "lib/base/crc32c.h"
#include "lib/env/sleep.h"
#include "lib/object_store/content_reader.h"
#include "lib/object_store/url.h"

namespace dohle::object_store {
namespace {

constexpr size_t kFilesPerPage = 1000;
constexpr size_t kCopyBufferBytes = size_t{256} << 10;
constexpr int64_t kAbandonedUploadMs = 600'000;
// A process that freezes while it holds a lock blocks only a part of the keys.
constexpr uint32_t kLockFiles = 16;
constexpr int kMaxPublishAttempts = 100;
constexpr Backoff kPublishBackoff{absl::Milliseconds(1), absl::Milliseconds(100)};

class DirectoryStore final : public ObjectStore {
 public:
  DirectoryStore(env::Env& env, std::string root)
      : env_(env), files_(env.file_system), root_(std::move(root)), uploads_(PathOf("~uploads")) {}

  env::Task<Status> Create(std::string key, ObjectContent content) override {
    const std::string upload =
        fmt::format("{}/{:016x}{:016x}.tmp", uploads_, env_.random.Next(), env_.random.Next());
    Status status = co_await Run([&] { return Write(upload, content); });
    if (status.ok()) status = co_await Publish(upload, key);
    if (status.ok()) co_return status;
    (void)co_await Run([&] { return files_.Remove(upload); });
    // A lasting fault must always have the same message, because the operator shows it in a condition.
    co_return Status(absl::IsNotFound(status) ? StatusCode::kUnavailable : status.code(),
                     absl::StrReplaceAll(status.message(), {{upload, "a file in " + uploads_}}));
  }

  env::Task<StatusOr<std::string>> GetInto(std::string key, uint64_t position, uint64_t max_bytes,
                                           std::string buffer) override {
    buffer.clear();
    DOHLE_CO_RETURN_IF_ERROR(co_await Run([&] { return Read(key, position, max_bytes, buffer); }));
    co_return std::move(buffer);
  }

  env::Task<StatusOr<ObjectPage>> List(std::string prefix, std::string token) override {
    ObjectPage page;
    const auto collect = [&] {
      RemoveAbandonedUploads();
      return Collect(prefix, token, page.objects);
    };
    DOHLE_CO_RETURN_IF_ERROR(co_await Run(collect));
    if (page.objects.size() == kFilesPerPage) page.next_token = page.objects.back().key;
    co_return page;
  }

  env::Task<Status> Delete(std::string key) override {
    co_return co_await Run([&] { return Remove(key); });
  }

  void Stop() override { stopped_ = true; }

 private:
  std::string PathOf(std::string_view key) const { return env::JoinPath(root_, key); }

  env::Task<Status> Run(absl::AnyInvocable<Status()> work) {
    return env::RunBlocking<Status>(env_.blocking_pool, [this, work = std::move(work)]() mutable {
      DOHLE_RETURN_IF_ERROR(CheckRoot());
      Status status = work();
      // If the root has disappeared in the meantime, a missing file proves nothing.
      DOHLE_RETURN_IF_ERROR(CheckRoot());
      return status;
    });
  }

  Status CheckRoot() {
    const bool seen_before = root_seen_;
    if (files_.Exists(root_)) {
      root_seen_ = true;
    } else if (seen_before) {
      return FailedPreconditionError("the directory has disappeared; check that its volume is mounted");
    }
    return OkStatus();
  }

  // Removing an upload that is still in progress is safe, because its rename then fails.
  void RemoveAbandonedUploads() {
    const StatusOr<std::vector<env::DirectoryEntry>> entries = files_.List(uploads_);
    if (!entries.ok()) return;
    const int64_t now_ms = env_.clock.WallTimeMs();
    for (const env::DirectoryEntry& entry : *entries) {
      const std::string path = env::JoinPath(uploads_, entry.name);
      if (path.ends_with(".tmp") &&
          now_ms - files_.ModifiedTimeMs(path).value_or(now_ms) > kAbandonedUploadMs)
        files_.Remove(path).IgnoreError();
    }
  }

  Status Write(const std::string& upload, const ObjectContent& content) {
    if (!files_.Exists(uploads_)) {
      DOHLE_RETURN_IF_ERROR(files_.CreateDirectories(uploads_));
      // The process may lack the permission to read the ancestors that it has not created.
      for (std::string path = root_; path.size() > 1; path = env::ParentPath(path))
        files_.SyncDirectory(env::ParentPath(path)).IgnoreError();
    }
    RemoveAbandonedUploads();
    DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                           files_.Open(upload, env::OpenMode::kCreateExclusive));
    std::string buffer(std::min<uint64_t>(kCopyBufferBytes, SizeOf(content)), '\0');
    ContentReader reader(content);
    for (uint64_t position = 0; !reader.at_end();) {
      if (stopped_) return absl::CancelledError("the store is stopped");
      DOHLE_ASSIGN_OR_RETURN(const size_t size, reader.Read(buffer, ContentReader::Mode::kMayBlock));
      DOHLE_RETURN_IF_ERROR(file->WriteAt(position, std::string_view(buffer).substr(0, size)));
      position += size;
    }
    return file->Sync();
  }

  env::Task<Status> Publish(const std::string& upload, const std::string& key) {
    for (int attempt = 0;; ++attempt) {
      const Status status = co_await Run([&] { return TryPublish(upload, key); });
      if (!absl::IsAborted(status) || attempt == kMaxPublishAttempts || stopped_) co_return status;
      co_await env::Sleep(kPublishBackoff.JitteredDelay(attempt, env_.random.Next()));
    }
  }

  // Returns kAborted if a concurrent call has interfered.
  Status TryPublish(const std::string& upload, const std::string& key) {
    const std::string path = PathOf(key);
    auto lock = files_.Lock(fmt::format("{}/{}.lock", uploads_, Crc32c(key) % kLockFiles));
    if (absl::IsFailedPrecondition(lock.status()))
      return absl::AbortedError("another process holds the lock");
    DOHLE_RETURN_IF_ERROR(lock.status());
    // Exists() would also return false after an I/O error, and the rename would then replace the object.
    Status found = files_.ModifiedTimeMs(path).status();
    if (!found.ok() && !absl::IsNotFound(found)) return found;
    if (!found.ok()) {
      Status renamed = files_.CreateDirectories(env::ParentPath(path));
      if (renamed.ok()) renamed = files_.Rename(upload, path);
      // Remove() may delete an empty directory at any time.
      if (absl::IsNotFound(renamed) || absl::IsAlreadyExists(renamed))
        return absl::AbortedError(renamed.message());
      DOHLE_RETURN_IF_ERROR(renamed);
    }
    lock->reset();
    // The caller also relies on an existing object, whose writer may have crashed before this step.
    for (std::string entry = path; entry.size() > root_.size(); entry = env::ParentPath(entry))
      DOHLE_RETURN_IF_ERROR(files_.SyncDirectory(env::ParentPath(entry)));
    return found.ok() ? absl::AlreadyExistsError("the object exists") : OkStatus();
  }

  Status Read(const std::string& key, uint64_t position, uint64_t max_bytes, std::string& bytes) {
    DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                           files_.Open(PathOf(key), env::OpenMode::kReadOnly));
    DOHLE_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
    if (position >= size) return OkStatus();
    bytes.resize(std::min(max_bytes, size - position));
    DOHLE_ASSIGN_OR_RETURN(const size_t got, file->ReadAt(position, bytes.data(), bytes.size()));
    return got == bytes.size() ? OkStatus() : UnavailableError("the file was truncated during the read");
  }

  // Appends the objects below `prefix` whose keys follow `after`, until the page is full.
  Status Collect(const std::string& prefix, const std::string& after, std::vector<ObjectInfo>& objects) {
    const StatusOr<std::vector<env::DirectoryEntry>> entries = files_.List(PathOf(prefix));
    if (!entries.ok()) return absl::IsNotFound(entries.status()) ? OkStatus() : entries.status();
    // With its slash, a directory sorts like the keys in it.
    std::vector<std::string> keys;
    for (const env::DirectoryEntry& entry : *entries) {
      if (IsValidKey(entry.name)) keys.push_back(prefix + entry.name + (entry.is_directory ? "/" : ""));
    }
    std::ranges::sort(keys);
    for (const std::string& key : keys) {
      if (objects.size() == kFilesPerPage) break;
      if (key.ends_with('/')) {
        if (key > after || after.starts_with(key)) DOHLE_RETURN_IF_ERROR(Collect(key, after, objects));
      } else if (key > after) {
        const auto file = files_.Open(PathOf(key), env::OpenMode::kReadOnly);
        if (absl::IsNotFound(file.status())) continue;
        DOHLE_RETURN_IF_ERROR(file.status());
        DOHLE_ASSIGN_OR_RETURN(const uint64_t size, (*file)->Size());
        objects.push_back({key, size});
      }
    }
    return OkStatus();
  }

  Status Remove(const std::string& key) {
    DOHLE_RETURN_IF_ERROR(files_.Remove(PathOf(key)));
    std::string directory = env::ParentPath(PathOf(key));
    const Status synced = files_.SyncDirectory(directory);
    while (directory.size() > root_.size() && files_.Remove(directory).ok())
      directory = env::ParentPath(directory);
    return absl::IsNotFound(synced) ? OkStatus() : synced;
  }

  env::Env& env_;
  env::FileSystem& files_;
  const std::string root_;
  const std::string uploads_;  // No key contains a tilde.
  std::atomic<bool> root_seen_ = false;
  std::atomic<bool> stopped_ = false;
};

}  // namespace

std::unique_ptr<ObjectStore> NewDirectoryStore(env::Env& env, std::string root) {
  return std::make_unique<DirectoryStore>(env, std::move(root));
}

}  // namespace dohle::object_store
