// The in-memory model of a schema file, and its parser. lib/kafka/schema/README.md describes the syntax.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dohle::kafka::generator {

// An inclusive range of versions. It is empty if min > max. An open range such as "3+" ends at the highest
// version of the enclosing element.
struct Range {
  int min = 0;
  int max = -1;

  bool empty() const { return min > max; }
  bool contains(int version) const { return version >= min && version <= max; }
  friend bool operator==(const Range&, const Range&) = default;
};

enum class Base {
  kBool,
  kInt8,
  kInt16,
  kUint16,
  kInt32,
  kUint32,
  kInt64,
  kFloat64,
  kUuid,
  kString,
  kBytes,
  kRecords,
  kStruct
};

// Describes a type other than a struct.
struct Primitive {
  Base base;
  std::string name;  // The name in a schema.
  std::string cpp_type;
  int min_bytes;             // The size of the smallest value in a version that is not flexible.
  std::string read_method;   // The method of Reader.
  std::string write_method;  // The method of Writer.
};

// Returns the static description of `base`, which must not be kStruct.
const Primitive& PrimitiveOf(Base base);

struct Field {
  std::string name;  // The name in snake_case.
  Base base = Base::kInt8;
  std::string struct_name;  // Set only if `base` is kStruct.
  bool array = false;
  Range versions;                            // The versions that have this field.
  Range nullable;                            // The versions in which it may be null.
  std::optional<int> tag;                    // Set for a tagged field (KIP-482).
  std::optional<std::string> default_value;  // The default as it is written in the schema.
  bool inflexible = false;                   // If true, the length is not compact even in flexible versions.

  // Returns whether each value begins with its length, whose encoding depends on the version being flexible.
  bool has_length() const { return base == Base::kString || base == Base::kBytes || base == Base::kRecords; }
  bool can_be_null() const { return !nullable.empty(); }
  bool defaults_to_null() const { return default_value == "null"; }
};

struct Struct {
  std::string name;
  Range versions;
  std::vector<Field> fields;
};

struct Message {
  std::string file;        // The path of the schema, for error messages.
  std::string comment;     // The schema's first comment line, which is copied to the generated header.
  std::string kind;        // For example, "request", "response", "header" or "metadata_record".
  std::optional<int> key;  // The API key of a request or response, or the type of a record.
  std::string name;
  Range versions;                      // Empty for an API that was removed.
  bool latest_unstable = false;        // True if the highest version has not been released yet.
  Range flexible;                      // Empty if no version is flexible.
  std::vector<std::string> listeners;  // The listeners that accept a request: "broker" or "controller".
  Struct body;                         // The top-level fields of the message.
  std::vector<Struct> structs;         // The nested structs. Each one precedes the structs that use it.

  // Returns the nested struct with this name. Prints an error and exits the process if there is none.
  const Struct& FindStruct(std::string_view struct_name) const;
};

// Parses the schema `text`. `file` is used only in error messages. For a removed API, the parser stops at
// "versions none", so the message has no fields. On a syntax error, prints the file, the line and a message,
// and exits the process. That is acceptable because only the build runs the generator.
Message ParseSchema(const std::string& file, const std::string& text);

}  // namespace dohle::kafka::generator
