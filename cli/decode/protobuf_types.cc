#include "cli/decode/protobuf_types.h"

#include <fmt/format.h>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "cli/decode/schema.h"
#include "lib/base/check.h"

namespace dohle::decode {
namespace {

namespace pb = google::protobuf;

static_assert(static_cast<int>(ProtobufField::Kind::kSint64) == pb::FieldDescriptorProto::Type_MAX);

constexpr int kMaxProtobufTokens = 200'000;
constexpr int kMaxProtobufDeclarations = 50'000;
constexpr int kMaxProtobufNesting = 32;

// Serialisers do not register the imports below confluent/ and google/type/. These are the most common ones.
constexpr const char* kImplicitImports[] = {
    R"(syntax = "proto3"; package confluent.type;
       message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; })",
    R"(syntax = "proto3"; package google.type;
       message Date { int32 year = 1; int32 month = 2; int32 day = 3; }
       message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }
       message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }
       message LatLng { double latitude = 1; double longitude = 2; }
       message Decimal { string value = 1; })"};

// Supplies a .proto file in small pieces, and ends it at the first error. While the parser recovers from errors,
// it skips closing braces, so it could otherwise recurse more deeply than the text is nested.
class ProtoFileInput : public pb::io::CopyingInputStream, public pb::io::ErrorCollector {
 public:
  explicit ProtoFileInput(std::string_view text) : rest_(text) {}

  int Read(void* buffer, int size) override {
    const size_t count = rest_.copy(static_cast<char*>(buffer), static_cast<size_t>(size));
    rest_.remove_prefix(count);
    return static_cast<int>(count);
  }

  void AddError(int line, pb::io::ColumnNumber, const std::string& message) override {
    status.Update(InvalidArgumentError("line {}: {}", line + 1, message));
    rest_ = "";
  }

  Status status;
  pb::io::CopyingInputStreamAdaptor stream{this, /*block_size=*/256};

 private:
  std::string_view rest_;
};

// The parser has no limits of its own.
Status CheckProtoFileLimits(std::string_view text) {
  ProtoFileInput input(text);
  pb::io::Tokenizer tokens(&input.stream, &input);
  for (int count = 0, depth = 0; tokens.Next(); ++count) {
    const std::string& token = tokens.current().text;
    // The parser takes any token for a default value.
    if (token == "}" && tokens.previous().text != "=") depth = std::max(depth - 1, 0);
    if (token == "{") ++depth;
    if (depth > kMaxProtobufNesting) return absl::InvalidArgumentError("it is nested too deeply");
    if (count == kMaxProtobufTokens) return InvalidArgumentError("a file has over {} tokens", count);
  }
  return input.status;
}

Status ParseProtoFile(const std::string& text, pb::FileDescriptorProto& file) {
  // Some registries return a serialised descriptor if a client has registered one.
  if (std::string bytes; absl::Base64Unescape(text, &bytes))
    return file.ParseFromString(bytes) ? OkStatus()
                                       : absl::InvalidArgumentError("its descriptor is malformed");
  DOHLE_RETURN_IF_ERROR(CheckProtoFileLimits(text));
  ProtoFileInput input(text);
  pb::io::Tokenizer tokens(&input.stream, &input);
  pb::compiler::Parser parser;
  parser.RecordErrorsTo(&input);
  if (!parser.Parse(&tokens, &file)) input.status.Update(absl::InvalidArgumentError("it is malformed"));
  return input.status;
}

bool IsMapEntry(const pb::DescriptorProto& message) {
  // A registry that prints a descriptor spells the entries out, and the parser does not interpret their option.
  for (const pb::UninterpretedOption& option : message.options().uninterpreted_option()) {
    if (option.name_size() == 1 && option.name(0).name_part() == "map_entry")
      return option.identifier_value() == "true";
  }
  return message.options().map_entry();
}

// Collects the types of several files. If a name is defined twice, its first definition counts.
class ProtobufLinker {
 public:
  explicit ProtobufLinker(ProtobufTypes& types) : types_(types) {
    Declare("google.protobuf", "Any", ProtobufType::Form::kAny);
    for (const char* name : {"duration", "empty", "field_mask", "struct", "timestamp", "wrappers"}) {
      const pb::FileDescriptor* file =
          pb::DescriptorPool::generated_pool()->FindFileByName(fmt::format("google/protobuf/{}.proto", name));
      DOHLE_CHECK(file != nullptr);
      for (int i = 0; i < file->message_type_count(); ++i)
        Declare(file->package(), file->message_type(i)->name(), ProtobufType::Form::kWellKnown);
    }
  }

  // Returns the top-level messages of the file.
  StatusOr<std::vector<const ProtobufType*>> AddFile(const std::string& text) {
    pb::FileDescriptorProto file;
    DOHLE_RETURN_IF_ERROR(ParseProtoFile(text, file));
    std::vector<const ProtobufType*> messages;
    for (const auto& message : file.message_type()) messages.push_back(AddMessage(file.package(), message));
    for (const auto& each : file.enum_type()) AddEnum(file.package(), each);
    DOHLE_RETURN_IF_ERROR(status_);
    return messages;
  }

  // Resolves the type of each field, starting in the innermost scope.
  void Link() {
    for (auto& [field, scope, name] : references_) {
      auto found = types_.by_name.end();
      if (name.starts_with('.')) found = types_.by_name.find(name.substr(1));
      for (bool done = name.starts_with('.'); !done;) {
        found = types_.by_name.find(Qualified(scope, name));
        done = found != types_.by_name.end() || scope.empty();
        scope = scope.substr(0, scope.rfind('.') == scope.npos ? 0 : scope.rfind('.'));
      }
      if (found == types_.by_name.end()) continue;
      field->type = &found->second;
      field->kind = field->type->form == ProtobufType::Form::kEnum ? Kind::kEnum : Kind::kMessage;
    }
  }

 private:
  using Kind = ProtobufField::Kind;

  struct Reference {
    ProtobufField* field;
    std::string_view scope;
    std::string name;
  };

  static std::string Qualified(std::string_view scope, const std::string& name) {
    return scope.empty() ? name : std::string(scope) + '.' + name;
  }

  // Counts one declaration, and returns whether all limits hold.
  bool Admit(std::string_view scope, std::string_view name) {
    if (++declarations_ > kMaxProtobufDeclarations) {
      status_.Update(InvalidArgumentError("it has over {} declarations", kMaxProtobufDeclarations));
    } else if (scope.size() + name.size() > kMaxSchemaNameBytes ||
               std::ranges::count(scope, '.') + std::ranges::count(name, '.') > kMaxProtobufNesting) {
      status_.Update(absl::InvalidArgumentError("a name is too long"));
    }
    return status_.ok();
  }

  // Returns the type, and whether it is new. The type is null if a limit is exceeded.
  std::pair<ProtobufType*, bool> Declare(std::string_view scope, const std::string& name,
                                         ProtobufType::Form form) {
    if (!Admit(scope, name)) return {nullptr, false};
    const std::string full_name = Qualified(scope, name);
    const auto [entry, added] = types_.by_name.emplace(full_name, ProtobufType{full_name, form});
    return {&entry->second, added};
  }

  void AddEnum(std::string_view scope, const pb::EnumDescriptorProto& description) {
    const auto [type, added] = Declare(scope, description.name(), ProtobufType::Form::kEnum);
    for (const pb::EnumValueDescriptorProto& value : description.value()) {
      if (added && Admit("", value.name())) type->symbols.emplace(value.number(), value.name());
    }
  }

  const ProtobufType* AddMessage(std::string_view scope, const pb::DescriptorProto& message) {
    const auto [type, added] = Declare(scope, message.name(), ProtobufType::Form::kMessage);
    if (!added) return type;
    for (const pb::FieldDescriptorProto& field : message.field()) {
      if (!Admit(field.type_name(), field.name()) || type->fields.contains(field.number())) continue;
      ProtobufField& own = type->fields[field.number()];
      own = {field.name(), static_cast<Kind>(field.type()), field.label() == field.LABEL_REPEATED};
      // The parser leaves the kind of a named type open.
      if (field.has_type() && own.kind != Kind::kMessage && own.kind != Kind::kGroup &&
          own.kind != Kind::kEnum)
        continue;
      own.kind = Kind::kUnknown;
      references_.push_back({&own, type->name, field.type_name()});
    }
    if (IsMapEntry(message) && type->fields.contains(1) && type->fields.contains(2))
      type->form = ProtobufType::Form::kMapEntry;
    for (const auto& nested : message.nested_type()) type->nested.push_back(AddMessage(type->name, nested));
    for (const auto& each : message.enum_type()) AddEnum(type->name, each);
    return type;
  }

  ProtobufTypes& types_;
  std::vector<Reference> references_;
  int declarations_ = 0;
  Status status_;
};

}  // namespace

StatusOr<std::unique_ptr<const ProtobufTypes>> ProtobufTypes::Parse(const std::vector<std::string>& texts) {
  DOHLE_CHECK(!texts.empty());
  const pb::LogSilencer silencer;
  auto types = std::make_unique<ProtobufTypes>();
  ProtobufLinker linker(*types);
  DOHLE_ASSIGN_OR_RETURN(types->messages, linker.AddFile(texts.back()));
  for (size_t i = 0; i + 1 < texts.size(); ++i) DOHLE_RETURN_IF_ERROR(linker.AddFile(texts[i]).status());
  for (const char* text : kImplicitImports) DOHLE_RETURN_IF_ERROR(linker.AddFile(text).status());
  linker.Link();
  return types;
}

std::optional<std::string> WellKnownJson(const ProtobufType& type, const std::string& bytes) {
  const pb::LogSilencer silencer;
  const pb::Descriptor* descriptor = pb::DescriptorPool::generated_pool()->FindMessageTypeByName(type.name);
  DOHLE_CHECK(descriptor != nullptr);
  // The library's printer is safe only for a message that its parser has accepted, without unknown fields.
  const std::unique_ptr<pb::Message> message(
      pb::MessageFactory::generated_factory()->GetPrototype(descriptor)->New());
  if (!message->ParseFromString(bytes)) return std::nullopt;
  message->DiscardUnknownFields();
  std::string json;
  if (!pb::util::MessageToJsonString(*message, &json).ok()) return std::nullopt;
  return json.empty() ? "null" : json;  // The printer writes nothing for a Value that is not set.
}

}  // namespace dohle::decode
