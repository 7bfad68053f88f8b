#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "lib/base/crc32c.h"
#include "lib/env/memory_file.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/env/sim/sim_world.h"
#include "lib/object_store/key_ring.h"
#include "lib/object_store/open.h"
#include "lib/object_store/sealed_content.h"

namespace dohle::object_store {
namespace {

using ::testing::HasSubstr;

class EncryptingStoreTest : public ::testing::Test {
 protected:
  EncryptingStoreTest() { Write("/keys/one", key_); }

  template <typename T>
  T Wait(env::Task<T> task) {
    return env::RunInWorld(world_, *env_.executors[0], std::move(task)).value();
  }
  std::string Noise(size_t size) {
    std::string bytes(size, '\0');
    for (char& byte : bytes) byte = static_cast<char>(env_.random.Next());
    return bytes;
  }
  std::string NewKey() { return absl::Base64Escape(Noise(32)) + "\n"; }
  std::unique_ptr<ObjectStore> OpenWith(std::string keys) {
    return *Open(env_, {.url = "file:///store", .encryption_keys_dir = std::move(keys)});
  }
  // Also lets the time pass after which a store reads its keys again.
  void Write(const std::string& path, std::string_view content) {
    ASSERT_EQ(env_.file_system.CreateDirectories(env::ParentPath(path)), OkStatus());
    ASSERT_EQ(env_.file_system.WriteFileAtomically(path, content), OkStatus());
    world_.RunFor(absl::Seconds(5));
  }
  std::string Stored(const std::string& key) {
    return env_.file_system.ReadFileToString("/store/" + key).value_or("");
  }
  Status Create(std::string key, std::string bytes) {
    return Wait(store_->Create(std::move(key), {.bytes = std::move(bytes)}));
  }
  std::string Read(ObjectStore& store, std::string key, uint64_t position = 0, uint64_t bytes = UINT64_MAX) {
    const StatusOr<std::string> got = Wait(store.Get(std::move(key), position, bytes));
    return got.value_or(got.status().ToString());
  }

  env::SimWorld world_{1};
  env::Env& env_ = world_.AddNode("node").env();
  const std::string key_ = NewKey();
  const std::unique_ptr<ObjectStore> store_ = OpenWith("/keys");
};

TEST_F(EncryptingStoreTest, ReadsEveryRangeOfEncryptedAndPlainObjects) {
  constexpr uint64_t kEdges[] = {0, 1, 100, 65'535, 65'536, 65'537, 131'072, 300'000};
  for (const uint64_t size : kEdges) {
    const std::string plain = Noise(size);
    const auto file = std::make_shared<env::MemoryFile>("xyz" + plain);
    for (const uint64_t in_file : {uint64_t{0}, size / 2, size}) {
      for (const bool sealed : {true, false}) {
        // The key is reused, so store_ has an outdated header.
        ASSERT_EQ(Wait(store_->Delete("a")), OkStatus());
        ASSERT_EQ(Wait(OpenWith(sealed ? "/keys" : "")
                           ->Create("a", {{file, 3, in_file}, plain.substr(in_file), Crc32c(plain)})),
                  OkStatus());
        EXPECT_EQ(Stored("a").size(), sealed ? SealedSize(size) : size);
        if (size >= 100) EXPECT_EQ(Stored("a").find(plain.substr(0, 16)) == std::string::npos, sealed);
        ASSERT_TRUE(Read(*store_, "a") == plain);
        for (const uint64_t position : kEdges) {
          for (const uint64_t bytes : {1, 65'536}) {
            const std::string expected = plain.substr(std::min(position, size), bytes);
            ASSERT_TRUE(Read(*store_, "a", position, bytes) == expected) << size << " " << position;
            ASSERT_TRUE(Read(*OpenWith("/keys"), "a", position, bytes) == expected)
                << size << " " << position;
          }
        }
      }
    }
  }
}

TEST_F(EncryptingStoreTest, DamageIsNeverAKeyError) {
  ASSERT_EQ(Create("a", Noise(2 * kPlainBlockBytes)), OkStatus());
  ASSERT_EQ(Create("b", "other"), OkStatus());
  const std::string good = Stored("a"), header = good.substr(0, kSealedHeaderBytes);
  const std::string first = good.substr(header.size(), kSealedBlockBytes),
                    second = good.substr(header.size() + first.size());
  std::vector<std::string> damaged{header,     header + first,     header + second + first,
                                   good + "x", good.substr(0, 50), Stored("b")};
  for (size_t i = kSealedMagicBytes - 1; i <= kSealedHeaderBytes; ++i) damaged.emplace_back(good)[i] ^= 1;
  damaged.emplace_back(good).back() ^= 1;
  for (const std::string& bytes : damaged) {
    Write("/store/a", bytes);
    ASSERT_THAT(Read(*store_, "a").substr(0, 99), HasSubstr("DATA_LOSS: cannot read file:///store/a"));
  }
  Write("/store/a", header + first);
  EXPECT_THAT(Read(*store_, "a", kPlainBlockBytes, 1), HasSubstr("truncated"));
}

TEST_F(EncryptingStoreTest, RefusesPlainObjectsIfTheKeysRequireEncryption) {
  Write("/keys/require-encryption", "");
  ASSERT_EQ(Create("a", "genuine"), OkStatus());
  EXPECT_EQ(Read(*store_, "a"), "genuine");
  Write("/store/a", std::string(100'000, 'x'));
  for (const uint64_t position : {70'000, 0, 1}) {
    EXPECT_THAT(Read(*store_, "a", position, 10), HasSubstr("not encrypted"));
    EXPECT_THAT(Read(*OpenWith("/keys"), "a", position, 10), HasSubstr("not encrypted"));
  }
  EXPECT_THAT(Read(*OpenWith("/absent"), "a", 0, 10), HasSubstr("UNAUTHENTICATED"));
}

TEST_F(EncryptingStoreTest, NamesAMissingOrWrongKey) {
  ASSERT_EQ(Create("a", Noise(100'000)), OkStatus());
  Write("/wrong/one", NewKey());
  Write("/renamed/two", key_);
  for (const uint64_t position : {0, 70'000}) {
    EXPECT_THAT(Read(*OpenWith(""), "a", position, 10),
                HasSubstr("UNAUTHENTICATED: The encryption key 'one' is missing"));
    EXPECT_THAT(Read(*OpenWith("/wrong"), "a", position, 10),
                HasSubstr("UNAUTHENTICATED: The encryption key 'one' is wrong"));
    EXPECT_THAT(Read(*OpenWith("/absent"), "a", position, 10), HasSubstr("UNAUTHENTICATED"));
    EXPECT_EQ(Read(*OpenWith("/renamed"), "a", position, 10).size(), 10u);
  }
  EXPECT_TRUE(absl::IsUnauthenticated(Wait(OpenWith("/absent")->Create("b", {}))));
}

TEST_F(EncryptingStoreTest, RotatesKeysButRefusesAnOverwrittenOne) {
  ASSERT_EQ(Create("a", "old"), OkStatus());
  Write("/keys/one", NewKey());
  EXPECT_THAT(Create("b", "new").ToString(), HasSubstr("'one' is wrong"));
  Write("/keys/one", key_);
  Write("/keys/two", NewKey());
  EXPECT_THAT(Create("b", "new").ToString(), HasSubstr("active-key-name"));
  Write("/keys/active-key-name", "two\n");
  ASSERT_EQ(Create("b", "new"), OkStatus());
  EXPECT_EQ(KeyNameOf(Stored("b")).value_or(""), "two");
  EXPECT_EQ(Read(*store_, "a") + Read(*store_, "b"), "oldnew");
}

TEST_F(EncryptingStoreTest, RefusesWeakKeys) {
  for (const std::string& weak :
       std::vector<std::string>{"", "password", absl::Base64Escape(Noise(16)), std::string(44, 'x'),
                                absl::Base64Escape("The quick brown fox jumps over the lazy dog")}) {
    Write("/keys/one", weak);
    EXPECT_THAT(Create("a", "").ToString(), HasSubstr("openssl rand -base64 32"));
  }
}

TEST_F(EncryptingStoreTest, RefusesDamagedOrChangingContent) {
  Write("/local/file", "before");
  const std::shared_ptr<env::File> file = *env_.file_system.Open("/local/file", env::OpenMode::kReadWrite);
  EXPECT_TRUE(absl::IsUnavailable(Wait(store_->Create("a", {{file, 0, 6}, "", 1}))));
  EXPECT_TRUE(absl::IsUnavailable(Wait(store_->Create("a", {{}, "before", 1}))));
  EXPECT_EQ(Stored("a"), "");
  const ObjectContent sealed = *SealContent(ObjectCipher::New("one", key_, "a", 6), {{file, 0, 6}});
  ASSERT_EQ(file->WriteAt(0, "after!"), OkStatus());
  char buffer[200];
  EXPECT_FALSE(sealed.file.file->ReadAt(0, buffer, sizeof buffer).ok());
}

TEST_F(EncryptingStoreTest, KeyRingSharesTheFormat) {
  const KeyRing keys({{"one", key_}}, "");
  const std::string sealed = *keys.Seal("a", "value");
  EXPECT_NE(keys.Seal("a", "value")->substr(kSealedHeaderBytes), sealed.substr(kSealedHeaderBytes));
  EXPECT_EQ(keys.Open("a", sealed).value_or(""), "value");
  EXPECT_TRUE(absl::IsDataLoss(keys.Open("b", sealed).status()));
  EXPECT_TRUE(absl::IsDataLoss(keys.Open("a", "value").status()));
  Write("/store/a", sealed);
  EXPECT_EQ(Read(*store_, "a"), "value");
}

}  // namespace
}  // namespace dohle::object_store
