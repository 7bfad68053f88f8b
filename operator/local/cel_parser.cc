#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "lib/base/text_list.h"
#include "operator/local/cel.h"
#include "operator/local/cel_node.h"

namespace dohle::local {
namespace {

// The functions that cel.cc implements, each with its number of arguments including the receiver.
using CelFunction = std::pair<std::string_view, size_t>;
constexpr CelFunction kFunctions[] = {
    {"size", 1}, {"type", 1}, {"isQuantity", 1}, {"matches", 2}, {"startsWith", 2}};
// The binary operators, from the lowest precedence to the highest.
constexpr std::string_view kOperatorLevels[] = {"||", "&&", "==,!=,<=,>=,<,>,in", "%"};

// An initializer list would copy the subtrees.
template <typename... Nodes>
std::vector<CelNode> Parts(Nodes... nodes) {
  std::vector<CelNode> parts;
  (parts.push_back(std::move(nodes)), ...);
  return parts;
}

// A recursive descent parser. The first error discards the remaining text, which ends all loops and
// recursions.
class Parser {
 public:
  Parser(std::string_view text, bool* uses_old_self)
      : size_(text.size()), rest_(text), uses_old_self_(uses_old_self) {}

  StatusOr<CelNode> Parse() {
    Skip(0);
    CelNode root = Expression();
    if (!rest_.empty()) Unexpected();
    DOHLE_RETURN_IF_ERROR(error_);
    return root;
  }

 private:
  // Records an error, and returns a placeholder for the node that could not be parsed.
  CelNode Fail(std::string_view reason) {
    error_.Update(
        InvalidArgumentError("invalid CEL expression at character {}: {}", size_ - rest_.size() + 1, reason));
    rest_ = {};
    return {};
  }

  CelNode Unexpected() {
    return Fail(rest_.empty() ? "the expression is incomplete" : fmt::format("'{}' is unexpected", rest_[0]));
  }

  // Advances by `bytes`, and then to the next token.
  void Skip(size_t bytes) {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n", bytes), rest_.size()));
  }

  static bool InWord(char c) { return absl::ascii_isalnum(c) || c == '_'; }
  bool Take(std::string_view token) {
    if (!rest_.starts_with(token)) return false;
    if (InWord(token.back()) && rest_.size() > token.size() && InWord(rest_[token.size()])) return false;
    Skip(token.size());
    return true;
  }

  void Expect(std::string_view token) {
    if (!Take(token)) Fail(fmt::format("'{}' is missing", token));
  }

  // Takes a name or a number.
  std::string Word() {
    std::string word(rest_.begin(), std::find_if_not(rest_.begin(), rest_.end(), InWord));
    if (word.empty()) Unexpected();
    Skip(word.size());
    return word;
  }

  std::string Name() {
    if (!rest_.empty() && absl::ascii_isdigit(rest_[0])) Unexpected();
    return Word();
  }

  CelNode Expression() {
    CelNode condition = Binary(0);
    if (!Take("?")) return condition;
    CelNode yes = Nested(&Parser::Expression);
    Expect(":");
    return {CelNode::Kind::kTernary,
            "?:", Parts(std::move(condition), std::move(yes), Nested(&Parser::Expression))};
  }

  // All recursion passes through this function. Chains of operators and selections also deepen the tree, so
  // they have their own limits.
  CelNode Nested(CelNode (Parser::*parse)()) {
    const absl::Cleanup leave = [this] { --depth_; };
    return ++depth_ > kMaxCelDepth ? Fail("the expression is nested too deeply") : (this->*parse)();
  }

  CelNode Binary(size_t level) {
    if (level == std::size(kOperatorLevels)) return Nested(&Parser::Unary);
    const std::vector<std::string_view> signs = NonEmptyParts(kOperatorLevels[level]);
    CelNode left = Binary(level + 1);
    for (int chained = 0; chained <= kMaxCelDepth; ++chained) {
      const auto sign = std::find_if(signs.begin(), signs.end(), [&](std::string_view s) { return Take(s); });
      if (sign == signs.end()) return left;
      const auto kind = *sign == "||" || *sign == "&&" ? CelNode::Kind::kLogical : CelNode::Kind::kCall;
      left = {kind, std::string(*sign), Parts(std::move(left), Binary(level + 1))};
    }
    return Fail("too many operators in one chain");
  }

  CelNode Unary() {
    if (Take("!")) return {CelNode::Kind::kCall, "!", Parts(Nested(&Parser::Unary))};
    CelNode node = Primary();
    for (int chained = 0; Take("."); ++chained) {
      if (chained >= kMaxCelDepth) return Fail("too many selections in one chain");
      node = {CelNode::Kind::kSelect, Name(), Parts(std::move(node))};
      if (!Take("(")) continue;
      const bool macro = node.name == "all" || node.name == "exists" || node.name == "exists_one";
      node = macro ? Macro(node.name, std::move(node.parts)) : Call(node.name, std::move(node.parts));
    }
    return node;
  }

  CelNode Primary() {
    if (rest_.starts_with('\'')) return String();
    if (Take("[")) return {CelNode::Kind::kList, "", Items({}, "]")};
    if (Take("(")) return UntilParenthesis();
    const std::string word = Word();
    if (int64_t number = 0; absl::SimpleAtoi(word, &number)) return {.literal = number};
    if (word == "true" || word == "false") return {.literal = word == "true"};
    if (Take("(")) return word == "has" ? Has() : Call(word, {});
    if (std::ranges::count(variables_, word) == 0) return Fail("undeclared reference to '" + word + "'");
    if (word == "oldSelf") *uses_old_self_ = true;
    return {CelNode::Kind::kName, word};
  }

  CelNode String() {
    std::string text;
    for (size_t i = 1; i < rest_.size(); ++i) {
      if (rest_[i] == '\'') {
        Skip(i + 1);
        return {.literal = text};
      }
      if (rest_[i] == '\\' && rest_.substr(++i, 1) != "\\") return Fail("only a backslash can be escaped");
      text += rest_[i];
    }
    return Fail("the string is not terminated");
  }

  // Returns `items` and the comma-separated expressions before the token `end`.
  std::vector<CelNode> Items(std::vector<CelNode> items, std::string_view end) {
    for (bool first = true; error_.ok() && !Take(end); first = false) {
      if (!first) Expect(",");
      items.push_back(Expression());
    }
    return items;
  }

  // The remaining functions start after an opening parenthesis. `parts` holds the receiver, if there is one.

  CelNode UntilParenthesis() {
    CelNode node = Expression();
    Expect(")");
    return node;
  }

  CelNode Has() {
    CelNode field = UntilParenthesis();
    if (field.kind != CelNode::Kind::kSelect) return Fail("has() takes a field, as in has(self.a)");
    return {CelNode::Kind::kHas, field.name, std::move(field.parts)};
  }

  CelNode Macro(const std::string& name, std::vector<CelNode> parts) {
    const std::string variable = variables_.emplace_back(Name());
    Expect(",");
    parts.push_back(UntilParenthesis());
    variables_.pop_back();
    return {CelNode::Kind::kMacro, name, std::move(parts), variable};
  }

  CelNode Call(const std::string& name, std::vector<CelNode> parts) {
    CelNode call{CelNode::Kind::kCall, name, Items(std::move(parts), ")")};
    if (std::ranges::count(kFunctions, CelFunction(name, call.parts.size())) == 0)
      return Fail("unsupported function or arguments: " + name + "()");
    if (name != "matches") return call;
    if (!call.parts[1].literal.is_string()) return Fail("matches() takes a literal pattern");
    const auto expression = api::RegularExpression::Parse(call.parts[1].literal.get<std::string>());
    if (!expression.ok()) return Fail(Message(expression.status()));
    call.expression = *expression;
    return call;
  }

  const size_t size_;
  std::string_view rest_;
  bool* const uses_old_self_;
  std::vector<std::string> variables_ = {"self", "oldSelf"};
  int depth_ = 0;
  Status error_;
};

}  // namespace

StatusOr<CelNode> ParseCel(std::string_view text, bool* uses_old_self) {
  *uses_old_self = false;
  if (text.size() > kMaxCelBytes)
    return InvalidArgumentError("a CEL expression must have at most {} characters", kMaxCelBytes);
  return Parser(text, uses_old_self).Parse();
}

}  // namespace dohle::local
