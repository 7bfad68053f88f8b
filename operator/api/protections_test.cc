#include "operator/api/protections.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <nlohmann/json.hpp>

#include "operator/api/decode.h"
#include "operator/api/field_tree.h"
#include "operator/k8s/object.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;
using ::testing::HasSubstr;

// Calls `visit` with the chain of nodes from below `spec` to each field.
using Chain = std::vector<const FieldNode*>;
void WalkFields(const FieldNode& parent, Chain chain, const std::function<void(const Chain&)>& visit) {
  for (const FieldNode& node : parent.children) {
    chain.push_back(&node);
    visit(chain);
    WalkFields(node, chain, visit);
    chain.pop_back();
  }
}

// Returns the JSON pointer of the field. It leads through the first item of each list.
std::string PointerOf(const Chain& chain) {
  std::string pointer;
  for (const FieldNode* node : chain) {
    pointer += "/" + std::string(node->field.name);
    if (node->shape == FieldNode::Shape::kList && node != chain.back()) pointer += "/0";
  }
  return pointer;
}

// Resolves `spec` as the successor of `before`.
Json AfterEdit(const k8s::Resource& kind, Json before, Json spec, std::string* kept = nullptr) {
  const Protections earlier = KeepProtections(kind, Json(), &before);
  const Protections now = KeepProtections(kind, k8s::ReadJson(earlier.in_effect), &spec);
  if (kept != nullptr) *kept = now.kept;
  return spec;
}

ClusterSpec ClusterAfterEdit(const char* before, const char* spec) {
  return DecodeClusterSpec({{"spec", AfterEdit(k8s::kClusters, k8s::ReadJson(before), k8s::ReadJson(spec))}})
      .value;
}

TEST(ProtectionsTest, EveryOptionalObjectAndListDeclaresWhatItsRemovalMeans) {
  for (const Kind& kind : Kinds()) {
    WalkFields(SpecTree(kind), {}, [&](const Chain& chain) {
      const FieldNode& node = *chain.back();
      SCOPED_TRACE(std::string(kind.resource.kind) + PointerOf(chain));
      const bool is_switch =
          node.shape == FieldNode::Shape::kOptionalObject || node.shape == FieldNode::Shape::kList;
      EXPECT_FALSE(is_switch && !node.field.required && node.field.if_omitted == IfOmitted::kUndeclared)
          << "Set Field::if_omitted.";
      if (node.field.if_omitted != IfOmitted::kProtects) return;
      EXPECT_EQ(node.shape,
                node.field.off.empty() ? FieldNode::Shape::kOptionalObject : FieldNode::Shape::kValue)
          << "A protection must be an optional object, or have Field::off.";
      for (const FieldNode* parent : chain)
        EXPECT_FALSE(parent->shape == FieldNode::Shape::kList && parent->field.list_key.empty());
    });
  }
}

void ExpectOnlyAValueEnds(const Kind& kind, const Chain& chain) {
  const Field& field = chain.back()->field;
  const Json::json_pointer pointer(PointerOf(chain));
  SCOPED_TRACE(std::string(kind.resource.kind) + pointer.to_string());
  Json on, with_null, off;
  on[pointer] = field.off.empty() ? Json::object() : Json("value");
  with_null[pointer] = nullptr;
  off[pointer] = k8s::ReadJson(field.off.empty() ? R"({"enabled":false})" : field.off);
  Json removed = on;
  removed[pointer.parent_pointer()].erase(pointer.back());
  std::vector<Json> omissions = {with_null, removed};
  if (field.while_same.empty()) omissions.push_back(Json::object());
  std::string kept;
  for (const Json& spec : omissions) {
    Json resolved = AfterEdit(kind.resource, on, spec, &kept);
    EXPECT_FALSE(resolved[pointer].is_null()) << spec;
    EXPECT_THAT(kept, HasSubstr("stays in effect")) << spec;
  }
  EXPECT_EQ(AfterEdit(kind.resource, on, off, &kept), off);
  EXPECT_EQ(kept, "");
  EXPECT_EQ(AfterEdit(kind.resource, off, removed, &kept), removed);
  EXPECT_EQ(kept, "");
}

TEST(ProtectionsTest, OnlyAnExplicitValueEndsAnyProtection) {
  int protections = 0;
  for (const Kind& kind : Kinds()) {
    WalkFields(SpecTree(kind), {}, [&](const Chain& chain) {
      if (chain.back()->field.if_omitted != IfOmitted::kProtects) return;
      ExpectOnlyAValueEnds(kind, chain);
      ++protections;
    });
  }
  EXPECT_GT(protections, 20);
}

TEST(ProtectionsTest, AnEndedProtectionIsDecodedAsAbsent) {
  const Decoded<ClusterSpec> decoded = DecodeClusterSpec(k8s::ReadJson(R"({"spec":{
    "authorization":{"enabled":false,"superUsers":["a"]},"maintenance":{"enabled":false},"rack":{"topologyKey":""},
    "listeners":[{"name":"a","tls":{"enabled":true},"authentication":{"enabled":false},"networkPolicyPeers":[{}]}]}})"),
                                                         UnknownFields::kRejected);
  EXPECT_EQ(ToString(decoded.errors), "");
  ClusterSpec expected;
  expected.listeners[0].name = "a";
  expected.listeners[0].tls.emplace();
  EXPECT_TRUE(decoded.value == expected);
}

TEST(ProtectionsTest, ListenersAreMatchedByName) {
  const ClusterSpec spec = ClusterAfterEdit(R"({"listeners":[{"name":"a","tls":{}},{"name":"b","tls":{}}]})",
                                            R"({"listeners":[{"name":"c"},{"name":"a"}]})");
  ASSERT_EQ(spec.listeners.size(), 2u);
  EXPECT_FALSE(spec.listeners[0].tls);
  EXPECT_TRUE(spec.listeners[1].tls);
}

TEST(ProtectionsTest, CredentialsAreNotSentToAnotherSource) {
  constexpr char kBefore[] =
      R"({"link":{"bootstrapServers":"a:1","authentication":{"type":"SCRAMSHA512","secretName":"s"}}})";
  EXPECT_TRUE(ClusterAfterEdit(kBefore, R"({"link":{"bootstrapServers":"a:1"}})").link->authentication);
  EXPECT_FALSE(ClusterAfterEdit(kBefore, R"({"link":{"bootstrapServers":"b:1"}})").link->authentication);
}

}  // namespace
}  // namespace dohle::api
