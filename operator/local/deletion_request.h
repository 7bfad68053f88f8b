// Carries `dohle resource delete` to the operator. The command stores a request in the manifest directory,
// and the operator takes it from there, so the command also works while no operator runs.
//
// The functions block on the file system and may be called on any thread.
#pragma once

#include <string>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "operator/k8s/json.h"
#include "operator/k8s/resource.h"
#include "operator/local/kinds.h"

namespace dohle::local {

struct DeletionRequest {
  const Kind* kind = nullptr;
  k8s::ObjectName name;
  std::string uid;  // If it is not empty, only the object with this uid is deleted.
  // The result of DeletionSettingsPatch() for the document that the command has removed, or empty.
  std::string settings_patch = {};
};

// Returns a JSON merge patch with the fields of `document` that decide what a deletion does to the data, or an empty
// string if `kind` has none. The operator may never have seen the last edit of a document, so it applies this patch
// before it deletes the resource.
std::string DeletionSettingsPatch(const Kind& kind, const k8s::Json& document);

// Stores `requests` durably and atomically. The errors are those of the file system.
Status StoreDeletionRequests(env::Env& env, const std::string& manifest_directory,
                             const std::vector<DeletionRequest>& requests);

// Returns the stored requests and removes them, so that no request is carried out twice. A request that
// cannot be read or removed is not returned.
std::vector<DeletionRequest> TakeDeletionRequests(env::Env& env, const std::string& manifest_directory);

}  // namespace dohle::local
