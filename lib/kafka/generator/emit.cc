#include "lib/kafka/generator/emit.h"

#include <algorithm>
#include <cctype>

namespace dohle::kafka::generator {
namespace {

int MinFieldSize(const Message& message, const Field& field, int version) {
  const bool flexible = message.flexible.contains(version) && !field.inflexible;
  if (field.array) return flexible ? 1 : 4;
  // A lower bound is enough, and every struct takes at least one byte.
  if (field.base == Base::kStruct) return 1;
  return field.has_length() && flexible ? 1 : PrimitiveOf(field.base).min_bytes;
}

}  // namespace

std::string SnakeCase(const std::string& name) {
  std::string camel = name;
  if (const size_t at = camel.find("KRaft"); at != std::string::npos) camel.replace(at, 5, "Kraft");
  std::string snake;
  for (size_t i = 0; i < camel.size(); ++i) {
    const auto c = static_cast<unsigned char>(camel[i]);
    if (std::isupper(c) != 0 && i > 0) {
      const bool after_lower = std::isupper(static_cast<unsigned char>(camel[i - 1])) == 0;
      const bool before_lower =
          i + 1 < camel.size() && std::islower(static_cast<unsigned char>(camel[i + 1])) != 0;
      if (after_lower || before_lower) snake += '_';
    }
    snake += static_cast<char>(std::tolower(c));
  }
  return snake;
}

std::string Include(const Message& message) {
  return "#include \"lib/kafka/messages/" + SnakeCase(message.name) + ".h\"";
}

std::string ApiName(const Message& request) {
  const std::string suffix = request.kind == "request" ? "Request" : "Response";
  return request.name.substr(0, request.name.size() - suffix.size());
}

int MinSize(const Message& message, const Struct& message_struct) {
  int least = 1 << 30;
  for (int version = message_struct.versions.min; version <= message_struct.versions.max; ++version) {
    int size = message.flexible.contains(version) ? 1 : 0;
    for (const Field& field : message_struct.fields) {
      if (field.versions.contains(version) && !field.tag.has_value())
        size += MinFieldSize(message, field, version);
    }
    least = std::min(least, size);
  }
  return std::max(least, 1);
}

int MinElementSize(const Message& message, const Field& array) {
  if (array.base == Base::kStruct) return MinSize(message, message.FindStruct(array.struct_name));
  Field element = array;
  element.array = false;
  int least = 1 << 30;
  for (int version = array.versions.min; version <= array.versions.max; ++version) {
    least = std::min(least, MinFieldSize(message, element, version));
  }
  return least;
}

Messages WithoutRemoved(Messages messages) {
  std::erase_if(messages, [](const Message& message) { return message.versions.empty(); });
  return messages;
}

std::string Fill(std::string_view text, const std::vector<std::pair<std::string, std::string>>& values) {
  std::string filled(text);
  for (const auto& [name, value] : values) {
    const std::string placeholder = "@" + name + "@";
    for (size_t at = 0; (at = filled.find(placeholder, at)) != std::string::npos; at += value.size()) {
      filled.replace(at, placeholder.size(), value);
    }
  }
  return filled;
}

void Lines::Add(const std::string& line) {
  const bool is_namespace =
      line.starts_with("namespace ") || line.starts_with("}  // namespace");  // Namespaces are not indented.
  if (line.starts_with('}') && !is_namespace) --depth_;
  if (!line.empty()) text_ += std::string(static_cast<size_t>(depth_) * 2, ' ') + line;
  text_ += '\n';
  if (line.ends_with('{') && !is_namespace) ++depth_;
}

}  // namespace dohle::kafka::generator
