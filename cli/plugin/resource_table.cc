#include "cli/plugin/resource_table.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "lib/base/aligned_text.h"
#include "operator/api/kinds.h"
#include "operator/api/time_text.h"
#include "operator/k8s/object.h"

namespace dohle::plugin {
namespace {

using k8s::FindString;
using k8s::Json;

// Returns the item of `list` that `selector` selects, which is `0` or has the form `?(@.KEY=="VALUE")`.
const Json* SelectItem(const Json& list, std::string_view selector) {
  if (!list.is_array() || list.empty()) return nullptr;
  if (selector == "0") return &list.front();
  constexpr size_t kKeyStart = std::string_view("?(@.").size();
  const std::string_view key = selector.substr(kKeyStart, selector.find("==") - kKeyStart);
  const size_t quote = selector.find('"');
  const std::string_view value = selector.substr(quote + 1, selector.rfind('"') - quote - 1);
  const auto item = std::ranges::find_if(list, [&](const Json& i) { return FindString(i, key) == value; });
  return item == list.end() ? nullptr : &*item;
}

// Evaluates the subset of JSONPath that api/kinds.cc uses. Returns null if there is no such value.
const Json* Evaluate(const Json& object, std::string_view path) {
  path.remove_prefix(1);  // A path starts with a dot.
  const size_t open = path.find('[');
  const Json* value = k8s::Find(object, path.substr(0, open));
  if (value == nullptr || open == std::string_view::npos) return value;
  const size_t close = path.find(']');
  const Json* item = SelectItem(*value, path.substr(open + 1, close - open - 1));
  return item == nullptr ? nullptr : Evaluate(*item, path.substr(close + 1));
}

std::string ColumnText(const Json& object, const api::Column& column, int64_t now_ms) {
  const Json* value = Evaluate(object, column.json_path);
  if (value == nullptr) return "";
  if (!value->is_string()) return k8s::WriteJson(*value);
  const auto& text = value->get_ref<const std::string&>();
  if (column.type != "date") return text;
  return api::ShortDuration((now_ms - k8s::ParseTime(text).value_or(now_ms)) / 1000);
}

std::vector<api::Column> ColumnsOf(const k8s::Resource& resource) {
  if (const api::Kind* kind = api::FindKind(resource)) return {kind->columns.begin(), kind->columns.end()};
  const api::Column age{"Age", "date", ".metadata.creationTimestamp"};
  if (resource != k8s::kPods) return {age};
  return {{"Ready", "string", R"(.status.conditions[?(@.type=="Ready")].status)"},
          {"Restarts", "integer", ".status.containerStatuses[0].restartCount"},
          {"Address", "string", ".status.podIP"},
          age};
}

}  // namespace

std::string ResourceTable(const k8s::Resource& resource, const std::vector<Json>& objects, int64_t now_ms) {
  // Local mode lists the objects of all namespaces together.
  const bool several_namespaces = std::ranges::any_of(
      objects, [&](const Json& object) { return k8s::NameOf(object).ns != k8s::NameOf(objects.front()).ns; });
  std::vector<TextRow> rows = {{"NAME"}};
  for (const Json& object : objects) {
    const k8s::ObjectName name = k8s::NameOf(object);
    rows.push_back({several_namespaces ? k8s::ToString(name) : name.name});
  }
  for (const api::Column& column : ColumnsOf(resource)) {
    if (column.wide) continue;
    rows[0].push_back(absl::AsciiStrToUpper(std::string(column.name)));
    for (size_t i = 0; i < objects.size(); ++i) rows[i + 1].push_back(ColumnText(objects[i], column, now_ms));
  }
  return AlignedText(rows);
}

}  // namespace dohle::plugin
