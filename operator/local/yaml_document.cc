#include "operator/local/yaml_document.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/k8s/object.h"
#include "operator/local/yaml_builder.h"
#include "operator/local/yaml_scalar.h"

namespace dohle::local {
namespace {

using k8s::Json;

constexpr std::string_view kUtf8ByteOrderMark = "\xEF\xBB\xBF";
constexpr std::string_view kYamlWhitespace = " \t\n";

void AppendUtf8(uint32_t code_point, std::string& out) {
  constexpr uint32_t kLeadingBits[] = {0x00, 0xC0, 0xE0, 0xF0};
  int trailing = code_point < 0x80 ? 0 : code_point < 0x800 ? 1 : code_point < 0x10000 ? 2 : 3;
  out += static_cast<char>(kLeadingBits[trailing] | (code_point >> (6 * trailing)));
  while (trailing-- > 0) out += static_cast<char>(0x80 | ((code_point >> (6 * trailing)) & 0x3F));
}

// Converts text that starts with a UTF-16 byte order mark. Windows PowerShell writes such files.
std::string Utf16ToUtf8(std::string_view text) {
  const size_t high = text.front() == '\xFE' ? 0 : 1;
  const auto unit_at = [&](size_t i) -> uint32_t {
    if (i + 1 >= text.size()) return 0;
    return static_cast<uint8_t>(text[i + high]) * 256U + static_cast<uint8_t>(text[i + 1 - high]);
  };
  std::string out;
  for (size_t i = 2; i + 1 < text.size(); i += 2) {
    uint32_t code_point = unit_at(i);
    if ((code_point & 0xFC00) == 0xD800 && (unit_at(i + 2) & 0xFC00) == 0xDC00) {
      i += 2;
      code_point = 0x10000 + ((code_point & 0x3FF) << 10) + (unit_at(i) & 0x3FF);
    }
    AppendUtf8(code_point, out);
  }
  return out;
}

// Returns the text in UTF-8, with a line feed at the end of every line.
std::string NormalizeYamlText(std::string_view text) {
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) {
    // The new mark ensures that the converted text is not taken for UTF-16 again.
    return NormalizeYamlText(std::string(kUtf8ByteOrderMark) + Utf16ToUtf8(text));
  }
  std::string out;
  out.reserve(text.size() + 1);
  for (size_t i = 0; i < text.size(); ++i) {
    // Files that were concatenated have a byte order mark at the start of a later line too.
    if ((out.empty() || out.back() == '\n') && text.substr(i).starts_with(kUtf8ByteOrderMark)) {
      i += kUtf8ByteOrderMark.size() - 1;
    } else if (!text.substr(i).starts_with("\r\n")) {
      out += text[i] == '\r' ? '\n' : text[i];
    }
  }
  if (!out.ends_with('\n')) out += '\n';
  return out;
}

// Returns the length of the JSON object at the start of `text`, or 0 if its braces do not match.
size_t JsonObjectLength(std::string_view text) {
  if (!text.starts_with('{')) return 0;
  int depth = 0;
  bool in_string = false;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '"') in_string = !in_string;
    if (in_string) {
      if (text[i] == '\\') ++i;
    } else if (text[i] == '{') {
      ++depth;
    } else if (text[i] == '}' && --depth == 0) {
      return i + 1;
    }
  }
  return 0;
}

void ConvertWholeNumbers(Json& value) {
  if (value.is_number_float()) value = KubectlNumber(value.get<double>());
  if (!value.is_structured()) return;
  for (Json& item : value) ConvertWholeNumbers(item);
}

// Returns the item at `index` of a list as a document. An item of a TopicList may omit its type.
YamlDocument ListItem(const YamlDocument& list, size_t index) {
  Json value = list.value->at("items")[index];
  std::string kind = k8s::FindString(*list.value, "kind");
  if (value.is_object() && !value.contains("kind") && !value.contains("apiVersion") && kind != "List") {
    kind.resize(kind.size() - std::string_view("List").size());
    value["kind"] = kind;
    value["apiVersion"] = k8s::FindString(*list.value, "apiVersion");
  }
  YamlDocument item;
  item.value = std::make_shared<const Json>(std::move(value));
  const std::string path = fmt::format("items[{}]", index);
  item.line = list.LineOf(path);
  const std::string prefix = path + ".";
  for (auto it = list.lines.lower_bound(prefix); it != list.lines.end() && it->first.starts_with(prefix);
       ++it)
    item.lines[it->first.substr(prefix.size())] = it->second;
  if (index == 0) item.warnings = list.warnings;
  return item;
}

// Parses the sections between the separators of one file.
class YamlSectionParser {
 public:
  YamlSectionParser(const std::function<void(YamlDocument)>& take, std::vector<YamlError>* errors)
      : take_(take), errors_(*errors) {}

  void Parse(std::string_view text, int first_line) {
    if (ParseJsonObjects(text, first_line)) return;
    YamlDocument document;
    if (auto error = BuildYamlDocument(text, first_line, &alias_budget_bytes_, &document)) {
      errors_.push_back(*std::move(error));
    } else {
      Emit(std::move(document));
    }
  }

 private:
  // Returns false unless `text` consists of JSON objects. YAML allows neither several objects without a
  // separator nor JSON's escaped surrogate pairs.
  bool ParseJsonObjects(std::string_view text, int line) {
    std::vector<YamlDocument> documents;
    const auto skip = [&](size_t bytes) {
      const std::string_view skipped = text.substr(0, bytes);
      line += static_cast<int>(std::ranges::count(skipped, '\n'));
      text.remove_prefix(skipped.size());
    };
    if (text.starts_with("---\n")) skip(4);
    for (skip(text.find_first_not_of(kYamlWhitespace)); !text.empty();
         skip(text.find_first_not_of(kYamlWhitespace))) {
      const std::string_view object = text.substr(0, JsonObjectLength(text));
      if (object.empty()) return false;
      StatusOr<Json> value = k8s::ParseJson(object);
      if (!value.ok()) return false;
      ConvertWholeNumbers(*value);
      // The YAML parser only contributes the lines and warnings, so its errors do not matter.
      YamlDocument& document = documents.emplace_back();
      BuildYamlDocument(object, line, &alias_budget_bytes_, &document);
      document.line = line;
      document.value = std::make_shared<const Json>(*std::move(value));
      skip(object.size());
    }
    for (YamlDocument& document : documents) Emit(std::move(document));
    return true;
  }

  void Emit(YamlDocument document) {
    if (document.value->is_null()) {
      errors_.insert(errors_.end(), document.warnings.begin(), document.warnings.end());
      return;
    }
    const Json* items = k8s::Find(*document.value, "items");
    const bool is_list = items != nullptr && (items->is_array() || items->is_null()) &&
                         k8s::FindString(*document.value, "kind").ends_with("List");
    if (!is_list) return take_(std::move(document));
    for (size_t i = 0; i < items->size(); ++i) take_(ListItem(document, i));
  }

  const std::function<void(YamlDocument)>& take_;
  std::vector<YamlError>& errors_;
  size_t alias_budget_bytes_ = kMaxYamlAliasBytes;
};

}  // namespace

int YamlDocument::LineOf(const std::string& path) const {
  std::string at = path;
  while (!at.empty()) {
    const auto found = lines.find(at);
    if (found != lines.end()) return found->second;
    const size_t cut = at.find_last_of(".[");
    at.resize(cut == std::string::npos ? 0 : cut);
  }
  return line;
}

bool IsYamlSeparator(std::string_view line) {
  return line.starts_with("---") &&
         (line.size() == 3 || std::string_view(" \t\r\n#").find(line[3]) != std::string_view::npos);
}

void ParseYaml(std::string_view text, std::vector<YamlDocument>* documents, std::vector<YamlError>* errors) {
  ParseYaml(text, [documents](YamlDocument document) { documents->push_back(std::move(document)); }, errors);
}

void ParseYaml(std::string_view text, const std::function<void(YamlDocument)>& take,
               std::vector<YamlError>* errors) {
  if (text.size() > kMaxYamlBytes) {
    errors->push_back({1, "", fmt::format("The file has more than {} bytes. Split it up.", kMaxYamlBytes)});
    return;
  }
  const std::string normalized = NormalizeYamlText(text);
  YamlSectionParser parser(take, errors);
  std::string section;
  int first_line = 1;
  bool has_content = false;  // False while the section holds only comments and directives.
  bool ended = false;        // True after the marker `...`.
  int number = 0;
  for (std::string_view rest = normalized; !rest.empty();) {
    std::string_view line = rest.substr(0, rest.find('\n') + 1);
    rest.remove_prefix(line.size());
    ++number;
    // As in kubectl, a separator takes effect even inside a block scalar.
    const bool separator = IsYamlSeparator(line);
    const bool directive = line.starts_with('%') && (ended || !has_content);
    if ((separator || directive) && has_content) {
      parser.Parse(section, first_line);
      section.clear();
      first_line = number;
      has_content = ended = false;
    }
    if (line.starts_with("---#")) line = "---\n";
    section += line;
    const size_t first = line.find_first_not_of(kYamlWhitespace);
    if (!directive && first != std::string_view::npos && line[first] != '#') has_content = true;
    if (line == "...\n" || line.starts_with("... ")) ended = true;
  }
  parser.Parse(section, first_line);
}

}  // namespace dohle::local
