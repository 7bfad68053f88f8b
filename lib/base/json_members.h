// Converts plain structs to and from JSON. The JSON library's own conversions cannot be used, because they throw on
// malformed input. Include this header only in a source file, whose library must depend on nlohmann_json.
//
//   DOHLE_JSON_MEMBERS(Point, x, y)   // In the namespace of Point.
//   std::optional<Point> point = json_members::Parse<Point>(R"({"x":1})");
//
// A member is a number, an enumerator, a string, a Uuid, a map of strings, another such struct, or an optional or a
// vector of these. Unknown members are ignored, and absent ones keep their defaults. The functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "lib/base/uuid.h"

#define DOHLE_JSON_MEMBER(member) visit(#member, message.member);
// Encodes `Type` as an object with the names of the listed members.
#define DOHLE_JSON_MEMBERS(Type, ...)                                         \
  template <typename T>                                                       \
    requires std::is_same_v<const T, const Type>                              \
  void VisitMembers(T& message, auto visit) {                                 \
    NLOHMANN_JSON_EXPAND(NLOHMANN_JSON_PASTE(DOHLE_JSON_MEMBER, __VA_ARGS__)) \
  }
// Encodes `Type` as an array of the listed members, which is shorter. All of them are required.
#define DOHLE_JSON_TUPLE(Type, ...)     \
  DOHLE_JSON_MEMBERS(Type, __VA_ARGS__) \
  void IsJsonTuple(const Type&);

namespace dohle::json_members {

using Json = nlohmann::json;
using TextMap = std::map<std::string, std::string>;

template <typename T>
concept OptionalMember = std::is_same_v<T, std::optional<typename T::value_type>>;
template <typename T>
concept ListMember = std::is_same_v<T, std::vector<typename T::value_type>>;
template <typename T>
concept TupleMember = requires(const T& value) { IsJsonTuple(value); };

template <typename T>
Json ToJson(const T& value) {
  if constexpr (std::is_same_v<T, Uuid>) {
    return ToString(value);
  } else if constexpr (std::is_scalar_v<T> || std::is_same_v<T, std::string> || std::is_same_v<T, TextMap>) {
    return value;
  } else if constexpr (OptionalMember<T>) {
    return value ? ToJson(*value) : Json();
  } else if constexpr (ListMember<T>) {
    Json list = Json::array();
    for (const auto& item : value) list.push_back(ToJson(item));
    return list;
  } else if constexpr (TupleMember<T>) {
    Json list = Json::array();
    VisitMembers(value, [&list](const char*, const auto& member) { list.push_back(ToJson(member)); });
    return list;
  } else {
    Json object = Json::object();
    VisitMembers(value, [&](const char* name, const auto& member) {
      if (Json json = ToJson(member); !json.empty()) object[name] = std::move(json);
    });
    return object;
  }
}

// Returns false if `json` has the wrong type or range, or if a function IsValid(const T&) exists and rejects a tuple.
template <typename T>
bool FromJson(const Json& json, T& value) {
  if constexpr (std::is_same_v<T, bool>) {
    if (json.is_boolean()) value = json.get<bool>();
    return json.is_boolean();
  } else if constexpr (std::is_same_v<T, std::string>) {
    if (json.is_string()) value = json.get<std::string>();
    return json.is_string();
  } else if constexpr (std::is_same_v<T, Uuid>) {
    const auto id = json.is_string() ? Uuid::Parse(json.get<std::string>()) : std::nullopt;
    if (id) value = *id;
    return id.has_value();
  } else if constexpr (std::is_same_v<T, TextMap>) {
    bool ok = json.is_object();
    for (auto item = json.begin(); ok && item != json.end(); ++item) ok = FromJson(*item, value[item.key()]);
    return ok;
  } else if constexpr (std::is_scalar_v<T>) {
    if (!json.is_number_integer()) return false;
    const auto number = json.get<int64_t>();
    value = static_cast<T>(number);
    return static_cast<int64_t>(value) == number && (number >= 0 || !json.is_number_unsigned());
  } else if constexpr (OptionalMember<T>) {
    return FromJson(json, value.emplace());
  } else if constexpr (ListMember<T>) {
    bool ok = json.is_array();
    for (const Json& item : json) ok = ok && FromJson(item, value.emplace_back());
    return ok;
  } else if constexpr (TupleMember<T>) {
    bool ok = json.is_array();
    size_t next = 0;
    VisitMembers(value, [&](const char*, auto& member) {
      ok = ok && next < json.size() && FromJson(json[next++], member);
    });
    if constexpr (requires { IsValid(value); }) ok = ok && IsValid(value);
    return ok;
  } else {
    bool ok = json.is_object();
    VisitMembers(value, [&](const char* name, auto& member) {
      if (const auto found = json.find(name); found != json.end()) ok = ok && FromJson(*found, member);
    });
    return ok;
  }
}

// Replaces invalid UTF-8 in strings.
template <typename Message>
std::string Encode(const Message& message) {
  return ToJson(message).dump(-1, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace);
}

// Returns nothing if `text` is malformed. It is safe for untrusted input. An enumerator may be unknown.
template <typename Message>
std::optional<Message> Parse(std::string_view text) {
  Message message;
  if (!FromJson(Json::parse(text, nullptr, /*allow_exceptions=*/false), message)) return std::nullopt;
  return message;
}

}  // namespace dohle::json_members
