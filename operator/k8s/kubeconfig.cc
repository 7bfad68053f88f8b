#include "operator/k8s/kubeconfig.h"

#include <yaml-cpp/yaml.h>

#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"

namespace dohle::k8s {
namespace {

constexpr uint64_t kMaxKubeconfigBytes = 1 << 20;

template <typename... Args>
Status InvalidKubeconfigError(fmt::format_string<Args...> format, Args&&... args) {
  return InvalidArgumentError(format, std::forward<Args>(args)...);
}

// A mapping from a kubeconfig file, and the directory to which the paths in it are relative.
struct Section {
  YAML::Node node;
  std::string directory;
};

// Reads the merged content of kubeconfig files. The exceptions of yaml-cpp pass through this class, and
// ReadFiles() catches them.
class Reader {
 public:
  Reader(env::FileSystem& files, std::vector<Section> roots, const PluginHost& plugins)
      : files_(files), roots_(std::move(roots)), plugins_(plugins) {}

  StatusOr<std::string> Namespace(const std::string& wanted_context) const {
    DOHLE_ASSIGN_OR_RETURN(const Section chosen, Context(wanted_context));
    return Text(chosen.node["namespace"]);
  }

  std::string CurrentContext() const {
    std::string context;
    for (const Section& root : roots_) {
      if (context.empty()) context = Text(root.node["current-context"]);
    }
    return context;
  }

  StatusOr<ServerAccess> Read(const std::string& wanted_context) {
    DOHLE_ASSIGN_OR_RETURN(const Section chosen, Context(wanted_context));
    const std::string user = Text(chosen.node["user"]);
    ServerAccess access;
    access.ns = Text(chosen.node["namespace"]);
    DOHLE_ASSIGN_OR_RETURN(const Section cluster, Named("clusters", "cluster", Text(chosen.node["cluster"])));
    directory_ = cluster.directory;
    DOHLE_RETURN_IF_ERROR(ReadCluster(cluster.node, &access));
    if (user.empty()) return access;
    DOHLE_ASSIGN_OR_RETURN(const Section credentials, Named("users", "user", user));
    directory_ = credentials.directory;
    DOHLE_RETURN_IF_ERROR(ReadUser(credentials.node, user, &access));
    return access;
  }

 private:
  static std::string Text(const YAML::Node& node) {
    return node && node.IsScalar() ? node.Scalar() : std::string();
  }

  StatusOr<Section> Context(std::string context) const {
    if (context.empty()) context = CurrentContext();
    if (context.empty())
      return InvalidKubeconfigError("the file has no current-context, and no context was specified");
    return Named("contexts", "context", context);
  }

  StatusOr<Section> Named(const char* list, const char* kind, const std::string& name) const {
    for (const Section& root : roots_) {
      const YAML::Node entries = root.node[list];
      if (!entries || !entries.IsSequence()) continue;
      for (const YAML::Node& entry : entries) {
        if (!entry.IsMap() || Text(entry["name"]) != name) continue;
        const YAML::Node found = entry[kind];
        return Section{found && found.IsMap() ? found : YAML::Node(YAML::NodeType::Map), root.directory};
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
  const std::vector<Section> roots_;  // The first file that defines something takes precedence.
  const PluginHost& plugins_;
  std::string directory_;  // The directory of the section that is being read.
};

// Parses the files in the list `paths`. If there are several, those that are missing or empty are skipped.
StatusOr<std::vector<Section>> ParseFiles(env::FileSystem& files, const std::string& paths) {
  // The name of a single file may contain a colon too.
  const bool is_list =
      paths.find(':') != std::string::npos && !files.ReadFileToString(paths, kMaxKubeconfigBytes).ok();
  std::vector<std::string> names = {paths};
  if (is_list) names = absl::StrSplit(paths, ':', absl::SkipEmpty());
  std::vector<Section> roots;
  for (const std::string& path : names) {
    const StatusOr<std::string> text = files.ReadFileToString(path, kMaxKubeconfigBytes);
    if (is_list && absl::IsNotFound(text.status())) continue;
    if (!text.ok()) return text.status();
    try {
      const YAML::Node root = YAML::Load(*text);
      if (is_list && root.IsNull()) continue;
      if (!root.IsMap()) return InvalidKubeconfigError("{}: the file is not a kubeconfig", path);
      roots.push_back({root, env::ParentPath(path)});
    } catch (const YAML::Exception& e) {
      return InvalidKubeconfigError("{}: {}", path, e.what());
    }
  }
  if (roots.empty())
    return MakeStatus(StatusCode::kNotFound, "{}: all of these files are missing or empty", paths);
  return roots;
}

// Passes a Reader of the files to `read`, and prefixes the message of its error with `paths`.
template <typename T, typename Read>
StatusOr<T> ReadFiles(env::FileSystem& files, const std::string& paths, const PluginHost& plugins,
                      Read read) {
  DOHLE_ASSIGN_OR_RETURN(std::vector<Section> roots, ParseFiles(files, paths));
  Reader reader(files, std::move(roots), plugins);
  try {
    StatusOr<T> result = read(reader);
    if (result.ok()) return result;
    return MakeStatus(result.status().code(), "{}: {}", paths, Message(result.status()));
  } catch (const YAML::Exception& e) {
    return InvalidKubeconfigError("{}: {}", paths, e.what());
  }
}

}  // namespace

StatusOr<ServerAccess> ReadKubeconfig(env::FileSystem& files, const std::string& path,
                                      const std::string& context, const PluginHost& plugins) {
  return ReadFiles<ServerAccess>(files, path, plugins, [&](Reader& reader) { return reader.Read(context); });
}

StatusOr<std::string> KubeconfigNamespace(env::FileSystem& files, const std::string& path,
                                          const std::string& context) {
  return ReadFiles<std::string>(files, path, {}, [&](Reader& reader) { return reader.Namespace(context); });
}

StatusOr<std::string> KubeconfigCurrentContext(env::FileSystem& files, const std::string& path) {
  return ReadFiles<std::string>(files, path, {}, [](Reader& reader) { return reader.CurrentContext(); });
}

std::string KubeconfigPath(std::string_view option, std::string_view kubeconfig, std::string_view home) {
  if (!option.empty()) return std::string(option);
  return kubeconfig.empty() ? std::string(home) + "/.kube/config" : std::string(kubeconfig);
}

}  // namespace dohle::k8s
