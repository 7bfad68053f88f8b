#include "operator/api/protections.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "lib/base/check.h"
#include "operator/api/field_tree.h"
#include "operator/k8s/object.h"

namespace dohle::api {
namespace {

using k8s::Json;

// Returns null if `object` is no object, or if it omits the field.
const Json& FieldOf(const Json& object, std::string_view name) {
  static const Json* const kOmitted = new Json();
  const auto found = object.find(name);
  return found == object.end() ? *kOmitted : *found;
}

bool IsProtection(const FieldNode& node) { return node.field.if_omitted == IfOmitted::kProtects; }

// Returns true if `value` is a protection in effect, or contains one that can outlast its neighbouring fields.
bool Protects(const FieldNode& node, const Json& value) {
  if (value.is_null()) return false;
  if (IsProtection(node)) return !EndsProtection(node.field, value);
  const auto contains_one = [&](const Json& object) {
    return std::ranges::any_of(node.children, [&](const FieldNode& child) {
      return child.field.while_same.empty() && Protects(child, FieldOf(object, child.field.name));
    });
  };
  return value.is_array() ? std::any_of(value.begin(), value.end(), contains_one) : contains_one(value);
}

std::string KeptSentence(const FieldNode& node, const std::string& path) {
  if (!IsProtection(node)) {
    return fmt::format(
        "{} is omitted but stays in effect, because it contains a protection. Copy it from status.effective "
        "into the spec, and end that protection explicitly.",
        path);
  }
  return fmt::format(
      "{} is omitted but stays in effect with its previous value. State it again, or end it with `{}: {}`.",
      path, node.field.name, node.field.off.empty() ? "{enabled: false}" : node.field.off);
}

void KeepFields(const FieldNode& parent, const std::string& prefix, const Json& earlier, Json& object,
                std::vector<std::string>& kept) {
  if (!earlier.is_object() || !(object.is_object() || object.is_null())) return;
  for (const FieldNode& node : parent.children) {
    const std::string name(node.field.name), path = prefix + "." + name;
    const std::string_view scope = node.field.while_same, key = node.field.list_key;
    const Json& before = FieldOf(earlier, name);
    if (before.is_null() || (!scope.empty() && FieldOf(earlier, scope) != FieldOf(object, scope))) continue;
    Json value = FieldOf(object, name);
    if (value.is_null() && node.shape != FieldNode::Shape::kGroup) {
      if (!Protects(node, before)) continue;
      value = before;
      kept.push_back(KeptSentence(node, path));
    } else if (value.is_array() && before.is_array() && !key.empty()) {
      for (Json& item : value) {
        const std::string item_path = fmt::format("{}[{}]", path, k8s::FindString(item, key));
        for (const Json& old : before) {
          if (FieldOf(old, key) == FieldOf(item, key)) KeepFields(node, item_path, old, item, kept);
        }
      }
    } else if (!IsProtection(node) || (Protects(node, before) && Protects(node, value))) {
      KeepFields(node, path, before, value, kept);
    }
    if (!value.is_null()) object[name] = std::move(value);
  }
}

// Returns the fields of `object` that KeepFields() may need later, or null if there are none.
Json RecordFields(const FieldNode& parent, const Json& object) {
  Json record;
  for (const FieldNode& node : parent.children) {
    const std::string name(node.field.name);
    const Json& value = FieldOf(object, name);
    if (value.is_null() || (IsProtection(node) && !Protects(node, value))) continue;
    Json nested = RecordFields(node, value);
    const auto has_record = [&](const Json& item) { return !RecordFields(node, item).is_null(); };
    const bool in_items = value.is_array() && std::any_of(value.begin(), value.end(), has_record);
    if (!IsProtection(node) && nested.is_null() && !in_items) continue;
    Json& recorded = record[name];
    if (node.shape != FieldNode::Shape::kGroup) recorded = value;
    if (!nested.is_null()) recorded.update(nested);
    // Server-side apply can turn an object that has lost its last field into null.
    if (IsProtection(node) && recorded.is_object()) recorded[std::string(kEnabledField.name)] = true;
  }
  return record;
}

// Removes the fields that neither are nor contain a protection, so that large specs cost little.
void PruneToProtections(FieldNode& node) {
  for (FieldNode& child : node.children) PruneToProtections(child);
  std::erase_if(node.children,
                [](const FieldNode& child) { return !IsProtection(child) && child.children.empty(); });
}

const FieldNode& ProtectionsOfKind(const k8s::Resource& resource) {
  static const std::vector<FieldNode>* const kTrees = [] {
    auto* trees = new std::vector<FieldNode>();
    for (const Kind& kind : Kinds()) PruneToProtections(trees->emplace_back(SpecTree(kind)));
    return trees;
  }();
  const Kind* kind = FindKind(resource);
  DOHLE_CHECK(kind != nullptr);
  return (*kTrees)[static_cast<size_t>(kind - Kinds().data())];
}

}  // namespace

Protections KeepProtections(const k8s::Resource& kind, const Json& earlier, Json* spec) {
  const FieldNode& root = ProtectionsOfKind(kind);
  std::vector<std::string> kept;
  KeepFields(root, "spec", earlier, *spec, kept);
  const Json record = RecordFields(root, *spec);
  return {record.is_null() ? "" : k8s::WriteJson(record), fmt::format("{}", fmt::join(kept, " "))};
}

Json WithProtections(const k8s::Resource& kind, Json object, Protections* protections) {
  if (!FieldOf(object, "spec").is_object()) return object;
  Protections found = KeepProtections(kind, FieldOf(FieldOf(object, "status"), "effective"), &object["spec"]);
  if (protections != nullptr) *protections = std::move(found);
  return object;
}

}  // namespace dohle::api
