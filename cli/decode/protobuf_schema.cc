// The Protobuf library parses the schemas and prints the well-known types, but it does not see whole payloads. Its
// DynamicMessage allocates all fields of a type for every two bytes of input. The JSON printer of version 3.21
// recurses through Any without a limit, and loops forever on a malformed list inside an Any.

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <span>
#include <utility>

#include "cli/decode/protobuf_types.h"
#include "cli/decode/schema.h"
#include "lib/base/check.h"
#include "lib/kafka/reader.h"

namespace dohle::decode {
namespace {

enum class WireType { kVarint = 0, kFixed64 = 1, kSized = 2, kGroup = 3, kGroupEnd = 4, kFixed32 = 5 };

// One occurrence of a field in a payload.
struct WireField {
  int32_t number = 0;
  WireType type = WireType::kSized;
  uint64_t bits = 0;            // The content of a number.
  std::string_view bytes = "";  // The content of kSized and kGroup.
};

// The occurrences of one field. The last number or string counts, whereas the parts of a message are merged.
using Occurrences = std::span<const WireField>;

constexpr int kMaxNestedGroups = 64;
constexpr int kMaxWellKnownValues = 50'000;  // The library takes much longer for each than this file does.

uint64_t ReadProtobufNumber(kafka::Reader& in, WireType type) {
  if (type == WireType::kFixed32) return __builtin_bswap32(in.Uint32());
  if (type == WireType::kFixed64) return __builtin_bswap64(static_cast<uint64_t>(in.Int64()));
  const int64_t number = in.Varlong();  // The reader applies the zigzag decoding, which the next line undoes.
  return static_cast<uint64_t>(number) << 1 ^ static_cast<uint64_t>(number >> 63);
}

// Reads the next field of `in`, which reads `bytes`. A group may contain `groups` further levels of groups.
WireField ReadWireField(kafka::Reader& in, std::string_view bytes, int groups) {
  const uint32_t tag = in.UnsignedVarint();
  WireField field{static_cast<int32_t>(tag >> 3), static_cast<WireType>(tag & 7)};
  if (field.number == 0 || field.type > WireType::kFixed32) {
    in.Fail("a tag is invalid");
  } else if (field.type == WireType::kSized) {
    field.bytes = in.Raw(ReadProtobufNumber(in, WireType::kVarint));
  } else if (field.type == WireType::kGroup) {
    if (groups == 0) in.Fail("groups are nested too deeply");
    for (const size_t start = in.position(); in.ok();) {
      field.bytes = bytes.substr(start, in.position() - start);
      if (ReadWireField(in, bytes, groups - 1).type == WireType::kGroupEnd) break;
    }
  } else if (field.type != WireType::kGroupEnd) {
    field.bits = ReadProtobufNumber(in, field.type);
  }
  return field;
}

WireType WireTypeOf(ProtobufField::Kind kind) {
  using enum ProtobufField::Kind;
  if (kind == kDouble || kind == kFixed64 || kind == kSfixed64) return WireType::kFixed64;
  if (kind == kFloat || kind == kFixed32 || kind == kSfixed32) return WireType::kFixed32;
  const bool sized = kind == kString || kind == kBytes || kind == kMessage || kind == kUnknown;
  return sized ? WireType::kSized : WireType::kVarint;
}

// Returns the text of an integer or a boolean.
std::string IntegerText(ProtobufField::Kind kind, uint64_t bits) {
  using enum ProtobufField::Kind;
  if (kind == kBool) return bits != 0 ? "true" : "false";
  if (kind == kUint32 || kind == kSint32) bits = static_cast<uint32_t>(bits);
  if (kind == kSint32 || kind == kSint64)
    return std::to_string(static_cast<int64_t>(bits >> 1 ^ -(bits & 1)));
  if (kind == kInt64 || kind == kSfixed64) return std::to_string(static_cast<int64_t>(bits));
  if (kind == kInt32 || kind == kSfixed32 || kind == kEnum) return std::to_string(static_cast<int32_t>(bits));
  return std::to_string(bits);
}

// Converts one payload. It recurses only after it has opened an object, so the output limits its depth.
class ProtobufWalk {
 public:
  ProtobufWalk(const ProtobufTypes& types, JsonOutput& out) : types_(types), out_(out) {}

  void Object(const ProtobufType& type, Occurrences parts) {
    if (type.form == Form::kWellKnown) {
      if (++well_known_ > kMaxWellKnownValues) return out_.Fail("it has too many values of well-known types");
      std::string bytes;
      for (const WireField& part : parts) bytes += part.bytes;
      const std::optional<std::string> json = WellKnownJson(type, bytes);
      return json ? out_.Document(*json) : out_.Fail(fmt::format("a {} is invalid", type.name));
    }
    out_.Open('{');
    if (out_.ok()) type.form == Form::kAny ? AnyMembers(parts) : Members(type, parts);
    out_.Close('}');
  }

 private:
  using Form = ProtobufType::Form;
  using Kind = ProtobufField::Kind;

  static Occurrences Select(Occurrences sorted, int32_t number) {
    const auto range = std::ranges::equal_range(sorted, number, {}, &WireField::number);
    return {range.begin(), range.end()};
  }

  // Returns the fields of a message, sorted by their numbers.
  std::vector<WireField> Split(Occurrences parts) {
    std::vector<WireField> fields;
    for (const WireField& part : parts) {
      kafka::Reader in(part.bytes);
      while (!in.empty()) {
        fields.push_back(ReadWireField(in, part.bytes, kMaxNestedGroups));
        if (fields.back().type == WireType::kGroupEnd) in.Fail("a group ends that has not begun");
      }
      if (!in.ok()) out_.Fail(Message(in.status()));
    }
    const auto by_number = [](const WireField& a, const WireField& b) { return a.number < b.number; };
    if (!std::is_sorted(fields.begin(), fields.end(), by_number))
      std::stable_sort(fields.begin(), fields.end(), by_number);
    return fields;
  }

  // Returns the last occurrence, or an empty one if there is none. Fails if any does not fit the field's type.
  WireField Last(const ProtobufField& field, Occurrences parts) {
    for (const WireField& part : parts) {
      const bool fits = part.type == WireTypeOf(field.kind) || field.kind == Kind::kUnknown ||
                        (part.type == WireType::kGroup && field.kind == Kind::kMessage);
      if (!fits && out_.ok()) out_.Fail(fmt::format("the field {} has another type", field.name));
    }
    return parts.empty() ? WireField() : parts.back();
  }

  void Members(const ProtobufType& type, Occurrences parts) {
    const std::vector<WireField> fields = Split(parts);
    for (size_t next = 0; next < fields.size() && out_.ok();) {
      const int32_t number = fields[next].number;
      const Occurrences same = Select(fields, number);
      DOHLE_CHECK(!same.empty());
      next += same.size();
      if (const auto known = type.fields.find(number); known != type.fields.end()) {
        Member(known->second, same);
      } else {
        Member({.name = std::to_string(number), .repeated = same.size() > 1}, same);
      }
    }
  }

  void Member(const ProtobufField& field, Occurrences parts) {
    out_.Key(field.name);
    // The parts of an unknown type cannot be merged, and showing only the last one would hide the others.
    if (!field.repeated && (field.kind != Kind::kUnknown || parts.size() == 1)) return Value(field, parts);
    const bool is_map = field.type != nullptr && field.type->form == Form::kMapEntry;
    const WireType element = WireTypeOf(field.kind);
    out_.Open(is_map ? '{' : '[');
    for (size_t i = 0; i < parts.size() && out_.ok(); ++i) {
      if (is_map) {
        MapEntry(field, parts.subspan(i, 1));
      } else if (parts[i].type == WireType::kSized && element != WireType::kSized) {
        kafka::Reader packed(parts[i].bytes);
        while (!packed.empty() && out_.ok()) Number(field, ReadProtobufNumber(packed, element));
        if (!packed.ok()) out_.Fail(Message(packed.status()));
      } else {
        Value(field, parts.subspan(i, 1));
      }
    }
    out_.Close(is_map ? '}' : ']');
  }

  void MapEntry(const ProtobufField& map, Occurrences entry) {
    Last(map, entry);
    const std::vector<WireField> fields = Split(entry);
    const ProtobufField& key = map.type->fields.at(1);
    const WireField found = Last(key, Select(fields, 1));
    out_.Key(key.kind == Kind::kString ? std::string(found.bytes) : IntegerText(key.kind, found.bits));
    Value(map.type->fields.at(2), Select(fields, 2));
  }

  void AnyMembers(Occurrences parts) {
    const std::vector<WireField> fields = Split(parts);
    const std::string_view url = Last({"type_url", Kind::kString}, Select(fields, 1)).bytes;
    const WireField value = Last({"value", Kind::kBytes}, Select(fields, 2));
    out_.Key("@type");
    out_.String(url);
    const auto found = types_.by_name.find(url.substr(url.rfind('/') + 1));
    const Form form = found == types_.by_name.end() ? Form::kEnum : found->second.form;
    if (form == Form::kMessage) return Members(found->second, {&value, 1});
    out_.Key("value");
    form == Form::kEnum ? out_.Bytes(value.bytes) : Object(found->second, {&value, 1});
  }

  void Value(const ProtobufField& field, Occurrences parts) {
    const WireField last = Last(field, parts);
    if (!out_.ok()) return;
    if (field.kind == Kind::kMessage) return Object(*field.type, parts);
    if (field.kind == Kind::kString) return out_.String(last.bytes);
    const bool sized = last.type == WireType::kSized || last.type == WireType::kGroup;
    if (sized && WireTypeOf(field.kind) == WireType::kSized) return out_.Bytes(last.bytes);
    Number(field, last.bits);
  }

  void Number(const ProtobufField& field, uint64_t bits) {
    using enum ProtobufField::Kind;
    const Kind kind = field.kind;
    if (kind == kDouble) return out_.Double(std::bit_cast<double>(bits));
    if (kind == kFloat) return out_.Float(std::bit_cast<float>(static_cast<uint32_t>(bits)));
    if (kind == kEnum) {
      const auto symbol = field.type->symbols.find(static_cast<int32_t>(bits));
      if (symbol != field.type->symbols.end()) return out_.String(symbol->second);
    }
    const bool wide =
        kind == kInt64 || kind == kUint64 || kind == kSint64 || kind == kFixed64 || kind == kSfixed64;
    wide ? out_.String(IntegerText(kind, bits)) : out_.Literal(IntegerText(kind, bits));
  }

  const ProtobufTypes& types_;
  JsonOutput& out_;
  int well_known_ = 0;
};

class ProtobufSchema : public Schema {
 public:
  explicit ProtobufSchema(std::unique_ptr<const ProtobufTypes> types) : types_(std::move(types)) {}

 private:
  // Reads the number of message indexes and then the indexes, which lead from the file to a nested message. The
  // number 0 selects the first message. Returns null if the schema has no such message.
  const ProtobufType* ReadIndexes(kafka::Reader& in) const {
    const std::vector<const ProtobufType*>* choices = &types_->messages;
    int32_t count = in.Varint();
    if (count == 0) return choices->empty() || !in.ok() ? nullptr : choices->front();
    const ProtobufType* type = nullptr;
    for (; count > 0; --count) {
      const auto index = static_cast<size_t>(in.Varint());
      if (!in.ok() || index >= choices->size()) return nullptr;
      type = (*choices)[index];
      choices = &type->nested;
    }
    return type;
  }

  void Write(const Payload& payload, JsonOutput& out) const override {
    kafka::Reader in(payload.header_rest.value_or(payload.bytes));
    const ProtobufType* type = ReadIndexes(in);
    if (type == nullptr) return out.Fail("its message indexes select no message of the schema");
    const WireField whole{.bytes = payload.bytes.substr(payload.header_rest ? 0 : in.position())};
    ProtobufWalk(*types_, out).Object(*type, {&whole, 1});
  }

  const std::unique_ptr<const ProtobufTypes> types_;
};

}  // namespace

StatusOr<std::unique_ptr<Schema>> ParseProtobufSchema(const std::vector<std::string>& texts) {
  DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<const ProtobufTypes> types, ProtobufTypes::Parse(texts));
  return std::make_unique<ProtobufSchema>(std::move(types));
}

}  // namespace dohle::decode
