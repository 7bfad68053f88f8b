#include "operator/api/field_tree.h"

#include <utility>

namespace dohle::api {
namespace {

class TreeBuilder : public FieldVisitor {
 public:
  void Scalar(const Field& field, std::optional<bool>&) override { AddValue(field); }
  void Scalar(const Field& field, std::optional<int64_t>&) override { AddValue(field); }
  void Scalar(const Field& field, std::optional<double>&) override { AddValue(field); }
  void Scalar(const Field& field, std::optional<std::string>&) override { AddValue(field); }
  void Time(const Field& field, int64_t&) override { AddValue(field); }
  void Choice(const Field& field, std::span<const std::string_view>, size_t&) override { AddValue(field); }
  void Pairs(const Field& field, StringPairs&) override { AddValue(field); }
  void Raw(const Field& field, RawJson&) override { AddValue(field); }
  void Object(const Field& field, bool& present, absl::FunctionRef<void(FieldVisitor&)> describe) override {
    AddParent(field, present ? FieldNode::Shape::kGroup : FieldNode::Shape::kOptionalObject, describe);
  }
  void List(const Field& field, const ListAccess& list) override {
    AddParent(field, FieldNode::Shape::kList, list.describe_new);
  }

  std::vector<FieldNode> TakeNodes() { return std::move(nodes_); }

 private:
  void AddValue(const Field& field) { nodes_.push_back({field, FieldNode::Shape::kValue, {}}); }
  void AddParent(const Field& field, FieldNode::Shape shape,
                 absl::FunctionRef<void(FieldVisitor&)> describe) {
    TreeBuilder builder;
    describe(builder);
    nodes_.push_back({field, shape, builder.TakeNodes()});
  }

  std::vector<FieldNode> nodes_;
};

}  // namespace

FieldNode SpecTree(const Kind& kind) {
  TreeBuilder builder;
  kind.describe_spec(builder);
  return std::move(builder.TakeNodes().front());
}

}  // namespace dohle::api
