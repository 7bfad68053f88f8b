// Reads kubeconfig files as kubectl does. See https://kubernetes.io/docs/reference/config-api/kubeconfig.v1/
//
// A path may be a list of files that are separated by colons, as in KUBECONFIG. The first file that defines
// the current context, or a context, cluster or user of some name, takes precedence. Missing files are
// skipped.
//
// A user with `auth-provider`, `username` or `as` is rejected.
#pragma once

#include <string>
#include <string_view>

#include "operator/k8s/credential_plugin.h"
#include "operator/k8s/credentials.h"

namespace dohle::k8s {

// Returns the server and the credentials of `context` in the kubeconfig file at `path`. If `context` is
// empty, uses the file's current-context. All files that the context refers to are read immediately, except
// for a tokenFile. Relative paths are relative to the directory of the file that contains them.
//
// A credential plugin (`exec`) is run once through `plugins`, unless the user also has a token. If `plugins`
// cannot run programs, a user with `exec` is rejected. Its credentials expire and are never renewed, so
// plugins are unsuitable for long-running processes.
//
// The call blocks on the file system and on the plugin, which may wait for the user to log in.
//
// Returns kInvalidArgument if the content is invalid or has no such context. Errors from reading a file or
// from running the plugin keep their code, such as kNotFound or kPermissionDenied. The messages are worded
// for the user and name the file.
StatusOr<ServerAccess> ReadKubeconfig(env::FileSystem& files, const std::string& path,
                                      const std::string& context = "", const PluginHost& plugins = {});

// Returns the namespace of `context`, or an empty string if it has none. The cluster and the user are not
// read, so this works even if ReadKubeconfig() would reject them.
StatusOr<std::string> KubeconfigNamespace(env::FileSystem& files, const std::string& path,
                                          const std::string& context = "");
// Returns the name of the current context, or an empty string if there is none.
StatusOr<std::string> KubeconfigCurrentContext(env::FileSystem& files, const std::string& path);

// Chooses the kubeconfig file as kubectl does. Returns the value of the command-line `option`, or else the
// value of KUBECONFIG, or else .kube/config in the directory `home`. An empty argument means unset.
std::string KubeconfigPath(std::string_view option, std::string_view kubeconfig, std::string_view home);

}  // namespace dohle::k8s
