// Common requests on top of any Client. Each task runs on the client's executor and returns the client's
// errors. `client` must outlive the task.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/k8s/client.h"
#include "operator/k8s/object.h"

namespace dohle::k8s {

// The manager of the fields that the operator writes with server-side apply.
inline constexpr std::string_view kFieldManager = "dohle-operator";

// Returns the page that `options` selects, and advances `options` to the next one. It lowers `options->limit` while
// the objects are too large for a page, and raises it again afterwards.
env::Task<StatusOr<ListPage>> ListNext(Client* client, Resource resource, ListOptions* options);
// Passes the objects of all pages to `visit`, and returns the resource version of the list. Only one page is in
// memory at a time. After an error, `visit` may have seen some of the objects.
env::Task<StatusOr<std::string>> ListEach(Client* client, Resource resource, ListOptions options,
                                          std::function<void(Json&)> visit);
// Returns the objects of all pages.
env::Task<StatusOr<std::vector<Json>>> ListAll(Client* client, Resource resource, ListOptions options);

// Makes `selector` skip the objects in the namespace `ns`.
void ExcludeNamespace(Selector& selector, std::string_view ns);

// Applies a JSON merge patch to the object itself.
env::Task<Status> Patch(Client* client, Resource resource, ObjectName name, Json patch);

// The following functions read their arguments before they return. The request fails if another object of the
// same name has replaced `object`.

// Sets one annotation and keeps all others.
env::Task<Status> SetAnnotation(Client* client, Resource resource, const ObjectMeta& object,
                                std::string_view key, std::string_view value);
// Replaces those fields of the status that `manager` owns.
env::Task<Status> ApplyStatus(Client* client, Resource resource, const ObjectMeta& object, Json status,
                              std::string_view manager = kFieldManager);

}  // namespace dohle::k8s
