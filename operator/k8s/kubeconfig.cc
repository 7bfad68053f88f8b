#include "operator/k8s/kubeconfig.h"

#include <yaml-cpp/yaml.h>

#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"

namespace dohle::k8s {
namespace {

constexpr uint64_t kMaxKubeconfigBytes = 1 << 20;

template <typename... Args>
Status InvalidKubeconfigError(fmt::format_string<Args...> format, Args&&... args) {
  return MakeStatus(StatusCode::kInvalidArgument, format, std::forward<Args>(args)...);
}

// Reads one kubeconfig file. The exceptions of yaml-cpp pass through this class, and ReadFile() catches them.
class Reader {
 public:
  Reader(env::FileSystem& files, std::string directory, const PluginHost& plugins)
      : files_(files), directory_(std::move(directory)), plugins_(plugins) {}

  static StatusOr<std::string> Namespace(const YAML::Node& root, const std::string& wanted_context) {
    DOHLE_ASSIGN_OR_RETURN(const YAML::Node chosen, Context(root, wanted_context));
    return Text(chosen["namespace"]);
  }

  StatusOr<ServerAccess> Read(const YAML::Node& root, const std::string& wanted_context) {
    DOHLE_ASSIGN_OR_RETURN(const YAML::Node chosen, Context(root, wanted_context));
    const std::string user = Text(chosen["user"]);
    ServerAccess access;
    access.ns = Text(chosen["namespace"]);
    DOHLE_ASSIGN_OR_RETURN(const YAML::Node cluster,
                           Named(root, "clusters", "cluster", Text(chosen["cluster"])));
    DOHLE_RETURN_IF_ERROR(ReadCluster(cluster, &access));
    if (user.empty()) return access;
    DOHLE_ASSIGN_OR_RETURN(const YAML::Node credentials, Named(root, "users", "user", user));
    DOHLE_RETURN_IF_ERROR(ReadUser(credentials, user, &access));
    return access;
  }

 private:
  static std::string Text(const YAML::Node& node) {
    return node && node.IsScalar() ? node.Scalar() : std::string();
  }

  static StatusOr<YAML::Node> Context(const YAML::Node& root, const std::string& wanted) {
    if (!root.IsMap()) return InvalidKubeconfigError("the file is not a kubeconfig");
    const std::string context = wanted.empty() ? Text(root["current-context"]) : wanted;
    if (context.empty())
      return InvalidKubeconfigError("the file has no current-context, and no context was specified");
    return Named(root, "contexts", "context", context);
  }

  static StatusOr<YAML::Node> Named(const YAML::Node& root, const char* list, const char* kind,
                                    const std::string& name) {
    const YAML::Node entries = root[list];
    if (entries && entries.IsSequence()) {
      for (const YAML::Node& entry : entries) {
        if (!entry.IsMap() || Text(entry["name"]) != name) continue;
        const YAML::Node found = entry[kind];
        return found && found.IsMap() ? found : YAML::Node(YAML::NodeType::Map);
      }
    }
    return InvalidKubeconfigError("the file has no {} \"{}\"", kind, name);
  }

  std::string Resolve(const std::string& path) const {
    return path.starts_with("/") ? path : env::JoinPath(directory_, path);
  }

  // Returns the decoded value of `key`-data, or else the content of the file that `key` names. Returns an
  // empty string if neither is set.
  StatusOr<std::string> Pem(const YAML::Node& node, const std::string& key) {
    if (const std::string data = Text(node[key + "-data"]); !data.empty()) {
      std::string decoded;
      if (!absl::Base64Unescape(data, &decoded))
        return InvalidKubeconfigError("{}-data is not valid base64", key);
      return decoded;
    }
    const std::string path = Text(node[key]);
    if (path.empty()) return std::string();
    return files_.ReadFileToString(Resolve(path), kMaxKubeconfigBytes);
  }

  Status ReadCluster(const YAML::Node& cluster, ServerAccess* access) {
    access->server = Text(cluster["server"]);
    if (!access->server.starts_with("https://") && !access->server.starts_with("http://")) {
      return InvalidKubeconfigError("the cluster's server must be an https:// URL, not \"{}\"",
                                    access->server);
    }
    access->tls_server_name = Text(cluster["tls-server-name"]);
    if (const YAML::Node skip = cluster["insecure-skip-tls-verify"]) {
      access->skip_verification = skip.as<bool>();
    }
    DOHLE_ASSIGN_OR_RETURN(access->ca, Pem(cluster, "certificate-authority"));
    if (access->skip_verification && !access->ca.empty()) {
      return InvalidKubeconfigError(
          "certificate-authority and insecure-skip-tls-verify cannot both be set. Remove one of them");
    }
    return OkStatus();
  }

  Status ReadUser(const YAML::Node& user, const std::string& name, ServerAccess* access) {
    const bool runs_plugins = plugins_.run_program != nullptr;
    for (const char* unsupported : {"exec", "auth-provider", "username", "as"}) {
      if (user[unsupported] && !(runs_plugins && std::string_view(unsupported) == "exec")) {
        return InvalidKubeconfigError(
            "the user \"{}\" has \"{}\", which is not supported. Use a token or a client certificate", name,
            unsupported);
      }
    }
    DOHLE_ASSIGN_OR_RETURN(access->client_certificate, Pem(user, "client-certificate"));
    DOHLE_ASSIGN_OR_RETURN(access->client_key, Pem(user, "client-key"));
    if (access->client_certificate.empty() != access->client_key.empty()) {
      return InvalidKubeconfigError("the user \"{}\" needs a client-certificate and a client-key, or neither",
                                    name);
    }
    access->token = Text(user["token"]);
    const std::string token_file = Text(user["tokenFile"]);
    if (!token_file.empty()) access->token_file = Resolve(token_file);
    // Like kubectl, skip the plugin if the user already has a token.
    const YAML::Node exec = user["exec"];
    if (!exec || !access->token.empty() || !token_file.empty()) return OkStatus();
    DOHLE_ASSIGN_OR_RETURN(const CredentialPlugin plugin, ReadPlugin(exec));
    return RunCredentialPlugin(plugin, plugins_, access);
  }

  StatusOr<CredentialPlugin> ReadPlugin(const YAML::Node& exec) const {
    CredentialPlugin plugin;
    const std::string command = Text(exec["command"]);
    if (command.empty()) return InvalidKubeconfigError("the user's exec section has no command");
    plugin.invocation.argv = {command.find('/') == std::string::npos ? command : Resolve(command)};
    const YAML::Node arguments = exec["args"];
    if (arguments && arguments.IsSequence()) {
      for (const YAML::Node& argument : arguments) plugin.invocation.argv.push_back(Text(argument));
    }
    const YAML::Node variables = exec["env"];
    if (variables && variables.IsSequence()) {
      for (const YAML::Node& variable : variables)
        plugin.invocation.environment.emplace_back(Text(variable["name"]), Text(variable["value"]));
    }
    plugin.api_version = Text(exec["apiVersion"]);
    plugin.interactive_mode = Text(exec["interactiveMode"]);
    plugin.install_hint = Text(exec["installHint"]);
    if (const YAML::Node provide = exec["provideClusterInfo"]) {
      plugin.provide_cluster_info = provide.as<bool>();
    }
    return plugin;
  }

  env::FileSystem& files_;
  const std::string directory_;
  const PluginHost& plugins_;
};

// Parses the file and passes its root to `read`. Prefixes the message of any parsing error with `path`.
template <typename T, typename Read>
StatusOr<T> ReadFile(env::FileSystem& files, const std::string& path, Read read) {
  DOHLE_ASSIGN_OR_RETURN(const std::string text, files.ReadFileToString(path, kMaxKubeconfigBytes));
  try {
    StatusOr<T> result = read(YAML::Load(text));
    if (result.ok()) return result;
    return MakeStatus(result.status().code(), "{}: {}", path, Message(result.status()));
  } catch (const YAML::Exception& e) {
    return InvalidKubeconfigError("{}: {}", path, e.what());
  }
}

}  // namespace

StatusOr<ServerAccess> ReadKubeconfig(env::FileSystem& files, const std::string& path,
                                      const std::string& context, const PluginHost& plugins) {
  Reader reader(files, env::ParentPath(path), plugins);
  return ReadFile<ServerAccess>(files, path,
                                [&](const YAML::Node& root) { return reader.Read(root, context); });
}

StatusOr<std::string> KubeconfigNamespace(env::FileSystem& files, const std::string& path,
                                          const std::string& context) {
  return ReadFile<std::string>(files, path,
                               [&](const YAML::Node& root) { return Reader::Namespace(root, context); });
}

std::string KubeconfigPath(std::string_view option, std::string_view kubeconfig, std::string_view home) {
  if (!option.empty()) return std::string(option);
  return kubeconfig.empty() ? std::string(home) + "/.kube/config" : std::string(kubeconfig);
}

}  // namespace dohle::k8s
