// Parses one command of a transcript, such as "heartbeat a epoch=2 topics=t,u", for the harnesses of the coordinator.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/coordinator/testing/shard_text.h"

namespace dohle::coordinator {

struct TextCommand {
  explicit TextCommand(std::string_view text) {
    for (const std::string& word : Split(text, ' ')) {
      if (const size_t equals = word.find('='); equals != std::string::npos) {
        fields[word.substr(0, equals)] = word.substr(equals + 1);
      } else {
        (name.empty() ? name : subject) = word;
      }
    }
    fields.try_emplace("group", "g");
  }

  std::optional<kafka::Text> Field(const std::string& key) const {
    return fields.contains(key) ? std::optional(Own(fields.at(key))) : std::nullopt;
  }
  int32_t Int(const std::string& key, int32_t otherwise) const {
    return fields.contains(key) ? static_cast<int32_t>(Number(fields.at(key))) : otherwise;
  }
  std::vector<std::string> List(const std::string& key) const {
    return fields.contains(key) ? Split(fields.at(key), ',') : std::vector<std::string>();
  }
  const std::string& group() const { return fields.at("group"); }
  kafka::Text member() const { return Own(subject == "-" ? std::string_view() : subject); }

  std::string name;
  std::string subject;
  std::map<std::string, std::string> fields;
};

// Splits a text such as "orders-3".
inline std::pair<std::string, int32_t> SplitPartitionName(const std::string& text) {
  const size_t dash = text.rfind('-');
  return {text.substr(0, dash), static_cast<int32_t>(Number(text.substr(dash + 1)))};
}

}  // namespace dohle::coordinator
