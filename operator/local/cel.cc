#include "operator/local/cel.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/api/quantity.h"
#include "operator/local/cel_node.h"

namespace dohle::local {
namespace {

using k8s::Json;
// The size limit for a string or a list that an expression builds.
constexpr size_t kMaxValueBytes = size_t{1} << 20;

// Either refers to existing JSON, which avoids copying parts of self, or owns a computed result.
struct Value {
  const Json* borrowed = nullptr;
  Json owned;
  const Json& json() const { return borrowed != nullptr ? *borrowed : owned; }
};
Value Own(Json json) { return {nullptr, std::move(json)}; }
Value Borrow(const Json& json) { return {&json, {}}; }

Status EvaluationError(std::string message) {
  return MakeStatus(StatusCode::kInvalidArgument, "evaluation error: {}", message);
}
Status NoOverload(std::string_view name) {
  return EvaluationError(fmt::format("no such overload: {}", name));
}

bool IsInteger(const Json& json) { return json.is_number_integer(); }

// Estimates the cost of copying `json`.
size_t Weight(const Json& json) {
  size_t weight = 1;
  if (json.is_string()) weight += json.get_ref<const std::string&>().size() / 16;
  if (json.is_structured()) {
    for (const Json& part : json) weight += Weight(part);
  }
  return weight;
}

size_t CountCharacters(const std::string& text) {
  return static_cast<size_t>(std::count_if(text.begin(), text.end(),
                                           [](char c) { return (static_cast<uint8_t>(c) & 0xc0) != 0x80; }));
}

class Evaluation {
 public:
  Evaluation(const Json& self, const Json* old_self) {
    variables_.emplace_back("self", Borrow(self));
    if (old_self != nullptr) variables_.emplace_back("oldSelf", Borrow(*old_self));
  }

  StatusOr<Value> Run(const CelNode& node) {
    DOHLE_RETURN_IF_ERROR(Pay(1));
    switch (node.kind) {
      case CelNode::Kind::kLiteral:
        return Borrow(node.literal);
      case CelNode::Kind::kName:
        return Name(node.name);
      case CelNode::Kind::kSelect:
      case CelNode::Kind::kHas:
        return Select(node);
      case CelNode::Kind::kIndex:
        return Index(node);
      case CelNode::Kind::kList:
        return List(node);
      case CelNode::Kind::kAnd:
        return Logical(node, false);
      case CelNode::Kind::kOr:
        return Logical(node, true);
      case CelNode::Kind::kTernary: {
        DOHLE_ASSIGN_OR_RETURN(const Value condition, Run(node.parts[0]));
        if (!condition.json().is_boolean()) return NoOverload("?:");
        return Run(node.parts[condition.json().get<bool>() ? 1 : 2]);
      }
      case CelNode::Kind::kOperator:
        return Operator(node);
      case CelNode::Kind::kCall:
        return Call(node);
      case CelNode::Kind::kMacro:
        return Macro(node);
    }
    return EvaluationError("unknown expression");
  }

 private:
  Status Pay(size_t cost) {
    cost_ += cost;
    if (cost_ <= kMaxCelCost) return OkStatus();
    return MakeStatus(StatusCode::kResourceExhausted, "the rule takes too many steps");
  }

  StatusOr<Value> Name(const std::string& name) {
    for (auto variable = variables_.rbegin(); variable != variables_.rend(); ++variable) {
      if (variable->first == name) return Borrow(variable->second.json());
    }
    return EvaluationError("undeclared reference to '" + name + "'");
  }

  StatusOr<Value> Select(const CelNode& node) {
    DOHLE_ASSIGN_OR_RETURN(Value object, Run(node.parts[0]));
    if (!object.json().is_object()) return NoOverload("." + node.name);
    const auto found = object.json().find(node.name);
    if (node.kind == CelNode::Kind::kHas) return Own(found != object.json().end());
    if (found == object.json().end()) return EvaluationError("no such key: " + node.name);
    return object.borrowed != nullptr ? Borrow(*found) : Own(*found);
  }

  StatusOr<Value> Index(const CelNode& node) {
    DOHLE_ASSIGN_OR_RETURN(Value container, Run(node.parts[0]));
    DOHLE_ASSIGN_OR_RETURN(const Value index, Run(node.parts[1]));
    const Json* found = nullptr;
    if (container.json().is_object() && index.json().is_string()) {
      const auto entry = container.json().find(index.json().get_ref<const std::string&>());
      if (entry == container.json().end())
        return EvaluationError("no such key: " + index.json().get<std::string>());
      found = &*entry;
    } else if (container.json().is_array() && IsInteger(index.json())) {
      const auto at = index.json().get<int64_t>();
      if (at < 0 || static_cast<size_t>(at) >= container.json().size())
        return EvaluationError("index out of bounds");
      found = &container.json()[static_cast<size_t>(at)];
    } else {
      return NoOverload("[]");
    }
    return container.borrowed != nullptr ? Borrow(*found) : Own(*found);
  }

  StatusOr<Value> List(const CelNode& node) {
    Json list = Json::array();
    for (const CelNode& part : node.parts) {
      DOHLE_ASSIGN_OR_RETURN(const Value value, Run(part));
      DOHLE_RETURN_IF_ERROR(Pay(Weight(value.json())));
      list.push_back(value.json());
    }
    return Own(std::move(list));
  }

  // Evaluates && or ||. `decided` is the value of one operand that makes the other one irrelevant.
  StatusOr<Value> Logical(const CelNode& node, bool decided) {
    Status failed;
    for (const CelNode& part : node.parts) {
      const StatusOr<Value> value = Run(part);
      if (!value.ok()) {
        if (value.status().code() == StatusCode::kResourceExhausted) return value;
        failed = value.status();
      } else if (!value->json().is_boolean()) {
        failed = NoOverload(decided ? "||" : "&&");
      } else if (value->json().get<bool>() == decided) {
        return Own(decided);
      }
    }
    if (!failed.ok()) return failed;
    return Own(!decided);
  }

  StatusOr<Value> Operator(const CelNode& node) {
    DOHLE_ASSIGN_OR_RETURN(const Value left, Run(node.parts[0]));
    const std::string& name = node.name;
    if (node.parts.size() == 1) {
      if (name == "!" && left.json().is_boolean()) return Own(!left.json().get<bool>());
      if (name == "-" && left.json().is_number_float()) return Own(-left.json().get<double>());
      if (name == "-" && IsInteger(left.json())) return Integers("-", 0, left.json().get<int64_t>());
      return NoOverload(name);
    }
    DOHLE_ASSIGN_OR_RETURN(const Value right, Run(node.parts[1]));
    const Json& a = left.json();
    const Json& b = right.json();
    if (name == "==" || name == "!=" || name == "in") DOHLE_RETURN_IF_ERROR(Pay(Weight(b)));
    if (name == "==") return Own(a == b);
    if (name == "!=") return Own(a != b);
    if (name == "in") return In(a, b);
    const bool ordered = (a.is_number() && b.is_number()) || (a.is_string() && b.is_string()) ||
                         (a.is_boolean() && b.is_boolean());
    if (name[0] == '<' || name[0] == '>') {
      if (!ordered) return NoOverload(name);
      if (name == "<") return Own(a < b);
      if (name == "<=") return Own(a <= b);
      return Own(name == ">" ? b < a : b <= a);
    }
    return Arithmetic(name, a, b);
  }

  StatusOr<Value> In(const Json& a, const Json& b) {
    if (b.is_array()) return Own(std::find(b.begin(), b.end(), a) != b.end());
    if (b.is_object()) return Own(a.is_string() && b.contains(a.get_ref<const std::string&>()));
    return NoOverload("in");
  }

  StatusOr<Value> Arithmetic(const std::string& name, const Json& a, const Json& b) {
    if (IsInteger(a) && IsInteger(b)) return Integers(name, a.get<int64_t>(), b.get<int64_t>());
    if (a.is_number() && b.is_number() && name != "%") {
      const auto x = a.get<double>();
      const auto y = b.get<double>();
      if (name == "+") return Own(x + y);
      if (name == "-") return Own(x - y);
      return Own(name == "*" ? x * y : x / y);
    }
    if (name == "+" && a.is_string() && b.is_string()) {
      const auto& x = a.get_ref<const std::string&>();
      const auto& y = b.get_ref<const std::string&>();
      if (x.size() + y.size() > kMaxValueBytes) return EvaluationError("the string is too long");
      DOHLE_RETURN_IF_ERROR(Pay(x.size() + y.size()));
      return Own(x + y);
    }
    if (name == "+" && a.is_array() && b.is_array()) {
      if (a.size() + b.size() > kMaxValueBytes) return EvaluationError("the list is too long");
      DOHLE_RETURN_IF_ERROR(Pay(Weight(a) + Weight(b)));
      Json sum = a;
      sum.insert(sum.end(), b.begin(), b.end());
      return Own(std::move(sum));
    }
    return NoOverload(name);
  }

  static StatusOr<Value> Integers(const std::string& name, int64_t a, int64_t b) {
    int64_t result = 0;
    bool overflow = false;
    if (name == "+") overflow = __builtin_add_overflow(a, b, &result);
    if (name == "-") overflow = __builtin_sub_overflow(a, b, &result);
    if (name == "*") overflow = __builtin_mul_overflow(a, b, &result);
    if (name == "/" || name == "%") {
      if (b == 0) return EvaluationError("division by zero");
      overflow = a == INT64_MIN && b == -1;
      if (!overflow) result = name == "/" ? a / b : a % b;
    }
    if (overflow) return EvaluationError("integer overflow");
    return Own(result);
  }

  StatusOr<Value> Call(const CelNode& node) {
    std::vector<Value> values;
    for (const CelNode& part : node.parts) {
      DOHLE_ASSIGN_OR_RETURN(Value value, Run(part));
      if (value.json().is_string())
        DOHLE_RETURN_IF_ERROR(Pay(value.json().get_ref<const std::string&>().size() / 16));
      values.push_back(std::move(value));
    }
    if (values.size() == 1) return CallOfOne(node.name, values[0].json());
    if (values.size() != 2 || !values[0].json().is_string() || !values[1].json().is_string())
      return NoOverload(node.name);
    const auto& text = values[0].json().get_ref<const std::string&>();
    const auto& other = values[1].json().get_ref<const std::string&>();
    if (node.name == "startsWith") return Own(text.starts_with(other));
    if (node.name != "matches") return NoOverload(node.name);
    DOHLE_RETURN_IF_ERROR(Pay(text.size() * (other.size() / 16 + 1)));
    if (node.expression) return Own(node.expression->MatchesPartOf(text));
    DOHLE_ASSIGN_OR_RETURN(const auto expression, api::RegularExpression::Parse(other));
    return Own(expression.MatchesPartOf(text));
  }

  static StatusOr<Value> CallOfOne(const std::string& name, const Json& value) {
    // Types are only compared with each other, so their names can stand for them.
    if (name == "type") return Own(IsInteger(value) ? "int" : value.type_name());
    if (name == "size" && value.is_structured()) return Own(value.size());
    if (!value.is_string()) return NoOverload(name);
    const auto& text = value.get_ref<const std::string&>();
    if (name == "size") return Own(CountCharacters(text));
    if (name == "isQuantity") return Own(api::ParseQuantity(text).has_value());
    return NoOverload(name);
  }

  // Returns the elements of a list, or the keys of a map.
  static StatusOr<std::vector<Value>> Elements(const Value& range) {
    std::vector<Value> elements;
    if (range.json().is_array()) {
      for (const Json& item : range.json()) elements.push_back(Borrow(item));
    } else if (range.json().is_object()) {
      for (const auto& [key, value] : range.json().items()) elements.push_back(Own(key));
    } else {
      return NoOverload("the range of a macro");
    }
    return elements;
  }

  StatusOr<Value> Macro(const CelNode& node) {
    DOHLE_ASSIGN_OR_RETURN(const Value range, Run(node.parts[0]));
    DOHLE_ASSIGN_OR_RETURN(const std::vector<Value> elements, Elements(range));
    const bool counts = node.name == "exists_one";
    // For all() and exists(), one element with this result decides, and errors in other elements are ignored.
    const bool decisive = node.name == "exists";
    int64_t matched = 0;
    Status failed;
    for (const Value& element : elements) {
      variables_.emplace_back(node.variable, Borrow(element.json()));
      StatusOr<Value> value = Run(node.parts[1]);
      variables_.pop_back();
      if (value.ok() && !value->json().is_boolean()) value = NoOverload(node.name);
      if (!value.ok()) {
        if (counts || absl::IsResourceExhausted(value.status())) return value;
        failed = value.status();
        continue;
      }
      const bool holds = value->json().get<bool>();
      if (!counts && holds == decisive) return Own(decisive);
      if (holds) ++matched;
    }
    if (!failed.ok()) return failed;
    return Own(counts ? matched == 1 : !decisive);
  }

  std::vector<std::pair<std::string, Value>> variables_;
  size_t cost_ = 0;
};

}  // namespace

StatusOr<CelProgram> CelProgram::Parse(std::string_view text) {
  CelProgram program;
  DOHLE_ASSIGN_OR_RETURN(CelNode root, ParseCel(text, &program.uses_old_self_));
  program.root_ = std::make_shared<const CelNode>(std::move(root));
  return program;
}

StatusOr<Json> CelProgram::EvaluateToJson(const Json& self, const Json* old_self) const {
  DOHLE_ASSIGN_OR_RETURN(const Value value, Evaluation(self, old_self).Run(*root_));
  return value.json();
}

StatusOr<bool> CelProgram::Evaluate(const Json& self, const Json* old_self) const {
  DOHLE_ASSIGN_OR_RETURN(const Json value, EvaluateToJson(self, old_self));
  if (!value.is_boolean())
    return MakeStatus(StatusCode::kInvalidArgument,
                      "evaluation error: the result of the rule is not a boolean");
  return value.get<bool>();
}

}  // namespace dohle::local
