#include "operator/k8s/object_filter.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "lib/base/heap.h"
#include "operator/k8s/object.h"

namespace dohle::k8s {
namespace {

std::string Filtered(ObjectFilter::Layout layout, std::string_view text, size_t piece_bytes) {
  ObjectFilter filter(layout);
  std::string out;
  for (size_t at = 0; at < text.size(); at += piece_bytes) filter.Feed(text.substr(at, piece_bytes), out);
  return out;
}

// Returns an object whose metadata follows `data`, which contains decoys.
std::string ObjectWithData(const std::string& data) {
  return R"({"data":{"name":"x","metadata":{"name":"y"},"v":)" + data +
         R"(},"metadata":{"labels":{"name":"z"},"name":"a","namespace":"n","resourceVersion":"7"}})";
}

std::string ArrayOfCopies(const std::string& element, int count) {
  std::string text = "[" + element;
  for (int i = 1; i < count; ++i) text += "," + element;
  return text + "]";
}

TEST(ObjectFilterTest, PassesOrdinaryResponsesUnchangedInAnyPieces) {
  const std::string object = ObjectWithData(R"(["}\"]\\", {"\\": [1, null]}])");
  const std::string list =
      R"({"items": [)" + object + ",\n" + object + R"(], "metadata": {"continue": "{"}})";
  const std::string event = R"({"type":"ADDED","object":)" + object + "}\n";
  for (const size_t piece : {1, 2, 7, 1000}) {
    EXPECT_EQ(Filtered(ObjectFilter::Layout::kObject, object, piece), object);
    EXPECT_EQ(Filtered(ObjectFilter::Layout::kList, list, piece), list);
    EXPECT_EQ(Filtered(ObjectFilter::Layout::kWatch, event + event, piece), event + event);
  }
}

TEST(ObjectFilterTest, ReplacesOnlyTheExpensiveObjectsOfAList) {
  for (const std::string& data : {ArrayOfCopies("{}", 40'000), '"' + std::string(5 << 20, 'x') + '"',
                                  std::string(70, '[') + std::string(70, ']')}) {
    const std::string text = R"({"items":[)" + ObjectWithData(data) + "," + ObjectWithData("1") + "]}";
    const Json list = ReadJson(Filtered(ObjectFilter::Layout::kList, text, 4099));
    const Json& items = FindList(list, "items");
    ASSERT_EQ(items.size(), 2U);
    EXPECT_EQ(ToString(NameOf(items[0])), "n/a");
    EXPECT_EQ(FindString(items[0], "metadata.resourceVersion"), "7");
    EXPECT_TRUE(absl::IsFailedPrecondition(ReadMeta(items[0]).status()));
    EXPECT_TRUE(ReadMeta(items[1]).ok());
  }
}

TEST(ObjectFilterTest, APlaceholderIdentifiesTheTopicOfATopic) {
  const std::string text = R"({"spec":{"config":{"topicName":"decoy","v":)" + ArrayOfCopies("{}", 40'000) +
                           R"(},"topicName":"orders"},"status":{"clusterId":"one"}})";
  const Json placeholder = ReadJson(Filtered(ObjectFilter::Layout::kObject, text, 4099));
  EXPECT_FALSE(CheckNotPlaceholder(placeholder).ok());
  EXPECT_EQ(FindString(placeholder, "spec.topicName"), "orders");
  EXPECT_EQ(FindString(placeholder, "status.clusterId"), "one");
}

TEST(ObjectFilterTest, APlaceholderHasAllFinalizersOrNone) {
  for (const int count : {2, 500}) {
    const std::string text = R"({"metadata":{"deletionTimestamp":"now","finalizers":)" +
                             ArrayOfCopies(R"("a/b")", count) + R"(,"labels":{"c":"d"},"name":"a"},"v":)" +
                             ArrayOfCopies("{}", 40'000) + "}";
    const Json placeholder = ReadJson(Filtered(ObjectFilter::Layout::kObject, text, 7));
    EXPECT_EQ(FindString(placeholder, "metadata.deletionTimestamp"), "now");
    EXPECT_EQ(WriteJson(FindList(placeholder, "metadata.finalizers")),
              count == 2 ? R"(["a/b","a/b"])" : "[]");
  }
}

TEST(ObjectFilterTest, BothEstimatesCoverTheAllocatedMemory) {
  for (const char* element : {"{}", "[]", "0", R"("")", R"({"a":{"b":""}})", R"("a text of some length")"}) {
    const std::string text = ObjectWithData(ArrayOfCopies(element, 4100));
    ObjectFilter filter(ObjectFilter::Layout::kObject);
    std::string out;
    filter.Feed(text, out);
    const int64_t before = AllocatedHeapBytes();
    const Json parsed = ReadJson(text);
    const int64_t allocated = AllocatedHeapBytes() - before;
    EXPECT_GE(static_cast<int64_t>(filter.passed_bytes()) * 11 / 10, allocated) << element;
    EXPECT_GE(static_cast<int64_t>(ParsedBytes(parsed)) * 11 / 10, allocated) << element;
  }
}

}  // namespace
}  // namespace dohle::k8s
