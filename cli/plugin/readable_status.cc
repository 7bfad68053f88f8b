#include "cli/plugin/readable_status.h"

#include <fmt/format.h>

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/count_text.h"
#include "operator/k8s/object.h"

namespace dohle::plugin {
namespace {

using k8s::FindString;
using k8s::Json;

// Returns the place that already explains `obstacle`, or an empty string. `plan` holds the earlier steps.
std::string PlaceOfObstacle(const std::string& obstacle, const Json& cluster, const Json& plan) {
  for (const Json& condition : k8s::FindList(cluster, "status.conditions")) {
    // The page shows the message of Degraded only while that condition is true.
    if (FindString(condition, "type") == "Degraded" && FindString(condition, "status") == "True" &&
        FindString(condition, "message").find(obstacle) != std::string::npos)
      return "the condition Degraded";
  }
  for (const Json& step : plan) {
    if (FindString(step, "blockedBy") == obstacle) return "the step for " + FindString(step, "object");
  }
  return "";
}

}  // namespace

Json ReadableConditions(const Json& cluster) {
  Json conditions = Json::array();
  std::map<std::string, std::string> first_type_by_sentence;
  for (const Json& condition : k8s::FindList(cluster, "status.conditions")) {
    const std::string type = FindString(condition, "type"), message = FindString(condition, "message");
    if (!condition.is_object() || type == "Reconciling" || type == "Stalled") continue;
    std::string kept, earlier_type;
    for (size_t begin = 0; begin < message.size();) {
      const size_t period = message.find(". ", begin);
      const size_t end = period == std::string::npos ? message.size() : period + 1;
      const auto& [sentence, first_type] =
          *first_type_by_sentence.try_emplace(message.substr(begin, end - begin), type).first;
      if (first_type == type) {
        kept += (kept.empty() ? "" : " ") + sentence;
      } else {
        earlier_type = first_type;
      }
      begin = end + 1;
    }
    if (!earlier_type.empty())
      kept += fmt::format("{}See the condition {}.", kept.empty() ? "" : " ", earlier_type);
    conditions.push_back(condition);
    conditions.back()["message"] = kept;
  }
  return conditions;
}

Json ReadablePlan(const Json& cluster) {
  Json plan = Json::array();
  size_t merged_index = 0;
  int merged_steps = 0;
  for (Json step : k8s::FindList(cluster, "status.plan")) {
    const std::string obstacle = FindString(step, "blockedBy");
    const std::string action = FindString(step, "action");
    if (action == "Throttle" && obstacle.empty()) continue;
    if ((action == "Create" || action == "Update") && obstacle.empty()) {
      if (merged_steps++ == 0) merged_index = plan.size();
      plan[merged_index] = {{"action", "Prepare"}, {"object", CountText(merged_steps, "supporting object")}};
      continue;
    }
    if (!obstacle.empty()) {
      const std::string place = PlaceOfObstacle(obstacle, cluster, plan);
      if (!place.empty()) step["blockedBy"] = "see " + place;
    }
    plan.push_back(std::move(step));
  }
  return plan;
}

}  // namespace dohle::plugin
