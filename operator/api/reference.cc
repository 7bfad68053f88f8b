#include "operator/api/reference.h"
#include "absl/strings/str_replace.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <span>
#include <utility>
#include <vector>

#include "operator/api/fields.h"
#include "operator/api/kinds.h"
#include "operator/api/writer.h"

namespace dohle::api {
namespace {

struct FieldRow {
  std::string path;
  std::string cells;  // The other columns of the Markdown table. The last one is the description.
};

struct Reference {
  std::vector<FieldRow> rows;
  std::vector<std::string> rule_messages;  // The messages of the validation rules, in order.
};

// Writes one row for each field. The fields of a nested object follow that object and have its path as a
// prefix.
class ReferenceWriter : public FieldVisitor {
 public:
  ReferenceWriter(std::string prefix, bool with_defaults, Reference& out)
      : prefix_(std::move(prefix)), with_defaults_(with_defaults), out_(out) {}

  void Scalar(const Field& field, std::optional<bool>& value) override {
    Row(field, "boolean", value ? fmt::format("{}", *value) : "");
  }
  void Scalar(const Field& field, std::optional<int64_t>& value) override {
    Row(field, Bounds(field), value ? fmt::format("{}", *value) : "");
  }
  void Scalar(const Field& field, std::optional<double>&) override { Row(field, "number", ""); }
  void Scalar(const Field& field, std::optional<std::string>& value) override {
    Row(field, field.form != nullptr && field.form->max_integer > 0 ? "string or integer" : "string",
        value.value_or(""));
  }
  void Time(const Field& field, int64_t&) override { Row(field, "time", ""); }
  void Choice(const Field& field, std::span<const std::string_view> names, size_t& index) override {
    Row(field, fmt::format("`{}`", fmt::join(names, "`, `")),
        index < names.size() ? std::string(names[index]) : "");
  }
  void Pairs(const Field& field, StringPairs&) override {
    const std::string_view values =
        field.rules.empty() ? "map of strings, numbers and booleans" : "map of strings and integers";
    Row(field, field.accepts_any_scalar ? values : "map of strings", "");
    std::vector<std::string_view> keys;
    for (const ForbiddenKey& forbidden : field.forbidden_keys) keys.push_back(forbidden.key);
    if (keys.empty()) return;
    out_.rows.back().cells += fmt::format(" The operator manages these keys, so you cannot set them: `{}`.",
                                          fmt::join(keys, "`, `"));
  }
  void Raw(const Field& field, RawJson& value) override {
    Row(field,
        field.type.starts_with("[]") ? fmt::format("list of {}s", field.type.substr(2))
                                     : std::string(field.type),
        value);
  }
  void Object(const Field& field, bool&, absl::FunctionRef<void(FieldVisitor&)> describe) override {
    if (!prefix_.empty()) Row(field, "object", "");
    Nested(field, "", describe);
  }
  void List(const Field& field, const ListAccess& list) override {
    Row(field, "list of objects", DefaultOf(field, list));
    Nested(field, "[]", list.describe_new);
    AddRuleMessages(field.item_rules);
  }

 private:
  static std::string Bounds(const Field& field) {
    const bool below = field.minimum && *field.minimum != INT32_MIN;
    const bool above = field.maximum && *field.maximum != INT32_MAX;
    if (below && above) return fmt::format("integer, {} to {}", *field.minimum, *field.maximum);
    return below ? fmt::format("integer, at least {}", *field.minimum) : "integer";
  }
  static std::string DefaultOf(const Field& field, const ListAccess& list) {
    nlohmann::json holder = nlohmann::json::object();
    Writer writer(holder);
    writer.List(field, list);
    return holder.empty() ? "" : holder.front().dump();
  }

  void Row(const Field& field, std::string_view type, std::string value) {
    std::string if_omitted = value.empty() ? "" : "`" + value + "`";
    if (field.if_omitted == IfOmitted::kKept || field.if_omitted == IfOmitted::kProtects)
      if_omitted = if_omitted.empty() ? "unchanged" : "unchanged; " + if_omitted + " if new";
    const std::string column = with_defaults_ ? (field.required ? "required" : if_omitted) + " | " : "";
    out_.rows.push_back({fmt::format("{}{}", prefix_, field.name),
                         fmt::format("{} | {}{}", type, column, DescriptionOf(field))});
    AddRuleMessages(field.rules);
  }
  void Nested(const Field& field, std::string_view suffix, absl::FunctionRef<void(FieldVisitor&)> describe) {
    ReferenceWriter writer(fmt::format("{}{}{}.", prefix_, field.name, suffix), with_defaults_, out_);
    describe(writer);
    if (prefix_.empty()) AddRuleMessages(field.rules);
  }
  void AddRuleMessages(std::span<const CelRule> rules) {
    if (!with_defaults_) return;
    for (const CelRule& rule : rules) {
      if (std::ranges::count(out_.rule_messages, rule.message) == 0)
        out_.rule_messages.emplace_back(rule.message);
    }
  }

  const std::string prefix_;
  const bool with_defaults_;
  Reference& out_;
};

// Returns the rows of the fields that are nested in the first of `rows`.
std::span<const FieldRow> NestedRows(std::span<const FieldRow> rows) {
  const std::string object = rows[0].path + ".";
  const std::string list = rows[0].path + "[].";
  size_t end = 1;
  while (end < rows.size() && (rows[end].path.starts_with(object) || rows[end].path.starts_with(list))) ++end;
  return rows.subspan(1, end - 1);
}

// Returns a text that is equal for objects with the same fields, and empty if the first row has no fields.
std::string ShapeOf(std::span<const FieldRow> rows) {
  std::string shape;
  for (const FieldRow& row : NestedRows(rows)) shape += row.path.substr(rows[0].path.size()) + row.cells;
  return shape;
}

// The object below which the reference lists the fields of one shape.
struct Home {
  std::string kind;
  std::string path;
};
using Homes = std::map<std::string, Home>;

// Lists the fields of each shape only once: in the first kind that has it, at the shortest path.
std::string Table(const std::string& kind, std::span<const FieldRow> rows, Homes& homes) {
  for (size_t i = 0; i < rows.size(); ++i) {
    Home& home = homes[ShapeOf(rows.subspan(i))];
    if (home.kind.empty() || (home.kind == kind && rows[i].path.size() < home.path.size()))
      home = {kind, rows[i].path};
  }
  std::string text;
  for (size_t i = 0; i < rows.size(); ++i) {
    text += fmt::format("| `{}` | {}", rows[i].path, rows[i].cells);
    const size_t nested = NestedRows(rows.subspan(i)).size();
    const Home& home = homes[ShapeOf(rows.subspan(i))];
    if (nested > 0 && (home.kind != kind || home.path != rows[i].path)) {
      text += fmt::format(" It has the fields of `{}`{}.", home.path,
                          home.kind == kind ? "" : " in a " + home.kind);
      i += nested;
    }
    text += " |\n";
  }
  return text;
}

std::string Section(const Kind& kind, Homes& homes) {
  const std::string name(kind.resource.kind);
  const std::string intro =
      fmt::format("## {}\n\nShort name `{}`. It has the {}.", name, kind.short_name,
                  kind.scale_field.empty() ? "subresource `status`" : "subresources `status` and `scale`");
  Reference reference;
  ReferenceWriter spec_writer("", true, reference);
  kind.describe_spec(spec_writer);
  Reference status_reference;
  ReferenceWriter status_writer("", false, status_reference);
  kind.describe_status(status_writer);
  for (const CelRule& rule : kind.rules) reference.rule_messages.emplace_back(rule.message);

  constexpr std::string_view kHead = "| field | type | if omitted | description |\n|---|---|---|---|\n";
  constexpr std::string_view kStatusHead = "| field | type | description |\n|---|---|---|\n";
  std::string text =
      fmt::format("{}\n\n{}{}\nThe API server rejects an invalid resource with one of these messages:\n\n",
                  intro, kHead, Table(name, reference.rows, homes));
  for (const std::string& rule_message : reference.rule_messages) text += fmt::format("- {}\n", rule_message);
  // The introduction states this once for all figures.
  const std::string status = absl::StrReplaceAll(Table(name, status_reference.rows, homes),
                                                 {{" It is absent while it is unknown.", ""}});
  return text + fmt::format("\n{}{}\n", kStatusHead, status);
}

}  // namespace

std::string CrdReference() {
  std::string text =
      "# Custom resources: every field\n\n"
      "`dohle-crd` generates this file from operator/api, so do not edit it. The definitions are in\n"
      "manifests/crds/*.yaml, with the group `dohle.dev` and the version `v1alpha1`.\n"
      "`kubectl explain cluster.spec` shows the same descriptions. A figure in a status is absent while it "
      "is unknown.\n\n";
  Homes homes;
  for (const Kind& kind : Kinds()) text += Section(kind, homes);
  text.pop_back();
  return text;
}

}  // namespace dohle::api
