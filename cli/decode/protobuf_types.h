// ProtobufTypes describes the messages and the enums of a schema. It is immutable. Its source file is the only
// one that includes the headers of the Protobuf library, which are slow to compile.
//
// The library's DescriptorPool is not used. It refuses a file whose imports it lacks, and registries omit the
// imports that their own clients have built in.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"

namespace dohle::decode {

struct ProtobufType;

struct ProtobufField {
  // The values are those of FieldDescriptorProto.Type. kUnknown stands for a type that the schema does not define.
  enum class Kind {
    kUnknown,
    kDouble,
    kFloat,
    kInt64,
    kUint64,
    kInt32,
    kFixed64,
    kFixed32,
    kBool,
    kString,
    kGroup,
    kMessage,
    kBytes,
    kUint32,
    kEnum,
    kSfixed32,
    kSfixed64,
    kSint32,
    kSint64
  };

  std::string name;
  Kind kind = Kind::kUnknown;  // A group has the kind kMessage.
  bool repeated = false;
  const ProtobufType* type = nullptr;  // It is set exactly for kMessage and kEnum.
};

struct ProtobufType {
  // A kMapEntry has the fields 1 and 2. The types of the forms kAny and kWellKnown list no fields.
  enum class Form { kMessage, kMapEntry, kEnum, kAny, kWellKnown };

  std::string name;  // The full name, without a leading dot.
  Form form = Form::kMessage;
  std::map<int32_t, ProtobufField> fields;
  std::map<int32_t, std::string> symbols;
  std::vector<const ProtobufType*> nested;  // The nested messages, in the order of their message indexes.
};

struct ProtobufTypes {
  // Each text is a .proto file, or a FileDescriptorProto in Base64. The last one is the schema itself. Returns
  // kInvalidArgument, with the reason as a clause, if a text is invalid or exceeds a limit.
  static StatusOr<std::unique_ptr<const ProtobufTypes>> Parse(const std::vector<std::string>& texts);

  std::map<std::string, ProtobufType, std::less<>> by_name;
  std::vector<const ProtobufType*> messages;  // The top-level messages of the schema itself.
};

// Returns the JSON of a message whose type has the form kWellKnown, or nothing if the message is invalid.
std::optional<std::string> WellKnownJson(const ProtobufType& type, const std::string& bytes);

}  // namespace dohle::decode
