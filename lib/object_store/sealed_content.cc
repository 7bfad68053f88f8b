#include "lib/object_store/sealed_content.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "lib/base/crc32c.h"
#include "lib/object_store/content_reader.h"

namespace dohle::object_store {
namespace {

Status VerifyPlainCrc(const ObjectContent& plain, uint32_t crc) {
  if (plain.crc32c.value_or(crc) == crc) return OkStatus();
  return UnavailableError("the local content does not match its checksum");
}

class SealedFile final : public env::File {
 public:
  SealedFile(ObjectCipher cipher, ObjectContent plain)
      : cipher_(std::move(cipher)), plain_(std::move(plain)) {}

  // Verifies the content, records its tags, and returns the file's checksum. It must precede all reads.
  StatusOr<uint32_t> Scan() {
    uint32_t plain_crc = 0, sealed_crc = Crc32c(cipher_.header());
    std::string plain, sealed;
    for (uint64_t block = 0; block < BlockCount(SizeOf(plain_)); ++block) {
      DOHLE_RETURN_IF_ERROR(SealBlock(block, plain, sealed));
      plain_crc = Crc32cExtend(plain_crc, plain);
      sealed_crc = Crc32cExtend(sealed_crc, sealed);
      tags_.append(sealed, plain.size());
    }
    DOHLE_RETURN_IF_ERROR(VerifyPlainCrc(plain_, plain_crc));
    return sealed_crc;
  }

  StatusOr<size_t> ReadAt(uint64_t position, char* buffer, size_t n) const override {
    size_t done = position < kSealedHeaderBytes ? cipher_.header().copy(buffer, n, position) : 0;
    std::string plain, sealed;
    while (done < n && position + done < *Size()) {
      const uint64_t from = position + done - kSealedHeaderBytes, block = from / kSealedBlockBytes;
      DOHLE_RETURN_IF_ERROR(SealBlock(block, plain, sealed));
      // A repeated request must not send other content under the same nonce, which would break the cipher.
      if (!sealed.ends_with(tags_.substr(block * kBlockTagBytes, kBlockTagBytes)))
        return UnavailableError("the local file was changed during the upload");
      done += sealed.copy(buffer + done, n - done, from % kSealedBlockBytes);
    }
    return done;
  }
  // This keeps the encryption off the thread that runs all transfers.
  StatusOr<size_t> ReadAtIfCached(uint64_t, char*, size_t) const override { return Unsupported(); }
  Status WriteAt(uint64_t, std::span<const std::string_view>) override { return Unsupported(); }
  Status Truncate(uint64_t) override { return Unsupported(); }
  StatusOr<uint64_t> Size() const override { return SealedSize(SizeOf(plain_)); }
  Status Sync() override { return OkStatus(); }

 private:
  static Status Unsupported() { return UnavailableError("an encrypted upload allows only blocking reads"); }

  Status SealBlock(uint64_t block, std::string& plain, std::string& sealed) const {
    const env::FileSlice& slice = plain_.file;
    const uint64_t from = block * kPlainBlockBytes;
    plain.resize(std::min(kPlainBlockBytes, slice.length - std::min(from, slice.length)));
    if (!plain.empty()) {
      const StatusOr<size_t> got = slice.file->ReadAt(slice.position + from, plain.data(), plain.size());
      if (!got.ok()) return UnavailableError("{}", Message(got.status()));
      if (*got < plain.size()) return UnavailableError("the local file was truncated during the upload");
    }
    plain.append(plain_.bytes, from - std::min(from, slice.length), kPlainBlockBytes - plain.size());
    sealed.clear();
    cipher_.Seal(block, plain, sealed);
    return OkStatus();
  }

  const ObjectCipher cipher_;
  const ObjectContent plain_;
  std::string tags_;
};

}  // namespace

StatusOr<ObjectContent> SealContent(const ObjectCipher& cipher, ObjectContent plain) {
  ObjectContent sealed;
  if (plain.file.length == 0) {
    DOHLE_RETURN_IF_ERROR(VerifyPlainCrc(plain, Crc32c(plain.bytes)));
    sealed.bytes = cipher.header();
    cipher.Seal(0, plain.bytes, sealed.bytes);
    sealed.crc32c = Crc32c(sealed.bytes);
  } else {
    const auto file = std::make_shared<SealedFile>(cipher, std::move(plain));
    DOHLE_ASSIGN_OR_RETURN(sealed.crc32c, file->Scan());
    sealed.file = {file, 0, *file->Size()};
  }
  return sealed;
}

}  // namespace dohle::object_store
