// The entity that a client quota applies to, such as a user or a user with a client id (KIP-546).
#pragma once

#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "lib/kafka/text.h"

namespace dohle::kafka {

// Maps each type of the entity to its name. A missing name stands for the default of that type.
using QuotaEntity = std::map<std::string_view, std::optional<std::string_view>>;

inline bool IsQuotaEntityType(std::string_view type) {
  return type == "user" || type == "client-id" || type == "ip";
}

// Converts the `entity` array of a request or a record. If a type is repeated, its last name counts. The
// result borrows from `parts`.
template <typename Parts>
QuotaEntity ToQuotaEntity(const Parts& parts) {
  QuotaEntity entity;
  for (const auto& part : parts) {
    entity[part.entity_type.view()] =
        part.entity_name ? std::optional(part.entity_name->view()) : std::nullopt;
  }
  return entity;
}

// Appends `entity` to the `entity` array of a response or a record. The new elements borrow the same text.
template <typename Part>
void WriteQuotaEntity(const QuotaEntity& entity, std::vector<Part>* parts) {
  for (const auto& [type, name] : entity) {
    Part& part = parts->emplace_back();
    part.entity_type = type;
    part.entity_name = name ? std::optional(Text(*name)) : std::nullopt;
  }
}

}  // namespace dohle::kafka
