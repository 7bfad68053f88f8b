#include "lib/object_store/encrypting_store.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/strings/cord.h"
#include "lib/base/crc32c.h"
#include "lib/env/for_each_bounded.h"
#include "lib/object_store/content_reader.h"
#include "lib/object_store/key_ring.h"
#include "lib/object_store/sealed_content.h"

namespace dohle::object_store {
namespace {

constexpr absl::Duration kKeyRereadInterval = absl::Seconds(5);
constexpr absl::Duration kHeaderLifetime = absl::Minutes(1);
constexpr char kDownloadChecksumPayload[] = "dohle/download-checksum";
constexpr uint64_t kMaxKeyFileBytes = 4096;
constexpr size_t kMaxCachedHeaders = 4096;
constexpr uint64_t kBeyondAnyObject = uint64_t{1}
                                      << 60;  // Positions are limited to it, so sums cannot overflow.

StatusOr<KeyRing> ReadKeyRing(env::FileSystem& files, const std::string& directory, std::string_view active) {
  if (directory.empty()) return KeyRing();
  DOHLE_ASSIGN_OR_RETURN(const auto entries, files.List(directory));
  KeyRing::Files contents;
  for (const env::DirectoryEntry& entry : entries) {
    if (entry.is_directory || entry.name.starts_with('.')) continue;  // A mounted Secret has "..data".
    const auto content = files.ReadFileToString(env::JoinPath(directory, entry.name), kMaxKeyFileBytes);
    if (absl::IsNotFound(content.status()) || absl::IsOutOfRange(content.status())) continue;
    DOHLE_ASSIGN_OR_RETURN(contents[entry.name], content);
  }
  return KeyRing(contents, active);
}

// The caller gets no bytes that it could compare, so the errors of different downloads must differ.
Status WithDownloadChecksum(Status error, std::string_view header, std::string_view bytes) {
  if (!absl::IsDataLoss(error)) return error;
  const std::string checksum = std::to_string(Crc32cExtend(Crc32c(header), bytes));
  error.SetPayload(kDownloadChecksumPayload, absl::Cord(absl::string_view(checksum)));
  return error;
}

struct ByteRange {
  uint64_t first_block() const { return position / kPlainBlockBytes; }
  uint64_t blocks() const { return BlockCount(position + bytes) - first_block(); }
  // Returns the place of these plain bytes in an encrypted object. The first block comes with the header.
  ByteRange Sealed() const {
    if (first_block() == 0) return {0, kSealedHeaderBytes + blocks() * kSealedBlockBytes};
    return {kSealedHeaderBytes + first_block() * kSealedBlockBytes, blocks() * kSealedBlockBytes};
  }

  uint64_t position;
  uint64_t bytes;
};

class EncryptingStore final : public ObjectStore {
 public:
  EncryptingStore(env::Env& env, std::unique_ptr<ObjectStore> store, std::string url, std::string keys_dir,
                  std::string active_key)
      : env_(env),
        store_(std::move(store)),
        url_(std::move(url)),
        keys_dir_(std::move(keys_dir)),
        active_key_(std::move(active_key)) {}

  env::Task<Status> Create(std::string key, ObjectContent content) override {
    if (keys_dir_.empty()) co_return co_await store_->Create(std::move(key), std::move(content));
    std::string header;
    const auto seal = [&]() -> StatusOr<ObjectContent> {
      DOHLE_ASSIGN_OR_RETURN(const ObjectCipher cipher, NewCipher(key, SizeOf(content)));
      header = cipher.header();
      return SealContent(cipher, std::move(content));
    };
    auto sealed = co_await env::RunBlocking<StatusOr<ObjectContent>>(env_.blocking_pool, seal);
    if (!sealed.ok()) co_return Explain("create", key, sealed.status());
    const Status created = co_await store_->Create(key, *std::move(sealed));
    const std::lock_guard lock(mutex_);
    if (created.ok()) last_created_header_ = header;
    headers_.erase(key);
    co_return created;
  }

  env::Task<StatusOr<std::string>> GetInto(std::string key, uint64_t position, uint64_t max_bytes,
                                           std::string buffer) override {
    if (max_bytes == 0) co_return co_await store_->Get(std::move(key), position, max_bytes);
    const ByteRange range{std::min(position, kBeyondAnyObject), std::min(max_bytes, kBeyondAnyObject)};
    std::optional<std::string> header = CachedHeader(key);
    bool expect_sealed = header ? IsSealed(*header) : !keys_dir_.empty();
    // One attempt can fail because the cached header is outdated, and one because the expectation is wrong.
    for (int attempt = 0; attempt < 3; ++attempt) {
      const bool was_cached = header.has_value();
      StatusOr<std::string> bytes =
          co_await Download(key, expect_sealed ? range.Sealed() : range, header, std::exchange(buffer, {}));
      if (!bytes.ok()) co_return bytes;
      if (IsSealed(*header) == expect_sealed) {
        if (!expect_sealed && keys_dir_.empty()) co_return bytes;
        const auto decrypt = [&]() -> StatusOr<std::string> {
          auto opened = expect_sealed ? Decrypt(key, *header, range, *bytes) : AcceptPlain(*bytes);
          if (opened.ok()) return opened;
          return WithDownloadChecksum(Explain("read", key, opened.status()), *header, *bytes);
        };
        auto plain = co_await env::RunBlocking<StatusOr<std::string>>(env_.blocking_pool, decrypt);
        if (plain.ok() || !was_cached) co_return plain;
      }
      expect_sealed = IsSealed(*header);
      header.reset();
    }
    co_return Explain("read", key, UnavailableError("the object was replaced during the read"));
  }

  env::Task<StatusOr<ObjectPage>> List(std::string prefix, std::string token) override {
    return store_->List(std::move(prefix), std::move(token));
  }
  env::Task<Status> Delete(std::string key) override { return store_->Delete(std::move(key)); }
  void Stop() override { store_->Stop(); }

 private:
  Status Explain(const char* verb, const std::string& key, const Status& error) const {
    // A key's problem is not specific to the object, and a lasting fault must keep its message.
    if (absl::IsUnauthenticated(error)) return error;
    return MakeStatus(error.code(), "cannot {} {}/{}: {}", verb, url_, key, Message(error));
  }

  std::optional<std::string> CachedHeader(const std::string& key) {
    const std::lock_guard lock(mutex_);
    // The expiry lets a reader see the repair of an object whose damaged header made it look plain.
    if (headers_.size() >= kMaxCachedHeaders || env_.clock.Now() - headers_cleared_at_ > kHeaderLifetime) {
      headers_.clear();
      headers_cleared_at_ = env_.clock.Now();
    }
    const auto found = headers_.find(key);
    return found == headers_.end() ? std::nullopt : std::optional(found->second);
  }

  env::Task<void> GetRange(const std::string& key, ByteRange range, std::string buffer,
                           StatusOr<std::string>& out) {
    out = co_await store_->GetInto(key, range.position, range.bytes, std::move(buffer));
  }

  // Returns the stored bytes. Sets `header` if it is absent or among them. A plain object's header is empty.
  env::Task<StatusOr<std::string>> Download(const std::string& key, ByteRange range,
                                            std::optional<std::string>& header, std::string buffer) {
    const bool has_start = range.position == 0 && range.bytes >= kSealedMagicBytes;
    StatusOr<std::string> bytes, start = header.value_or("");
    const auto get = [&](size_t i) {
      return i == 0 ? GetRange(key, range, std::move(buffer), bytes)
                    : GetRange(key, {0, kSealedHeaderBytes}, "", start);
    };
    co_await env::ForEachBounded(has_start || header ? 1 : 2, 2, get);
    if (!bytes.ok()) co_return bytes;
    if (!start.ok()) co_return start;
    if (has_start) start = bytes->substr(0, kSealedHeaderBytes);
    header = IsSealed(*start) ? *start : "";
    const std::lock_guard lock(mutex_);
    headers_[key] = *header;
    co_return bytes;
  }

  // This method and the following ones block.
  StatusOr<KeyRing> Keys() {
    const std::lock_guard lock(keys_mutex_);
    if (!keys_.ok() || env_.clock.Now() - keys_read_at_ >= kKeyRereadInterval) {
      keys_ = ReadKeyRing(env_.file_system, keys_dir_, active_key_);
      keys_read_at_ = env_.clock.Now();
    }
    if (keys_.ok()) return keys_;
    return MakeStatus(StatusCode::kUnauthenticated, "Cannot read the encryption keys: {}.",
                      Message(keys_.status()));
  }

  StatusOr<ObjectCipher> NewCipher(const std::string& key, uint64_t plain_bytes) {
    DOHLE_ASSIGN_OR_RETURN(const KeyRing keys, Keys());
    DOHLE_ASSIGN_OR_RETURN(const std::string name, keys.ActiveName());
    std::unique_lock lock(mutex_);
    const std::string last = last_created_header_;
    lock.unlock();
    // If a key is overwritten, the older objects become unreadable. The user must learn that before a restore.
    if (KeyNameOf(last).value_or("") == name) DOHLE_RETURN_IF_ERROR(keys.CipherOf("", last).status());
    return keys.NewCipher(key, plain_bytes);
  }

  // Nothing in the bucket can prove that an archive was always encrypted, because an attacker can replace it all.
  // Only a success moves from `bytes`.
  StatusOr<std::string> AcceptPlain(std::string& bytes) {
    DOHLE_ASSIGN_OR_RETURN(const KeyRing keys, Keys());
    if (!keys.requires_encryption()) return std::move(bytes);
    return DataLossError(
        "the object is not encrypted, so it may be forged; if it is older than the first key, remove '{}' "
        "from the keys",
        kRequireEncryptionFile);
  }

  StatusOr<std::string> Decrypt(const std::string& key, std::string_view header, ByteRange range,
                                std::string_view sealed) {
    DOHLE_ASSIGN_OR_RETURN(const KeyRing keys, Keys());
    DOHLE_ASSIGN_OR_RETURN(const ObjectCipher cipher, keys.CipherOf(key, header));
    if (range.first_block() == 0) sealed.remove_prefix(kSealedHeaderBytes);
    DOHLE_ASSIGN_OR_RETURN(std::string plain, cipher.Open(range.first_block(), range.blocks(), sealed));
    plain.erase(0, range.position % kPlainBlockBytes);
    plain.resize(std::min<uint64_t>(plain.size(), range.bytes));
    // Callers budget their memory by the size that they have requested.
    if (plain.size() < kPlainBlockBytes) plain.shrink_to_fit();
    return plain;
  }

  env::Env& env_;
  const std::unique_ptr<ObjectStore> store_;
  const std::string url_;
  const std::string keys_dir_;
  const std::string active_key_;

  std::mutex keys_mutex_;  // It guards the next two members, and only I/O threads take it.
  StatusOr<KeyRing> keys_;
  env::MonotonicTime keys_read_at_;

  std::mutex mutex_;  // It guards the members below.
  std::map<std::string, std::string> headers_;
  env::MonotonicTime headers_cleared_at_;
  std::string last_created_header_;
};

}  // namespace

std::unique_ptr<ObjectStore> NewEncryptingStore(env::Env& env, std::unique_ptr<ObjectStore> store,
                                                std::string url, std::string keys_dir,
                                                std::string active_key) {
  return std::make_unique<EncryptingStore>(env, std::move(store), std::move(url), std::move(keys_dir),
                                           std::move(active_key));
}

}  // namespace dohle::object_store
