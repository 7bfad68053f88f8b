// The Avro library parses the schemas, but it never sees a payload. Its reader trusts every count, recurses
// without a limit, and version 1.11 writes outside its buffer if a length is negative.

#include <avro/errors.h>
#include <avro/schema.h>
#include <fmt/format.h>

#include <bit>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/decode/schema.h"
#include "lib/base/check.h"
#include "lib/kafka/reader.h"
#include "operator/k8s/json.h"
#include "operator/k8s/object.h"

namespace dohle::decode {
namespace {

constexpr int kMaxAvroTypes = 50'000;
constexpr int64_t kMaxDecimalScale = 100;
// The library drops logical types, so a decimal in `bytes` becomes a named `fixed` of this size.
constexpr int64_t kSizeInPayload = -1;

using DecimalScales = std::map<std::string, size_t>;  // The keys are the full names of the types.

// Reduces schemas to the attributes that determine the encoding. The library refuses valid defaults such as
// "\u0000" and repeated definitions, and it copies a namespace of any length for each type.
class AvroReducer {
 public:
  // `type` must outlive this object. k8s::ReadJson() has limited its depth.
  k8s::Json Reduce(const k8s::Json& type, const std::string& space) {
    if (++types_ > kMaxAvroTypes) status_.Update(InvalidArgumentError("it has over {} types", kMaxAvroTypes));
    if (!status_.ok()) return {};
    if (type.is_array()) {
      k8s::Json branches = k8s::Json::array();
      for (const k8s::Json& branch : type) branches.push_back(Reduce(branch, space));
      return branches;
    }
    if (!type.is_object()) return Name(&type);
    const std::string kind = Name(k8s::Find(type, "type"));
    if (kind == "record" || kind == "enum" || kind == "fixed") {
      const k8s::Json* own = k8s::Find(type, "namespace");
      return Define(type, kind, Name(k8s::Find(type, "name")), own && own->is_string() ? Name(own) : space);
    }
    if (kind == "bytes" && ScaleOf(type))
      return Define(type, kind, "decimal", std::to_string(definitions_.size()));
    if (kind != "array" && kind != "map") return kind;
    const char* member = kind == "array" ? "items" : "values";
    k8s::Json reduced;
    reduced["type"] = kind;
    if (const k8s::Json* element = k8s::Find(type, member)) reduced[member] = Reduce(*element, space);
    return reduced;
  }

  const Status& status() const { return status_; }
  const DecimalScales& scales() const { return scales_; }

 private:
  static std::optional<size_t> ScaleOf(const k8s::Json& type) {
    const int64_t scale = k8s::FindInt(type, "scale", 0);
    if (k8s::FindString(type, "logicalType") != "decimal" || scale < 0 || scale > kMaxDecimalScale) return {};
    return static_cast<size_t>(scale);
  }

  std::string Name(const k8s::Json* name) {
    if (name && name->is_string() && name->get_ref<const std::string&>().size() <= kMaxSchemaNameBytes)
      return name->get<std::string>();
    status_.Update(absl::InvalidArgumentError("a name or a type is missing or too long"));
    return "";
  }

  k8s::Json Define(const k8s::Json& type, const std::string& kind, std::string name, std::string space) {
    if (const size_t dot = name.rfind('.'); dot != name.npos) {
      space = name.substr(0, dot);
      name.erase(0, dot + 1);
    }
    const std::string full_name = space.empty() ? name : space + '.' + name;
    if (const auto [known, added] = definitions_.emplace(full_name, &type); !added) {
      if (*known->second != type) status_.Update(InvalidArgumentError("it defines {} twice", full_name));
      return full_name;
    }
    k8s::Json reduced;
    reduced["type"] = kind == "bytes" ? "fixed" : kind;
    reduced["name"] = name;
    reduced["namespace"] = space;
    if (kind == "enum") {
      for (const k8s::Json& symbol : k8s::FindList(type, "symbols"))
        reduced["symbols"].push_back(Name(&symbol));
    } else if (kind == "record") {
      k8s::Json& fields = reduced["fields"] = k8s::Json::array();
      for (const k8s::Json& field : k8s::FindList(type, "fields")) {
        if (!status_.ok()) break;
        fields.emplace_back()["name"] = Name(k8s::Find(field, "name"));
        if (const k8s::Json* own = k8s::Find(field, "type")) fields.back()["type"] = Reduce(*own, space);
      }
    } else {
      const int64_t size = k8s::FindInt(type, "size", -1);
      if (kind == "bytes" || size >= 0) reduced["size"] = kind == "bytes" ? kSizeInPayload : size;
      if (const std::optional<size_t> scale = ScaleOf(type)) scales_[full_name] = *scale;
    }
    return reduced;
  }

  std::map<std::string, const k8s::Json*> definitions_;
  DecimalScales scales_;
  int types_ = 0;
  Status status_;
};

std::string FullAvroName(avro_schema_t type) {
  const char* space = avro_schema_namespace(type);
  return space == nullptr ? avro_schema_name(type) : fmt::format("{}.{}", space, avro_schema_name(type));
}

avro_schema_t WithoutLink(avro_schema_t type) {
  return is_avro_link(type) ? avro_schema_link_target(type) : type;
}

// Converts one payload. Each step writes or reads at least one byte, so the limits of both end every loop.
class AvroWalk {
 public:
  AvroWalk(std::string_view bytes, const DecimalScales& scales, JsonOutput& out)
      : in_(bytes), scales_(scales), out_(out) {}

  void Run(avro_schema_t type) {
    Value(type);
    if (!in_.empty()) in_.Fail("the record continues after its value");
    if (!in_.ok()) out_.Fail(Message(in_.status()));
  }

 private:
  bool ok() const { return in_.ok() && out_.ok(); }

  // A negative length becomes a huge one, which the reader refuses.
  std::string_view Sized() { return in_.Raw(static_cast<size_t>(in_.Varlong())); }

  std::optional<int> Index(size_t count) {
    const auto index = static_cast<uint64_t>(in_.Varlong());
    if (index >= count) in_.Fail("the index of a union or an enum is out of range");
    return in_.ok() ? std::optional(static_cast<int>(index)) : std::nullopt;
  }

  void Value(avro_schema_t type) {
    if (!ok()) return;
    switch (avro_typeof(type)) {
      case AVRO_NULL:
        return out_.Literal("null");
      case AVRO_BOOLEAN:
        return out_.Literal(in_.Bool() ? "true" : "false");
      case AVRO_INT32:
        return Int();
      case AVRO_INT64:
        return out_.Literal(std::to_string(in_.Varlong()));
      case AVRO_FLOAT:
        return out_.Float(std::bit_cast<float>(__builtin_bswap32(in_.Uint32())));
      case AVRO_DOUBLE:
        return out_.Double(std::bit_cast<double>(__builtin_bswap64(static_cast<uint64_t>(in_.Int64()))));
      case AVRO_STRING:
        return out_.String(Sized());
      case AVRO_BYTES:
        return out_.Bytes(Sized());
      case AVRO_FIXED:
        return Fixed(type);
      case AVRO_ENUM:
        if (const auto index = Index(static_cast<size_t>(avro_schema_enum_number_of_symbols(type))))
          out_.String(avro_schema_enum_get(type, *index));
        return;
      case AVRO_RECORD:
        return Fields(type);
      case AVRO_ARRAY:
        return Blocks(avro_schema_array_items(type), /*is_map=*/false);
      case AVRO_MAP:
        return Blocks(avro_schema_map_values(type), /*is_map=*/true);
      case AVRO_UNION:
        return Branch(type);
      case AVRO_LINK:
        return Value(avro_schema_link_target(type));
      default:
        return out_.Fail("the schema has an unknown type");
    }
  }

  void Int() {
    const int64_t value = in_.Varlong();
    if (!std::in_range<int32_t>(value)) return in_.Fail("an int has more than 32 bits");
    out_.Literal(std::to_string(value));
  }

  void Fixed(avro_schema_t type) {
    const int64_t size = avro_schema_fixed_size(type);
    const std::string_view bytes = size == kSizeInPayload ? Sized() : in_.Raw(static_cast<size_t>(size));
    const auto decimal = scales_.find(FullAvroName(type));
    if (decimal == scales_.end() || bytes.empty() || bytes.size() > sizeof(__uint128_t))
      return out_.Bytes(bytes);
    const bool negative = static_cast<int8_t>(bytes[0]) < 0;
    __uint128_t bits = negative ? ~__uint128_t{0} : 0;
    for (const char byte : bytes) bits = bits << 8 | static_cast<uint8_t>(byte);
    const size_t scale = decimal->second;
    std::string digits = fmt::format("{:0{}}", negative ? -bits : bits, scale + 1);
    if (scale > 0) digits.insert(digits.size() - scale, ".");
    out_.String(negative ? '-' + digits : digits);
  }

  void Fields(avro_schema_t type) {
    out_.Open('{');
    for (int i = 0; static_cast<size_t>(i) < avro_schema_record_size(type) && ok(); ++i) {
      out_.Key(avro_schema_record_field_name(type, i));
      Value(avro_schema_record_field_get_by_index(type, i));
    }
    out_.Close('}');
  }

  void Blocks(avro_schema_t element, bool is_map) {
    out_.Open(is_map ? '{' : '[');
    for (int64_t count; ok() && (count = in_.Varlong()) != 0;) {
      if (count < 0) in_.Varlong();  // The block's size in bytes follows a negative count.
      for (; count != 0 && ok(); count += count < 0 ? 1 : -1) {
        if (is_map) out_.Key(Sized());
        Value(element);
      }
    }
    out_.Close(is_map ? '}' : ']');
  }

  void Branch(avro_schema_t type) {
    const size_t count = avro_schema_union_size(type);
    const std::optional<int> index = Index(count);
    if (!index) return;
    const avro_schema_t branch = WithoutLink(avro_schema_union_branch(type, *index));
    const avro_schema_t other = count == 2 ? avro_schema_union_branch(type, 1 - *index) : nullptr;
    if (count == 1 || is_avro_null(branch) || is_avro_null(other)) return Value(branch);
    out_.Open('{');
    out_.Key(is_avro_record(branch) ? FullAvroName(branch) : avro_schema_type_name(branch));
    Value(branch);
    out_.Close('}');
  }

  kafka::Reader in_;
  const DecimalScales& scales_;
  JsonOutput& out_;
};

class AvroSchema : public Schema {
 public:
  // Takes ownership of `all`, a union whose last branch is the schema itself.
  AvroSchema(avro_schema_t all, DecimalScales scales)
      : all_(all, avro_schema_decref),
        root_(avro_schema_union_branch(all, static_cast<int>(avro_schema_union_size(all)) - 1)),
        scales_(std::move(scales)) {
    DOHLE_CHECK(root_ != nullptr);
  }

 private:
  void Write(const Payload& payload, JsonOutput& out) const override {
    // Confluent's serialisers omit the length if the whole schema is `bytes`.
    if (is_avro_bytes(root_) || (is_avro_fixed(root_) && avro_schema_fixed_size(root_) == kSizeInPayload))
      return out.Bytes(payload.bytes);
    AvroWalk(payload.bytes, scales_, out).Run(root_);
  }

  const std::unique_ptr<avro_obj_t, int (*)(avro_schema_t)> all_;
  const avro_schema_t root_;
  const DecimalScales scales_;
};

}  // namespace

StatusOr<std::unique_ptr<Schema>> ParseAvroSchema(const std::vector<std::string>& texts) {
  // The library knows no references, but each branch of a union sees the types of the earlier branches.
  k8s::Json branches = k8s::Json::array();
  for (const std::string& text : texts) {
    branches.push_back(k8s::ReadJson(text));
    if (branches.back().is_discarded())
      return InvalidArgumentError("it is not valid JSON of at most {} levels", k8s::kMaxJsonNesting);
  }
  AvroReducer reducer;
  const std::string reduced = k8s::WriteJson(reducer.Reduce(branches, ""));
  DOHLE_RETURN_IF_ERROR(reducer.status());
  avro_schema_t all = nullptr;
  if (avro_schema_from_json_length(reduced.data(), reduced.size(), &all) != 0)
    return InvalidArgumentError("{}", avro_strerror());
  return std::make_unique<AvroSchema>(all, reducer.scales());
}

}  // namespace dohle::decode
