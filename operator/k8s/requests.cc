#include "operator/k8s/requests.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

namespace dohle::k8s {
namespace {

env::Task<Status> WithoutResult(env::Task<StatusOr<Json>> request) {
  const StatusOr<Json> result = co_await std::move(request);
  co_return result.status();
}

}  // namespace

env::Task<StatusOr<ListPage>> ListNext(Client* client, Resource resource, ListOptions* options) {
  for (;;) {
    StatusOr<ListPage> page = co_await client->List(resource, *options);
    if (IsPageTooLarge(page.status()) && options->limit > 1) {
      options->limit = std::max(options->limit / 8, 1);
      continue;
    }
    if (page.ok()) options->continue_token = page->continue_token;
    options->limit = std::min(options->limit * 2, kListPageSize);
    co_return page;
  }
}

env::Task<StatusOr<std::string>> ListEach(Client* client, Resource resource, ListOptions options,
                                          std::function<void(Json&)> visit) {
  for (;;) {
    DOHLE_CO_ASSIGN_OR_RETURN(ListPage page, co_await ListNext(client, resource, &options));
    for (Json& object : page.items) visit(object);
    if (page.continue_token.empty()) co_return page.resource_version;
  }
}

env::Task<StatusOr<std::vector<Json>>> ListAll(Client* client, Resource resource, ListOptions options) {
  std::vector<Json> objects;
  const auto keep = [&](Json& object) { objects.push_back(std::move(object)); };
  const auto listed = co_await ListEach(client, resource, options, keep);
  if (!listed.ok()) co_return listed.status();
  co_return objects;
}

void ExcludeNamespace(Selector& selector, std::string_view ns) {
  selector.fields += fmt::format("{}metadata.namespace!={}", selector.fields.empty() ? "" : ",", ns);
}

env::Task<Status> Patch(Client* client, Resource resource, ObjectName name, Json patch) {
  return WithoutResult(client->MergePatch(resource, std::move(name), std::move(patch), Subresource::kNone));
}

env::Task<Status> SetAnnotation(Client* client, Resource resource, const ObjectMeta& object,
                                std::string_view key, std::string_view value) {
  Json patch;
  patch["metadata"]["uid"] = object.uid;
  patch["metadata"]["annotations"][std::string(key)] = value;
  return Patch(client, resource, object.name, std::move(patch));
}

env::Task<Status> ApplyStatus(Client* client, Resource resource, const ObjectMeta& object, Json status,
                              std::string_view manager) {
  Json body = NewObject(resource, object.name);
  body["metadata"]["uid"] = object.uid;
  body["status"] = std::move(status);
  const ApplyOptions options{.field_manager = std::string(manager), .subresource = Subresource::kStatus};
  return WithoutResult(client->Apply(resource, std::move(body), options));
}

}  // namespace dohle::k8s
