// Checks that random mistakes in a manifest never delete anything. The test runs the real manifest directory
// and API store with the schemas of the CRDs. Only the file system is simulated.

#include <gtest/gtest.h>

#include <algorithm>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>

#include "lib/base/log.h"
#include "operator/api/kinds.h"
#include "operator/k8s/object.h"
#include "operator/local/manifest_directory.h"
#include "operator/local/schema_validator.h"
#include "operator/local/testing/store_fixture.h"
#include "tests/support/test_scale.h"

namespace dohle::local {
namespace {

constexpr std::string_view kCorrectManifest = R"(apiVersion: dohle.dev/v1alpha1
kind: Cluster
metadata:
  name: main
spec:
  brokers: 3
---
# The orders of the shop.
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata:
  name: orders
  namespace: shop
spec:
  cluster: main
  config: {retention.ms: "604800000"}
---
apiVersion: dohle.dev/v1alpha1
kind: Topic
metadata: {name: clicks}
spec:
  cluster: main
  partitions: 6
)";

class ManifestMistakesTest : public StoreTest {
 protected:
  ManifestMistakesTest() {
    for (const api::Kind& kind : api::Kinds())
      store().AddRule(kind.resource, SchemaValidator::For(kind.resource).Rule());
    EXPECT_TRUE(node().env().file_system.CreateDirectories("/manifests").ok());
    log::SetLevel(log::Level::kWarning);  // Otherwise every applied document is logged.
  }
  ~ManifestMistakesTest() override { log::SetLevel(log::Level::kInfo); }

  void StartOperator() {
    manifests_ = std::make_unique<ManifestDirectory>(node().env(), store(), "/manifests");
  }
  // Writes the manifest, and scans it often enough for any delayed reaction.
  void Apply(std::string_view text) {
    world().RunFor(absl::Milliseconds(2));  // This gives the file a new modification time.
    ASSERT_TRUE(node().env().file_system.WriteFileAtomically("/manifests/all.yaml", text).ok());
    const auto scan = [](ManifestDirectory* manifests) -> env::Task<bool> {
      for (int i = 0; i < 3; ++i) co_await manifests->Synchronise();
      co_return true;
    };
    EXPECT_TRUE(Do(scan(manifests_.get())));
  }
  // Returns the resources that exist and are not being deleted, by their uids.
  std::map<std::string, std::pair<k8s::Resource, k8s::ObjectName>> Existing() {
    std::map<std::string, std::pair<k8s::Resource, k8s::ObjectName>> existing;
    for (const k8s::Resource& resource : {k8s::kClusters, k8s::kTopics}) {
      const k8s::ListPage page = Do(store().List(resource, {})).value();
      for (const k8s::Json& object : page.items) {
        const k8s::ObjectMeta meta = k8s::ReadMeta(object).value();
        if (!meta.deleting()) existing[meta.uid] = {resource, meta.name};
      }
    }
    return existing;
  }
  // Replaces the content of the store with the three resources of the correct manifest.
  void Reset() {
    for (const auto& [uid, object] : Existing())
      ASSERT_TRUE(Do(store().Delete(object.first, object.second, {})).ok());
    StartOperator();
    Apply(kCorrectManifest);
    ASSERT_TRUE(manifests_->errors().empty()) << ToString(manifests_->errors().front());
    original_ = Existing();
    ASSERT_EQ(original_.size(), 3U);
  }
  bool AllOriginalsExist() {
    const auto existing = Existing();
    return std::ranges::all_of(original_, [&](const auto& entry) { return existing.contains(entry.first); });
  }
  bool IsReportedAsInvalid() const {
    return std::ranges::any_of(manifests_->errors(), [](const ManifestError& error) {
      return error.message.find("is kept") == std::string::npos;
    });
  }

  // Returns the correct manifest with one character inserted, deleted or replaced.
  std::string RandomMistake() {
    constexpr std::string_view kSyntax = " \t\n\r#:-.,'\"[]{}&*!|>%?";
    env::Random& random = node().env().random;
    const char character =
        random.Below(2) == 0 ? kSyntax[random.Below(kSyntax.size())] : static_cast<char>(random.Below(256));
    std::string text(kCorrectManifest);
    const size_t position = random.Below(text.size());
    const uint64_t edit = random.Below(3);
    return text.replace(position, edit == 0 ? 0 : 1, edit == 1 ? 0 : 1, character);
  }

  std::unique_ptr<ManifestDirectory> manifests_;
  std::map<std::string, std::pair<k8s::Resource, k8s::ObjectName>> original_;
};

// The mistakes that leave the manifest valid are checked too, but they are not counted.
TEST_F(ManifestMistakesTest, SingleCharacterMistakesDeleteNothing) {
  std::cout << "DOHLE_SEED=" << env::TestSeed() << "\n";
  ASSERT_NO_FATAL_FAILURE(Reset());
  int valid = 0;
  for (int invalid = 0; invalid < Scaled(1'000, 10'000);) {
    const std::string text = RandomMistake();
    if (node().env().random.Below(20) == 0) StartOperator();
    const uint64_t version = store().version();
    Apply(text);
    ++(IsReportedAsInvalid() ? invalid : valid);
    ASSERT_LT(valid, invalid + 100) << "Most mistakes should be reported.";
    if (store().version() == version) continue;  // A deletion would have changed the version.
    ASSERT_TRUE(AllOriginalsExist()) << text;
    ASSERT_NO_FATAL_FAILURE(Reset());
  }
  EXPECT_TRUE(AllOriginalsExist());
  std::cout << "Another " << valid << " mistakes left the manifest valid.\n";
}

TEST_F(ManifestMistakesTest, TruncationAtAnyPositionDeletesNothing) {
  ASSERT_NO_FATAL_FAILURE(Reset());
  for (size_t length = 0; length < kCorrectManifest.size(); ++length) {
    Apply(kCorrectManifest.substr(0, length));
    ASSERT_TRUE(AllOriginalsExist()) << length;
  }
}

}  // namespace
}  // namespace dohle::local
