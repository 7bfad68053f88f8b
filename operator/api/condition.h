// Status conditions in the form that kstatus and `kubectl wait` understand. Users wait for Ready. Progressing
// reports a change in progress, and Degraded reports that the resource falls short of its spec. The functions
// are pure and may be called on any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dohle::api {

struct Condition {
  std::string type;     // For example "Ready".
  std::string status;   // One of "True", "False" and "Unknown".
  std::string reason;   // One CamelCase word, for use by programs.
  std::string message;  // An explanation for people, with the remedy if there is one.
  int64_t observed_generation = 0;
  int64_t last_transition_time_ms = 0;  // The Unix time at which `status` last changed.
};

// SetCondition() truncates longer messages.
inline constexpr size_t kMaxConditionMessageBytes = 1024;

// Adds `condition`, or replaces the condition of the same type. The transition time becomes `now_ms` if the
// condition is new or its status has changed. Otherwise it keeps its previous value.
void SetCondition(std::vector<Condition>& conditions, Condition condition, int64_t now_ms);
// Removes the condition of the given type, if there is one.
void RemoveCondition(std::vector<Condition>& conditions, std::string_view type);
// Returns the condition of the given type, or null if there is none.
const Condition* FindCondition(const std::vector<Condition>& conditions, std::string_view type);

}  // namespace dohle::api
