#include "operator/strimzi/source.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/text_list.h"
#include "operator/k8s/object.h"

namespace dohle::strimzi {
namespace {

constexpr int64_t kMaxCount = 65'535;

void ReportUnsettled(const Ledger& ledger, const Field& field) {
  const Json* value = &field.Peek();
  if (!field.present() || ledger.settled.contains(value)) return;
  if (!ledger.opened.contains(value)) {
    field.Report(Outcome::kNotConverted,
                 "Dohle has no equivalent of this field or of its value. Check whether you depend on it.");
    return;
  }
  for (const Field& child : value->is_array() ? field.Items() : field.Members())
    ReportUnsettled(ledger, child);
}

}  // namespace

Field::Field(Ledger& ledger, const Json* value, std::string path, std::string key)
    : ledger_(&ledger),
      value_(value != nullptr && value->is_null() ? nullptr : value),
      path_(std::move(path)),
      key_(std::move(key)) {}

Field Field::operator[](std::string_view key) const {
  const Json* child = nullptr;
  if (Peek().is_object()) {
    ledger_->opened.insert(value_);
    if (const auto found = value_->find(key); found != value_->end()) child = &*found;
  }
  const bool plain = !key.empty() && key.find_first_of("./ ") == std::string_view::npos;
  std::string path = plain ? fmt::format("{}{}{}", path_, path_.empty() ? "" : ".", key)
                           : fmt::format("{}[\"{}\"]", path_, key);
  return Field(*ledger_, child, std::move(path), std::string(key));
}

std::vector<Field> Field::Members() const {
  std::vector<Field> members;
  if (!Peek().is_object()) return members;
  ledger_->opened.insert(value_);
  for (auto it = value_->begin(); it != value_->end(); ++it) {
    if (!it->is_null()) members.push_back((*this)[it.key()]);
  }
  return members;
}

std::vector<Field> Field::Items() const {
  std::vector<Field> items;
  if (!Peek().is_array()) return items;
  ledger_->opened.insert(value_);
  for (const Json& item : *value_) {
    std::string path = fmt::format("{}[{}]", path_, items.size());
    items.emplace_back(*ledger_, &item, std::move(path));
  }
  return items;
}

const Json& Field::Peek() const {
  static const Json* const kNull = new Json();
  return present() ? *value_ : *kNull;
}

std::string Field::PeekString() const { return Peek().is_string() ? value_->get<std::string>() : ""; }

void Field::Settle() const { ledger_->settled.insert(value_); }

std::optional<std::string> Field::TakeString() const {
  if (!Peek().is_string()) return std::nullopt;
  Settle();
  return PeekString();
}

std::optional<int32_t> Field::TakeCount() const {
  const int64_t count = Peek().is_number_integer() ? value_->get<int64_t>() : -1;
  if (count < 0 || count > kMaxCount) return std::nullopt;
  Settle();
  return static_cast<int32_t>(count);
}

std::optional<bool> Field::TakeBool() const {
  if (!Peek().is_boolean()) return std::nullopt;
  Settle();
  return value_->get<bool>();
}

bool Field::TakeIfEqual(const Json& value) const {
  if (Peek() != value) return false;
  Settle();
  return true;
}

void Field::CopyTo(Json& target, std::string_view path) const {
  if (!present()) return;
  Settle();
  At(target, path) = *value_;
}

void Field::Report(Outcome outcome, std::string_view advice) const {
  if (!present()) return;
  Settle();
  Remark(outcome, advice);
}

void Field::Remark(Outcome outcome, std::string_view advice) const {
  ledger_->findings.push_back({outcome, ledger_->object, path_, std::string(advice)});
}

Source::Source(const Json& object, const std::string& default_ns)
    : object_(object),
      ns_(k8s::FindString(object, "metadata.namespace", default_ns)),
      name_(k8s::FindString(object, "metadata.name")) {
  const std::string kind = k8s::FindString(object, "kind", "Object");
  ledger_.object = kind + " " + k8s::ToString({ns_, name_.empty() ? "without a name" : name_});
  const Field version = root()["apiVersion"];
  // Only these two kinds have the same fields in the older versions.
  const bool older =
      (kind == "KafkaTopic" || kind == "KafkaUser") &&
      (version.TakeIfEqual("kafka.strimzi.io/v1beta1") || version.TakeIfEqual("kafka.strimzi.io/v1alpha1"));
  if (older || version.TakeIfEqual("kafka.strimzi.io/v1") || version.TakeIfEqual("kafka.strimzi.io/v1beta2"))
    kind_ = root()["kind"].TakeString().value_or("");
}

std::vector<Finding> Source::Finish() {
  ReportUnsettled(ledger_, root());
  // A field that several pools or listeners inherit is converted more than once.
  std::set<std::pair<std::string, std::string>> seen;
  std::erase_if(ledger_.findings, [&](const Finding& f) { return !seen.emplace(f.path, f.advice).second; });
  return std::move(ledger_.findings);
}

Json& At(Json& object, std::string_view path) {
  Json* value = &object;
  for (const std::string_view key : NonEmptyParts(path, '.')) {
    if (!value->is_object()) *value = Json::object();
    value = &(*value)[std::string(key)];
  }
  return *value;
}

}  // namespace dohle::strimzi
