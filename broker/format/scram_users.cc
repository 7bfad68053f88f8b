#include "broker/format/scram_users.h"

#include <algorithm>
#include <map>
#include <optional>

#include "lib/base/java_text.h"
#include "lib/kafka/messages/metadata_record.h"
#include "lib/kafka/scram.h"
#include "lib/sasl/scram_messages.h"

namespace dohle {
namespace {

using ScramFields = std::map<std::string_view, std::string_view>;

Status InvalidScramUser(std::string_view reason) {
  return InvalidArgumentError(
      "--add-scram: {}. A valid example is 'SCRAM-SHA-512=[name=admin,password=secret]'.", reason);
}

StatusOr<ScramFields> ParseScramFields(std::string_view text) {
  constexpr std::string_view kNames[] = {"name", "password", "iterations", "salt", "saltedpassword"};
  ScramFields fields;
  while (!text.empty()) {
    const size_t equals = text.find('=');
    const std::string_view name = JavaTrim(text.substr(0, equals));
    if (equals == std::string_view::npos || std::ranges::count(kNames, name) == 0)
      return InvalidScramUser("the only fields are name, password, iterations, salt and saltedpassword");
    text.remove_prefix(equals + 1);
    const size_t end = std::min(text.starts_with('"') ? text.find("\",", 1) : text.find(','), text.size());
    std::string_view value = text.substr(0, text.substr(end).starts_with('"') ? end + 1 : end);
    text.remove_prefix(std::min(value.size() + 1, text.size()));
    if (value.size() >= 2 && value.starts_with('"') && value.ends_with('"'))
      value = value.substr(1, value.size() - 2);
    if (value.empty() || !fields.emplace(name, value).second)
      return InvalidScramUser(fmt::format("the field {} is empty or repeated", name));
  }
  return fields;
}

}  // namespace

StatusOr<std::string> ScramUserRecord(std::string_view argument) {
  const size_t equals = argument.find("=[");
  const std::optional<kafka::ScramMechanism> mechanism =
      kafka::ScramMechanismNamed(argument.substr(0, equals));
  if (!mechanism || !argument.ends_with(']'))
    return InvalidScramUser("expected SCRAM-SHA-256=[FIELDS] or SCRAM-SHA-512=[FIELDS]");
  argument.remove_suffix(1);
  DOHLE_ASSIGN_OR_RETURN(const ScramFields fields, ParseScramFields(argument.substr(equals + 2)));
  if (!fields.contains("name") || !IsUtf8(fields.at("name")))
    return InvalidScramUser("the name is missing or is not valid UTF-8");
  if (fields.contains("password") == fields.contains("saltedpassword"))
    return InvalidScramUser("exactly one of password and saltedpassword is required");
  if (fields.contains("saltedpassword") && !fields.contains("salt"))
    return InvalidScramUser("saltedpassword requires a salt");

  kafka::UserScramCredentialRecord record;
  record.name = fields.at("name");
  record.mechanism = static_cast<int8_t>(*mechanism);
  record.iterations = fields.contains("iterations") ? ParseJavaInt(fields.at("iterations")).value_or(0)
                                                    : kafka::kMinScramIterations;
  if (record.iterations < kafka::kMinScramIterations || record.iterations > kafka::kMaxScramIterations) {
    return InvalidScramUser(fmt::format("iterations must be between {} and {}", kafka::kMinScramIterations,
                                        kafka::kMaxScramIterations));
  }
  record.salt = fields.contains("salt") ? sasl::DecodeBase64(fields.at("salt")).value_or("")
                                        : sasl::NewScramRandomText();
  const std::string salted_password =
      fields.contains("password")
          ? kafka::SaltPassword(*mechanism, fields.at("password"), record.salt, record.iterations)
          : sasl::DecodeBase64(fields.at("saltedpassword")).value_or("");
  const std::optional<kafka::ScramKeys> keys = kafka::DeriveScramKeys(*mechanism, salted_password);
  if (record.salt.empty() || !keys) return InvalidScramUser("salt and saltedpassword must be in base64");
  record.stored_key = keys->stored_key;
  record.server_key = keys->server_key;
  return kafka::TryEncodeMetadataRecord(record, 0);
}

}  // namespace dohle
