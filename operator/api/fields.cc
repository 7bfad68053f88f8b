#include "operator/api/fields.h"

#include <algorithm>
#include <array>

namespace dohle::api {
namespace {

constexpr std::array<std::string_view, 2> kDeletionPolicies = {"Delete", "Retain"};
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

std::string DescriptionOf(const Field& field) {
  std::string text(field.doc);
  if (field.restart == Restart::kRolling) text += " A change causes a rolling restart.";
  if (field.restart == Restart::kAfterTrial)
    text += " A change restarts one node first, and the others after its trial.";
  return text;
}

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

void FieldVisitor::Boolean(const Field& field, bool& value) {
  bool present = true;
  Flag(field, value, present);
}

void FieldVisitor::OptionalBoolean(const Field& field, std::optional<bool>& value) {
  bool present = value.has_value();
  bool plain = value.value_or(false);
  Flag(field, plain, present);
  if (present) value = plain;
}

void FieldVisitor::ObservedBoolean(const Field& field, Observed<bool>& value) {
  bool present = value.known();
  bool plain = present && *value.get();
  Flag(field, plain, present);
  if (present) value = Observed(plain);
}

void FieldVisitor::Number(const Field& field, double& value) {
  bool present = true;
  Real(field, value, present);
}

void FieldVisitor::ObservedNumber(const Field& field, Observed<double>& value) {
  bool present = value.known();
  double plain = present ? *value.get() : 0;
  Real(field, plain, present);
  if (present) value = Observed(plain);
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

void DescribeMetadata(FieldVisitor& v, Metadata& metadata) {
  static const CelRule kLabelRules[] = {
      {"self.all(k, !k.startsWith('dohle.dev/') && !k.startsWith('app.kubernetes.io/'))",
       "The label prefixes dohle.dev/ and app.kubernetes.io/ are reserved for the operator. Choose another "
       "prefix."}};
  v.Pairs({.name = "labels",
           .doc = "Additional labels.",
           .max_items = 64,
           .accepts_any_scalar = true,
           .rules = kLabelRules},
          metadata.labels);
  v.Pairs(
      {.name = "annotations", .doc = "Additional annotations.", .max_items = 64, .accepts_any_scalar = true},
      metadata.annotations);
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
        v.Integer32({.name = "desired", .doc = "The number of brokers or partitions that the load needs."},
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

}  // namespace dohle::api
