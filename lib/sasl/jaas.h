// Parses Java's JAAS configuration, both as the value of sasl.jaas.config (KIP-85) and as a file.
//
//   org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";
//
// The functions are pure and may be called on any thread. They return kInvalidArgument for a syntax error.
// The message names the line, but never quotes the text, because the text contains passwords.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"

namespace dohle::sasl {

// One login module with its options. The control flag, such as `required`, has no effect and is not kept.
struct JaasEntry {
  std::string login_module;  // The name of the Java class.
  std::map<std::string, std::string, std::less<>> options;

  // Returns the value of an option, or an empty string if it is not set.
  std::string Option(std::string_view key) const;

  friend bool operator==(const JaasEntry&, const JaasEntry&) = default;
};

// The sections of a JAAS file by their names, such as "KafkaServer".
using JaasFile = std::map<std::string, std::vector<JaasEntry>, std::less<>>;

// Parses a value of sasl.jaas.config, which must hold exactly one entry.
StatusOr<JaasEntry> ParseJaasEntry(std::string_view text);

// Parses a file with sections of the form `NAME { ENTRY... };`. Java would replace "${name}" in a value by a
// system property. This function keeps such values as they are.
StatusOr<JaasFile> ParseJaasFile(std::string_view text);

}  // namespace dohle::sasl
