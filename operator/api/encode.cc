#include "operator/api/encode.h"

#include <iterator>
#include <nlohmann/json.hpp>

#include "operator/api/writer.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;

template <typename T>
Json Encode(std::string_view name, T& value) {
  Json object = Json::object();
  Writer writer(object);
  Describe(writer, value);
  return std::move(object[std::string(name)]);
}

// If server-side apply removes the last field of an object that is still applied, the API server turns that
// object into null and then rejects the whole status. An object without fields must therefore be omitted.
Json WithoutEmptyObjects(Json object) {
  for (auto field = object.begin(); field != object.end();) {
    if (field->is_object()) *field = WithoutEmptyObjects(std::move(*field));
    field = field->is_object() && field->empty() ? object.erase(field) : std::next(field);
  }
  return object;
}

}  // namespace

Json EncodeStatus(ClusterStatus status) {
  if (status.plan.size() > kMaxPlanSteps) status.plan.resize(kMaxPlanSteps);
  return WithoutEmptyObjects(Encode("status", status));
}
Json EncodeStatus(TopicStatus status) { return WithoutEmptyObjects(Encode("status", status)); }
Json EncodeStatus(UserStatus status) { return WithoutEmptyObjects(Encode("status", status)); }
Json EncodeSpec(ClusterSpec spec) { return Encode("spec", spec); }
Json EncodeSpec(TopicSpec spec) { return Encode("spec", spec); }

}  // namespace dohle::api
