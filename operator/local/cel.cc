#include "operator/local/cel.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/functional/function_ref.h"
#include "operator/api/quantity.h"
#include "operator/local/cel_node.h"

namespace dohle::local {
namespace {

using k8s::Json;

// Either refers to existing JSON, which avoids copying parts of self, or owns a computed result.
struct Value {
  const Json* borrowed = nullptr;
  Json owned;
  const Json& json() const { return borrowed != nullptr ? *borrowed : owned; }
};
Value Own(Json json) { return {nullptr, std::move(json)}; }
Value Borrow(const Json& json) { return {&json, {}}; }

Status EvaluationError(std::string message) { return InvalidArgumentError("evaluation error: {}", message); }
Status NoOverload(std::string_view name) {
  return EvaluationError(fmt::format("no such overload: {}", name));
}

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

StatusOr<Value> ApplyToOne(const std::string& name, const Json& value) {
  if (name == "!" && value.is_boolean()) return Own(!value.get<bool>());
  // Types are only compared with each other, so their names can stand for them.
  if (name == "type") return Own(value.is_number_integer() ? "int" : value.type_name());
  if (name == "size" && value.is_structured()) return Own(value.size());
  if (!value.is_string()) return NoOverload(name);
  const auto& text = value.get_ref<const std::string&>();
  if (name == "size") return Own(CountCharacters(text));
  if (name == "isQuantity") return Own(api::ParseQuantity(text).has_value());
  return NoOverload(name);
}

StatusOr<Value> ApplyToTwo(const std::string& name, const Json& a, const Json& b) {
  if (name == "==") return Own(a == b);
  if (name == "!=") return Own(a != b);
  if (name == "in" && b.is_array()) return Own(std::find(b.begin(), b.end(), a) != b.end());
  if (name == "in" && b.is_object()) return Own(a.is_string() && b.contains(a.get<std::string>()));
  if (name == "startsWith" && a.is_string() && b.is_string())
    return Own(a.get<std::string>().starts_with(b.get<std::string>()));
  if (!(a.is_number() && b.is_number()) && !(a.is_string() && b.is_string())) return NoOverload(name);
  if (name == "<") return Own(a < b);
  if (name == "<=") return Own(a <= b);
  if (name == ">") return Own(b < a);
  if (name == ">=") return Own(b <= a);
  if (name != "%" || !a.is_number_integer() || !b.is_number_integer()) return NoOverload(name);
  if (b.get<int64_t>() <= 0) return EvaluationError("the divisor is not positive");
  return Own(a.get<int64_t>() % b.get<int64_t>());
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
      case CelNode::Kind::kList:
        return List(node);
      case CelNode::Kind::kLogical:
        return Combine(node.name == "||", 2, [&](size_t i) { return Test(node.parts[i], node.name); });
      case CelNode::Kind::kTernary: {
        DOHLE_ASSIGN_OR_RETURN(const bool holds, Test(node.parts[0], node.name));
        return Run(node.parts[holds ? 1 : 2]);
      }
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

  StatusOr<Value> List(const CelNode& node) {
    Json list = Json::array();
    for (const CelNode& part : node.parts) {
      DOHLE_ASSIGN_OR_RETURN(const Value value, Run(part));
      DOHLE_RETURN_IF_ERROR(Pay(Weight(value.json())));
      list.push_back(value.json());
    }
    return Own(std::move(list));
  }

  // Evaluates an operand of `operation` that must be a boolean.
  StatusOr<bool> Test(const CelNode& node, std::string_view operation) {
    DOHLE_ASSIGN_OR_RETURN(const Value value, Run(node));
    if (!value.json().is_boolean()) return NoOverload(operation);
    return value.json().get<bool>();
  }

  // Combines `count` operands. One operand with the value `decisive` determines the result, and the errors of
  // the others are then ignored.
  static StatusOr<Value> Combine(bool decisive, size_t count,
                                 absl::FunctionRef<StatusOr<bool>(size_t)> test) {
    Status failed;
    for (size_t i = 0; i < count && !absl::IsResourceExhausted(failed); ++i) {
      const StatusOr<bool> holds = test(i);
      if (holds.ok() && *holds == decisive) return Own(decisive);
      if (!holds.ok()) failed = holds.status();
    }
    DOHLE_RETURN_IF_ERROR(failed);
    return Own(!decisive);
  }

  StatusOr<Value> Call(const CelNode& node) {
    DOHLE_ASSIGN_OR_RETURN(const Value first, Run(node.parts[0]));
    if (first.json().is_string()) DOHLE_RETURN_IF_ERROR(Pay(Weight(first.json())));
    if (node.parts.size() == 1) return ApplyToOne(node.name, first.json());
    DOHLE_ASSIGN_OR_RETURN(const Value second, Run(node.parts[1]));
    DOHLE_RETURN_IF_ERROR(Pay(Weight(second.json())));
    if (!node.expression || !first.json().is_string())
      return ApplyToTwo(node.name, first.json(), second.json());
    const auto& text = first.json().get_ref<const std::string&>();
    DOHLE_RETURN_IF_ERROR(Pay(text.size() * Weight(second.json())));
    return Own(node.expression->MatchesPartOf(text));
  }

  StatusOr<Value> Macro(const CelNode& node) {
    DOHLE_ASSIGN_OR_RETURN(const Value range, Run(node.parts[0]));
    if (!range.json().is_structured()) return NoOverload("the range of a macro");
    std::vector<Value> elements;  // The items of a list, or the keys of a map.
    for (auto it = range.json().begin(); it != range.json().end(); ++it)
      elements.push_back(range.json().is_array() ? Borrow(*it) : Own(it.key()));
    const auto test = [&](size_t i) {
      variables_.emplace_back(node.variable, Borrow(elements[i].json()));
      StatusOr<bool> holds = Test(node.parts[1], node.name);
      variables_.pop_back();
      return holds;
    };
    if (node.name != "exists_one") return Combine(node.name == "exists", elements.size(), test);
    int64_t matched = 0;
    for (size_t i = 0; i < elements.size(); ++i) {
      DOHLE_ASSIGN_OR_RETURN(const bool holds, test(i));
      if (holds) ++matched;
    }
    return Own(matched == 1);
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

StatusOr<bool> CelProgram::Evaluate(const Json& self, const Json* old_self) const {
  DOHLE_ASSIGN_OR_RETURN(const Value value, Evaluation(self, old_self).Run(*root_));
  if (!value.json().is_boolean()) return EvaluationError("the result of the rule is not a boolean");
  return value.json().get<bool>();
}

}  // namespace dohle::local
