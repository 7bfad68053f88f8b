#include "operator/local/yaml_builder.h"

#include <fmt/format.h>
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "operator/local/yaml_scalar.h"

namespace dohle::local {
namespace {

using k8s::Json;

constexpr size_t kBytesPerYamlNode = 64;  // This approximates the memory of a JSON value without its text.
constexpr size_t kMaxYamlPathBytes = 512;
constexpr size_t kMaxYamlWarnings = 10;

// Receives the parser's events and builds the JSON value. After the first error it ignores all events.
class YamlBuilder : public YAML::EventHandler {
 public:
  YamlBuilder(int first_line, size_t* alias_budget_bytes, YamlDocument* document)
      : first_line_(first_line), alias_budget_bytes_(*alias_budget_bytes), document_(*document) {}

  const std::optional<YamlError>& error() const { return error_; }
  Json TakeRoot() { return std::move(root_); }

  void OnDocumentStart(const YAML::Mark& mark) override {
    // kubectl silently ignores whatever follows a document without a separator.
    if (!std::exchange(started_, true) || error_) return;
    ignoring_ = true;
    line_ = first_line_ + std::max(mark.line, 0);
    Warn("", "The text from here to the next `---` is ignored, because it is outside the document.");
  }
  void OnDocumentEnd() override {}

  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    if (Begin(mark)) Finish(Node(), anchor);
  }
  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& text) override {
    if (!Begin(mark)) return;
    StatusOr<Json> value = ResolveYamlScalar(tag, text);
    if (!value.ok()) return Fail(std::string(Message(value.status())));
    Node node;
    node.value = *std::move(value);
    node.bytes += text.size();
    node.is_merge_key = text == "<<" && (tag == kPlainYamlTag || tag == "tag:yaml.org,2002:merge");
    Finish(std::move(node), anchor);
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    if (!Begin(mark)) return;
    const auto found = anchors_.find(anchor);
    if (found == anchors_.end()) return Fail("An alias cannot refer to a value that contains the alias.");
    if (Charge(found->second)) Finish(found->second, YAML::NullAnchor);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    Open(mark, anchor, Json::array());
  }
  void OnMapStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value) override {
    Open(mark, anchor, Json::object());
  }
  void OnSequenceEnd() override { Close(); }
  void OnMapEnd() override { Close(); }

 private:
  struct Node {
    Json value;
    size_t bytes = kBytesPerYamlNode;  // Includes the nested values.
    int depth = 0;                     // The number of nested collections.
    bool is_merge_key = false;
  };
  // A mapping or sequence whose end has not been reached.
  struct Collection {
    Node node;
    YAML::anchor_t anchor = YAML::NullAnchor;
    std::string path;
    std::optional<std::string> key;  // The key whose value comes next.
    bool merging = false;            // True if `key` is a merge key.
    int key_line = 0;
    std::set<std::string> own_keys;  // The keys that did not come from a merge.
  };

  // Returns the path of the value that is being read. Merged fields have the path of the merging mapping.
  std::string Path() const {
    if (open_.empty()) return "";
    const Collection& parent = open_.back();
    if (parent.path.size() > kMaxYamlPathBytes) return parent.path;
    if (parent.node.value.is_array()) return fmt::format("{}[{}]", parent.path, parent.node.value.size());
    if (!parent.key || parent.merging) return parent.path;
    return (parent.path.empty() ? "" : parent.path + ".") + parent.key->substr(0, kMaxYamlPathBytes);
  }
  void Fail(std::string message) {
    error_ = YamlError{line_, Path(), std::move(message)};
    ignoring_ = true;
  }
  void Warn(std::string path, std::string message) {
    if (document_.warnings.size() < kMaxYamlWarnings)
      document_.warnings.push_back({line_, std::move(path), std::move(message)});
  }
  bool Charge(const Node& node) {
    if (node.bytes > alias_budget_bytes_) {
      Fail("The file is too large once its aliases are expanded.");
      return false;
    }
    alias_budget_bytes_ -= node.bytes;
    return true;
  }

  // Records where a value starts. Returns false if the event must be ignored.
  bool Begin(const YAML::Mark& mark) {
    if (ignoring_) return false;
    line_ = first_line_ + std::max(mark.line, 0);
    if (open_.empty()) {
      document_.line = line_;
    } else if (open_.back().node.value.is_array()) {
      document_.lines[Path()] = line_;
    }
    return true;
  }
  void Open(const YAML::Mark& mark, YAML::anchor_t anchor, Json empty) {
    if (!Begin(mark)) return;
    if (std::ssize(open_) >= kMaxYamlDepth) return Fail("The document is nested too deeply.");
    Collection collection;
    collection.node.value = std::move(empty);
    collection.node.depth = 1;
    collection.anchor = anchor;
    collection.path = Path();
    open_.push_back(std::move(collection));
  }
  void Close() {
    if (ignoring_) return;
    Collection closed = std::move(open_.back());
    open_.pop_back();
    Finish(std::move(closed.node), closed.anchor);
  }

  // Adds a complete value to the collection that contains it.
  void Finish(Node node, YAML::anchor_t anchor) {
    if (std::ssize(open_) + node.depth > kMaxYamlDepth) return Fail("The document is nested too deeply.");
    if (anchor != YAML::NullAnchor) {
      if (!Charge(node)) return;
      anchors_[anchor] = node;
    }
    if (open_.empty()) {
      root_ = std::move(node.value);
      return;
    }
    Collection& parent = open_.back();
    parent.node.bytes += node.bytes;
    parent.node.depth = std::max(parent.node.depth, node.depth + 1);
    if (parent.node.value.is_array()) {
      parent.node.value.push_back(std::move(node.value));
    } else if (!parent.key) {
      SetKey(node, parent);
    } else {
      if (parent.merging) {
        Merge(std::move(node.value), parent);
      } else {
        parent.node.value[*parent.key] = std::move(node.value);
      }
      parent.key.reset();
    }
  }
  void SetKey(const Node& key, Collection& mapping) {
    StatusOr<std::string> text = YamlKeyText(key.value);
    if (!text.ok()) return Fail(std::string(Message(text.status())));
    mapping.key = *std::move(text);
    mapping.key_line = line_;
    mapping.merging = key.is_merge_key;
    if (mapping.merging) return;
    document_.lines[Path()] = line_;
    if (mapping.own_keys.insert(*mapping.key).second) return;
    Warn(Path(), open_.size() == 1
                     ? "The key appears twice, and the last value is used. Is a `---` missing above it?"
                     : "The key appears twice, and the last value is used. Remove one of the two.");
  }
  void Merge(Json sources, Collection& mapping) {
    line_ = mapping.key_line;
    if (!sources.is_array()) sources = Json::array({std::move(sources)});
    // An earlier mapping in the list takes precedence over a later one.
    for (size_t i = sources.size(); i-- > 0;) {
      if (!sources[i].is_object()) return Fail("The value of `<<` must be a mapping or a list of mappings.");
      for (auto& [key, value] : sources[i].items()) {
        if (!mapping.own_keys.contains(key)) {
          mapping.node.value[key] = std::move(value);
        } else if (mapping.node.value[key] != value) {
          // According to the YAML specification, the mapping's own key wins, but kubectl lets the later entry
          // win.
          Warn(mapping.path, fmt::format("The mapping's own value of {} is used, but kubectl would use the "
                                         "merged one. Move `<<` to the top of the mapping.",
                                         key));
        }
      }
    }
  }

  const int first_line_;
  size_t& alias_budget_bytes_;
  YamlDocument& document_;
  std::vector<Collection> open_;
  std::map<YAML::anchor_t, Node> anchors_;
  Json root_;
  int line_ = 1;  // The line of the latest event.
  bool started_ = false;
  bool ignoring_ = false;
  std::optional<YamlError> error_;
};

}  // namespace

std::optional<YamlError> BuildYamlDocument(std::string_view text, int first_line, size_t* alias_budget_bytes,
                                           YamlDocument* document) {
  YamlBuilder builder(first_line, alias_budget_bytes, document);
  // Without the end marker, yaml-cpp accepts a string whose closing quote is missing.
  std::istringstream stream(std::string(text) + (text.ends_with('\n') ? "...\n" : "\n...\n"));
  try {
    YAML::Parser parser(stream);
    // The second call only detects trailing text. A loop would not end, because the parser never consumes a
    // stray comma.
    if (parser.HandleNextDocument(builder)) parser.HandleNextDocument(builder);
  } catch (const YAML::Exception& e) {
    if (!builder.error())
      return YamlError{
          first_line + std::max(e.mark.line, 0), "",
          "invalid YAML: " + e.msg + ". Check the indentation, quotes and brackets up to this line"};
  }
  if (builder.error()) return builder.error();
  document->value = std::make_shared<const Json>(builder.TakeRoot());
  return std::nullopt;
}

}  // namespace dohle::local
