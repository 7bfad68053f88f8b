#include "operator/api/healing_fields.h"

#include <array>

namespace dohle::api {
namespace {

constexpr std::array<std::string_view, 2> kHealingModes = {"Auto", "Report"};

}  // namespace

void DescribeHealing(FieldVisitor& v, Healing& healing) {
  v.EnumChoice(
      {.name = "mode",
       .doc =
           "With `Auto`, the operator restarts brokers that hang, force-deletes Pods whose Node is gone or "
           "out of service, and replaces claims whose volume is unusable if that loses no data. With "
           "`Report`, it only describes these steps in `status.plan` and in the condition `Degraded`."},
      kHealingModes, healing.mode);
  v.Integer32(
      {.name = "replaceAfterSeconds",
       .doc = "Sets how long the operator waits for a lost or damaged volume to recover. After that time "
              "it replaces the claim, and the broker copies its data from the other brokers.",
       .minimum = 10,
       .maximum = 604800},
      healing.replace_after_seconds);
}

}  // namespace dohle::api
