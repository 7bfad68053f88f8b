// Implements `dohle resource apply` and `dohle resource delete`, which edit the manifest directory of local mode.
//
// `resource delete` is the only way to delete a resource there. It removes the resource's document from the
// manifest directory, so that it is not applied again, and then stores a request for the operator
// (local/deletion_request.h). If the command is interrupted between the two steps, the resource is kept.
// The functions block on the file system.
#pragma once

#include <string>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "operator/k8s/json.h"
#include "operator/local/kinds.h"

namespace dohle::plugin {

// Validates the manifest `file`, copies it into `directory`, and returns the text to print. Fails with
// kInvalidArgument if the file has an error, and with kFailedPrecondition if it would replace a file that describes
// other resources.
StatusOr<std::string> ApplyLocalManifest(env::FileSystem& files, const std::string& directory,
                                         const std::string& file);

// Deletes the resource `name`, which is NAME or NAMESPACE/NAME, and returns the text to print. A NAME alone
// refers to the namespace "default". `stored` is the array of the running operator's objects, or JSON null if
// no operator runs. Fails with kNotFound if the resource is unknown, and with kFailedPrecondition if the
// resource's document has a mistake or cannot be removed from its file. In these cases nothing has changed.
StatusOr<std::string> DeleteLocalResource(env::Env& env, const std::string& directory,
                                          const k8s::Json& stored, const local::Kind& kind,
                                          const std::string& name);

// Returns the kNotFound with which DeleteLocalResource() would fail for these arguments. It changes nothing.
Status CheckLocalResourceExists(env::FileSystem& files, const std::string& directory, const k8s::Json& stored,
                                const local::Kind& kind, const std::string& name);

// Deletes all resources that the manifest `file` describes, like `kubectl delete -f`. The file may be inside
// or outside `directory`. Unlike DeleteLocalResource(), it does not check that the resources exist. Fails
// with kInvalidArgument if the file has an error, with kNotFound if the file is missing or describes no
// resource, and with kFailedPrecondition if a document has a mistake or cannot be removed from its file.
StatusOr<std::string> DeleteLocalManifest(env::Env& env, const std::string& directory,
                                          const k8s::Json& stored, const std::string& file);

}  // namespace dohle::plugin
