#include "operator/api/fields.h"

#include <algorithm>
#include <array>

namespace dohle::api {
namespace {

constexpr std::array<std::string_view, 2> kDeletionPolicies = {"Delete", "Retain"};
constexpr std::array<std::string_view, 2> kAdoptionPolicies = {"Adopt", "Refuse"};
constexpr std::array<std::string_view, 2> kKeyOrders = {"Strict", "Relaxed"};
constexpr std::array<std::string_view, 4> kListenerTypes = {"internal", "nodePort", "loadBalancer",
                                                            "gateway"};
constexpr std::array<std::string_view, 3> kConditionStatuses = {"True", "False", "Unknown"};

void DescribeCondition(FieldVisitor& v, Condition& c) {
  v.PlainText({.name = "type", .doc = "The type of the condition, such as `Ready`.", .required = true},
              c.type);
  v.TextChoice({.name = "status", .doc = "Whether the condition is true.", .required = true},
               kConditionStatuses, c.status);
  v.PlainText({.name = "reason", .doc = "The reason as one CamelCase word, for use by programs."}, c.reason);
  v.PlainText({.name = "message", .doc = "An explanation for people, with the remedy if there is one."},
              c.message);
  v.Integer64(
      {.name = "observedGeneration", .doc = "The generation of the spec that the condition describes."},
      c.observed_generation);
  v.Time({.name = "lastTransitionTime", .doc = "The time at which the condition's status last changed."},
         c.last_transition_time_ms);
}

}  // namespace

void FieldVisitor::Integer32(const Field& field, int32_t& value) {
  std::optional<int32_t> optional = value;
  OptionalInteger32(field, optional);
  value = optional.value_or(value);
}

void FieldVisitor::OptionalInteger32(const Field& field, std::optional<int32_t>& value) {
  Field bounded = field;
  if (!bounded.minimum) bounded.minimum = INT32_MIN;
  if (!bounded.maximum) bounded.maximum = INT32_MAX;
  int64_t wide = value.value_or(0);
  bool present = value.has_value();
  Integer(bounded, wide, present);
  if (present) value = static_cast<int32_t>(wide);
}

void FieldVisitor::Integer64(const Field& field, int64_t& value) {
  bool present = true;
  Integer(field, value, present);
}

void FieldVisitor::ObservedBoolean(const Field& field, Observed<bool>&) {
  bool example = false;
  Boolean(field, example);
}

void FieldVisitor::ObservedNumber(const Field& field, Observed<double>&) {
  double example = 0;
  Number(field, example);
}

void FieldVisitor::ObservedInteger(const Field& field, Observed<int64_t>& value) {
  bool present = value.known();
  int64_t plain = present ? *value.get() : 0;
  Integer(field, plain, present);
  if (present) value = Observed(plain);
}

void FieldVisitor::NonZeroInteger32(const Field& field, int32_t& value) {
  std::optional<int32_t> set = value == 0 ? std::nullopt : std::optional(value);
  OptionalInteger32(field, set);
  value = set.value_or(0);
}

void FieldVisitor::PlainText(const Field& field, std::string& value) {
  bool present = !value.empty();
  Text(field, value, present);
}

void FieldVisitor::OptionalText(const Field& field, std::optional<std::string>& value) {
  bool present = value.has_value();
  std::string text = value.value_or("");
  Text(field, text, present);
  if (present) value = std::move(text);
}

void FieldVisitor::TextChoice(const Field& field, std::span<const std::string_view> names,
                              std::string& value) {
  const auto found = std::find(names.begin(), names.end(), value);
  // The index is names.size() if `value` is not one of the names.
  auto index = static_cast<size_t>(found - names.begin());
  Choice(field, names, index);
  if (index < names.size()) value = names[index];
}

void FieldVisitor::Group(const Field& field, absl::FunctionRef<void(FieldVisitor&)> describe) {
  bool present = true;
  Object(field, present, describe);
}

void DescribeConditions(FieldVisitor& visitor, std::vector<Condition>& conditions) {
  visitor.ListOf({.name = "conditions",
                  .doc = "The conditions of the resource, such as `Ready` and `Progressing`.",
                  .list_key = "type"},
                 conditions, DescribeCondition);
}

void DescribeAutoscaling(FieldVisitor& visitor, std::optional<AutoscalingStatus>& status) {
  visitor.OptionalObject<AutoscalingStatus>(
      {.name = "autoscaling", .doc = "The latest decision of the autoscaler."}, status,
      [](FieldVisitor& v, AutoscalingStatus& s) {
        v.Integer32({.name = "wanted", .doc = "The number of brokers or partitions that the load needs."},
                    s.wanted);
        v.PlainText({.name = "reason", .doc = "The reason as one CamelCase word, for use by programs."},
                    s.reason);
        v.PlainText(
            {.name = "message", .doc = "An explanation with the measurements at the time of the decision."},
            s.message);
        v.Time({.name = "since", .doc = "The time at which the autoscaler first made this decision."},
               s.since_ms);
        v.Time({.name = "lastScaleTime", .doc = "The time at which the autoscaler last changed the number."},
               s.scaled_ms);
      });
}

std::span<const std::string_view> DeletionPolicyNames() { return kDeletionPolicies; }
std::span<const std::string_view> AdoptionPolicyNames() { return kAdoptionPolicies; }
std::span<const std::string_view> ListenerTypeNames() { return kListenerTypes; }
std::span<const std::string_view> KeyOrderNames() { return kKeyOrders; }
std::string_view Name(ListenerType type) { return kListenerTypes[static_cast<size_t>(type)]; }

}  // namespace dohle::api
