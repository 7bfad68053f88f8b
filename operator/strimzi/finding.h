// The report of an import: the fields of Strimzi's resources that did not become an equivalent field of ours.
#pragma once

#include <string>
#include <vector>

namespace dohle::strimzi {

// The outcomes in the order in which the report lists them, which ends with the most serious one.
enum class Outcome {
  kNotNeeded,     // The field configures something that Dohle does not have or does on its own.
  kChanged,       // The field was converted, but the result behaves differently.
  kNotConverted,  // The effect of the field is lost.
  kUnprotected,   // A protection is lost, and the user has allowed that.
  kError,         // The import produces no manifests.
};

// A finding never contains the value of a field that could be a secret.
struct Finding {
  Outcome outcome = Outcome::kNotConverted;
  std::string object;  // For example "Kafka shop/main".
  std::string path;    // For example "spec.kafka.listeners[1].tls". It is empty for the whole object.
  std::string advice;  // Complete sentences that explain the outcome and the remedy.
};

// Returns the findings as text for people, grouped by outcome and advice. For kNotNeeded, a group lists at
// most three objects that have the same paths, and only counts the others. The function is pure.
std::string FindingsText(const std::vector<Finding>& findings);

}  // namespace dohle::strimzi
