#include "operator/api/encode.h"

#include <iterator>
#include <nlohmann/json.hpp>

#include "operator/api/writer.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;

Json Encode(std::string_view name, const BoundFields& fields) {
  Json object = Json::object();
  Writer writer(object);
  fields(writer);
  return std::move(object[std::string(name)]);
}

// If server-side apply removes the last field of an object that is still applied, the API server turns that
// object into null and then rejects the whole status. An object without fields must therefore be omitted.
Json WithoutEmptyObjects(Json object) {
  for (auto field = object.begin(); field != object.end();) {
    // status.effective has no schema, and an empty object in it can differ from an omitted one.
    if (field->is_object() && field.key() != "effective") *field = WithoutEmptyObjects(std::move(*field));
    field = field->is_object() && field->empty() ? object.erase(field) : std::next(field);
  }
  return object;
}

}  // namespace

Json EncodeStatus(ClusterStatus status) {
  if (status.plan.size() > kMaxPlanSteps) status.plan.resize(kMaxPlanSteps);
  return EncodeStatus(FieldsOf(status));
}
Json EncodeStatus(TopicStatus status) { return EncodeStatus(FieldsOf(status)); }
Json EncodeStatus(const BoundFields& status) { return WithoutEmptyObjects(Encode("status", status)); }
Json EncodeSpec(ClusterSpec spec) { return Encode("spec", FieldsOf(spec)); }
Json EncodeSpec(TopicSpec spec) { return Encode("spec", FieldsOf(spec)); }
Json EncodeSpec(const BoundFields& spec) { return Encode("spec", spec); }

Json EncodeRestartFields(ClusterSpec spec) {
  Json all, marked;
  Writer writer(all, &marked);
  DescribeSpecFields(writer, spec);
  return marked;
}

Json EncodeTrialFields(PodTemplate pod_template) {
  Json all, marked;
  Writer writer(all, &marked);
  DescribePodTemplate(writer, pod_template);
  return std::move(marked[kTrialFieldsKey]);
}

}  // namespace dohle::api
