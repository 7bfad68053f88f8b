// Checks the promises of object_store.h. By default, the store is a temporary directory.
// tests/object_stores/test_contract.py runs the same tests against servers.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "lib/base/crc32c.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/run_and_wait.h"
#include "lib/object_store/open.h"
#include "lib/object_store/testing/fake_file.h"
#include "lib/object_store/testing/test_options.h"

namespace dohle::object_store {
namespace {

class ObjectStoreContractTest : public ::testing::Test {
 protected:
  void SetUp() override {
    posix_.Start();
    if (options_.url.empty()) options_.url = "file://" + directory_;
    options_.url += "/" + name_;
    auto opened = Open(posix_.env(), options_);
    ASSERT_EQ(opened.status(), OkStatus());
    store_ = std::move(*opened);
  }
  void TearDown() override { EXPECT_EQ(posix_.env().file_system.RemoveRecursively(directory_), OkStatus()); }

  template <typename T>
  T Wait(env::Task<T> task) {
    return env::RunAndWait(*posix_.env().executors[0], std::move(task));
  }
  Status Create(std::string key, ObjectContent content) {
    return Wait(store_->Create(std::move(key), std::move(content)));
  }
  // Returns the bytes, or the name of the error.
  std::string Get(std::string key, uint64_t position = 0, uint64_t max_bytes = UINT64_MAX) {
    const StatusOr<std::string> got = Wait(store_->Get(std::move(key), position, max_bytes));
    return got.value_or(absl::IsNotFound(got.status()) ? "NOT_FOUND" : got.status().ToString());
  }
  // Returns "KEY=SIZE" for the objects of all pages.
  std::vector<std::string> List(const std::string& prefix) {
    std::vector<std::string> found;
    for (std::string token;;) {
      const StatusOr<ObjectPage> page = Wait(store_->List(prefix, token));
      if (!page.ok()) return {page.status().ToString()};
      EXPECT_LE(page->objects.size(), 1000u);
      for (const ObjectInfo& object : page->objects)
        found.push_back(fmt::format("{}={}", object.key, object.size_bytes));
      token = page->next_token;
      if (token.empty()) return found;
    }
  }
  // Creates the objects concurrently. Each contains the last digit of its index.
  std::vector<Status> CreateAll(const std::vector<std::string>& keys) {
    std::vector<Status> results(keys.size());
    const auto record = [](env::Task<Status> call, Status& result) -> env::Task<void> {
      result = co_await std::move(call);
    };
    Wait(env::ForEachBounded(keys.size(), 8, [&](size_t i) {
      return record(store_->Create(keys[i], {.bytes = std::to_string(i % 10)}), results[i]);
    }));
    return results;
  }
  static std::string Numbers(size_t size) {
    std::string text;
    while (text.size() < size) text += std::to_string(text.size()) + std::string(1000, '\0');
    return text.substr(0, size);
  }

  env::PosixEnv posix_{{.event_loops = 1, .own_process = false}};
  const std::string name_ = fmt::format("dohle-contract-{:x}", posix_.env().random.Next());
  const std::string directory_ = env::JoinPath(::testing::TempDir(), name_);
  Options options_ = OptionsOfTest();
  std::unique_ptr<ObjectStore> store_;
};

TEST_F(ObjectStoreContractTest, ReadsRanges) {
  ASSERT_EQ(Create("a/b_c-d.e", {.bytes = "0123456789"}), OkStatus());
  EXPECT_EQ(Get("a/b_c-d.e"), "0123456789");
  EXPECT_EQ(Get("a/b_c-d.e", 0, 10), "0123456789");
  EXPECT_EQ(Get("a/b_c-d.e", 0, 1), "0");
  EXPECT_EQ(Get("a/b_c-d.e", 3, 4), "3456");
  EXPECT_EQ(Get("a/b_c-d.e", 9), "9");
  EXPECT_EQ(Get("a/b_c-d.e", 10, 5), "");
  EXPECT_EQ(Get("a/b_c-d.e", 11, 5), "");
}

TEST_F(ObjectStoreContractTest, IgnoresTheContentOfABuffer) {
  ASSERT_EQ(Create("digits", {{}, "0123456789"}), OkStatus());
  EXPECT_EQ(Wait(store_->GetInto("digits", 3, 4, std::string(100, 'x'))).value_or("failed"), "3456");
  EXPECT_EQ(Wait(store_->GetInto("digits", 10, 4, std::string(100, 'x'))).value_or("failed"), "");
}

TEST_F(ObjectStoreContractTest, StoresAnEmptyObject) {
  ASSERT_EQ(Create("empty", {}), OkStatus());
  EXPECT_EQ(Get("empty"), "");
  EXPECT_THAT(List(""), ::testing::ElementsAre("empty=0"));
}

TEST_F(ObjectStoreContractTest, StreamsAFileAndItsTrailer) {
  const std::string bytes = Numbers(5'000'000);
  const std::string expected = bytes.substr(7, 4'900'000) + "trailer";
  const env::FileSlice slice{std::make_shared<FakeFile>(bytes), 7, 4'900'000};
  ASSERT_EQ(Create("checked", {slice, "trailer", Crc32c(expected)}), OkStatus());
  ASSERT_EQ(Create("unchecked", {slice, "trailer"}), OkStatus());
  EXPECT_TRUE(Get("checked") == expected);
  EXPECT_TRUE(Get("unchecked", 1'000'001, 3'000'000) == expected.substr(1'000'001, 3'000'000));
}

TEST_F(ObjectStoreContractTest, CreatesNothingFromDamagedContent) {
  const auto file = std::make_shared<FakeFile>(Numbers(3'000'000));
  EXPECT_EQ(Create("large", {{file, 0, 3'000'000}, "", 1}).code(), StatusCode::kUnavailable);
  EXPECT_EQ(Create("truncated", {{file, 0, 3'000'001}}).code(), StatusCode::kUnavailable);
  EXPECT_EQ(Create("small", {{}, "x", 1}).code(), StatusCode::kUnavailable);
  EXPECT_EQ(Create("empty", {{}, "", 1}).code(), StatusCode::kUnavailable);
  // A server that accepts an aborted upload needs some time to show it.
  ASSERT_EQ(Create("intact", {{file, 0, 3'000'000}}), OkStatus());
  EXPECT_THAT(List(""), ::testing::ElementsAre("intact=3000000"));
}

TEST_F(ObjectStoreContractTest, NeverReplacesAnObject) {
  ASSERT_EQ(Create("key", {.bytes = "first"}), OkStatus());
  EXPECT_EQ(Create("key", {.bytes = "second"}).code(), StatusCode::kAlreadyExists);
  ASSERT_EQ(Get("key"), "first");
  EXPECT_EQ(Create("key", {.bytes = Numbers(2'000'000)}).code(), StatusCode::kAlreadyExists);
  EXPECT_EQ(Get("key"), "first");
}

TEST_F(ObjectStoreContractTest, ARaceHasOneWinner) {
  for (const char* key : {"race/1", "race/2", "race/3"}) {
    const std::vector<Status> results = CreateAll(std::vector<std::string>(8, key));
    ASSERT_EQ(std::ranges::count(results, OkStatus()), 1);
    EXPECT_EQ(Get(key), std::to_string(std::ranges::find(results, OkStatus()) - results.begin()));
  }
}

TEST_F(ObjectStoreContractTest, DeletesIdempotently) {
  EXPECT_EQ(Get("a/b/c"), "NOT_FOUND");
  EXPECT_THAT(List(""), ::testing::IsEmpty());
  ASSERT_EQ(Create("a/b/c", {.bytes = "old"}), OkStatus());
  EXPECT_EQ(Wait(store_->Delete("a/b/c")), OkStatus());
  EXPECT_EQ(Wait(store_->Delete("a/b/c")), OkStatus());
  EXPECT_EQ(Get("a/b/c"), "NOT_FOUND");
  EXPECT_THAT(List(""), ::testing::IsEmpty());
  ASSERT_EQ(Create("a/b/c", {.bytes = "new"}), OkStatus());
  EXPECT_EQ(Get("a/b/c"), "new");
}

TEST_F(ObjectStoreContractTest, ListsAPrefixInOrder) {
  ASSERT_THAT(CreateAll({"a/z", "a-b", "a/b/c", "ab/c", "B"}), ::testing::Each(OkStatus()));
  EXPECT_THAT(List(""), ::testing::ElementsAre("B=1", "a-b=1", "a/b/c=1", "a/z=1", "ab/c=1"));
  EXPECT_THAT(List("a/"), ::testing::ElementsAre("a/b/c=1", "a/z=1"));
  EXPECT_THAT(List("none/"), ::testing::IsEmpty());
}

TEST_F(ObjectStoreContractTest, ListsSeveralPages) {
  std::vector<std::string> keys;
  keys.reserve(1010);
  for (int i = 0; i < 1010; ++i) keys.push_back(fmt::format("many/{}/0/{:04}", i / 335, i));
  ASSERT_THAT(CreateAll(keys), ::testing::Each(OkStatus()));
  for (std::string& key : keys) key += "=1";
  EXPECT_THAT(List("many/"), ::testing::ContainerEq(keys));
}

TEST_F(ObjectStoreContractTest, RefusesKeysOutsideThePrefix) {
  for (const char* key : {"", "../x", "/x", "a//b", "x?acl"}) {
    EXPECT_FALSE(Create(key, {.bytes = "x"}).ok()) << key;
    EXPECT_FALSE(Wait(store_->Delete(key)).ok()) << key;
    EXPECT_THAT(Get(key), ::testing::HasSubstr("invalid"));
  }
  EXPECT_FALSE(Wait(store_->List("../", "")).ok());
}

TEST_F(ObjectStoreContractTest, FailsAfterStopAndNamesTheObject) {
  store_->Stop();
  EXPECT_EQ(Create("key", {}),
            absl::CancelledError("cannot create " + options_.url + "/key: the store is stopped"));
}

}  // namespace
}  // namespace dohle::object_store
