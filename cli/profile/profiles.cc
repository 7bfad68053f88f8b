#include "cli/profile/profiles.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "cli/direct/direct_target.h"
#include "lib/env/posix/posix_env.h"

namespace dohle::cli {
namespace {

constexpr std::string_view kNoProfile = "none";
constexpr std::string_view kProfileSuffix = ".properties";

// Returns an empty string if the user has no home directory.
std::string ProfileDirectory(Terminal& terminal) {
  const std::string config = terminal.Variable("XDG_CONFIG_HOME"), home = terminal.Variable("HOME");
  if (!config.empty()) return config + "/dohle/profiles";
  return home.empty() ? "" : home + "/.config/dohle/profiles";
}

std::string SelectionFile(Terminal& terminal) { return ProfileDirectory(terminal) + "/current"; }

StatusOr<std::string> ProfileFile(Terminal& terminal, std::string_view name) {
  const auto is_allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  };
  if (name.empty() || name == kNoProfile || name[0] == '-' ||
      !std::all_of(name.begin(), name.end(), is_allowed))
    return InvalidArgumentError("'{}' cannot name a profile. Use letters, digits, '.', '_' and '-'.", name);
  const std::string directory = ProfileDirectory(terminal);
  if (directory.empty())
    return absl::FailedPreconditionError("Profiles need the variable HOME or XDG_CONFIG_HOME.");
  return fmt::format("{}/{}{}", directory, name, kProfileSuffix);
}

StatusOr<std::string> ExistingProfileFile(Terminal& terminal, std::string_view name) {
  DOHLE_ASSIGN_OR_RETURN(std::string file, ProfileFile(terminal, name));
  if (!absl::IsNotFound(terminal.ReadFile(file, server::kMaxPropertiesBytes).status())) return file;
  return MakeStatus(StatusCode::kNotFound,
                    "The profile {} does not exist. `dohle profile list` shows the profiles.", name);
}

// A container may run as a user who cannot enter $HOME, so an unreadable file selects no profile.
std::string SelectedProfile(Terminal& terminal) {
  if (ProfileDirectory(terminal).empty()) return std::string(kNoProfile);
  const std::string text = terminal.ReadFile(SelectionFile(terminal), 4096).value_or(std::string(kNoProfile));
  return text.substr(0, text.find('\n'));
}

std::string PropertiesText(const server::ConfigMap& properties) {
  std::string text;
  for (const auto& [key, value] : properties) {
    // The profile is used in other directories.
    const bool is_path = key.ends_with(".location") && !value.empty() && !value.starts_with('$');
    const std::string escaped =
        absl::StrReplaceAll(is_path ? env::AbsolutePath(value) : value,
                            {{"\\", "\\\\"}, {"\n", "\\n"}, {"\r", "\\r"}, {"\t", "\\t"}, {"\f", "\\f"}});
    text += fmt::format("{}={}{}\n", key, escaped.starts_with(' ') ? "\\" : "", escaped);
  }
  return text;
}

// Unlike Session::Confirm(), this function names no cluster, because the command changes none.
Status ConfirmProfileChange(Session& session, const std::string& question) {
  return session.options().yes ? OkStatus() : session.terminal().Confirm(question);
}

Status RunProfileCreate(const Invocation& invocation, Session& session) {
  for (const auto& [flag, values] : invocation.flags) {
    if (flag != "--bootstrap-server" && flag != "--command-config" && flag != "-X" && flag != "--yes" &&
        flag != "--output")
      return InvalidArgumentError(
          "A profile stores only --bootstrap-server, --command-config and -X, but not {}.", flag);
  }
  const std::string& name = invocation.arguments[0];
  DOHLE_ASSIGN_OR_RETURN(const std::string file, ProfileFile(session.terminal(), name));
  DOHLE_ASSIGN_OR_RETURN(server::ConfigMap properties, ClientProperties(invocation, session.terminal()));
  env::FileSystem& files = session.env().file_system;
  if (files.Exists(file))
    DOHLE_RETURN_IF_ERROR(ConfirmProfileChange(session, fmt::format("Replace the profile {}?", name)));
  DOHLE_RETURN_IF_ERROR(files.CreateDirectories(env::ParentPath(file)));
  DOHLE_RETURN_IF_ERROR(files.WriteFileAtomically(file, PropertiesText(properties)));
  return session.Done(
      fmt::format("Saved the profile {0} for {1}. Pass --profile {0}, or run `dohle profile use {0}`.", name,
                  properties["bootstrap.servers"]),
      {{{"profile", name}, {"file", file}}});
}

Status RunProfileList(const Invocation&, Session& session) {
  Table table{{"profile", "selected", "bootstrap_servers", "file"}};
  env::FileSystem& files = session.env().file_system;
  const std::string directory = ProfileDirectory(session.terminal()),
                    selected = SelectedProfile(session.terminal());
  if (!files.Exists(directory)) return session.Print(table);
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, files.List(directory));
  for (const env::DirectoryEntry& entry : entries) {
    if (!entry.name.ends_with(kProfileSuffix)) continue;
    const std::string name = entry.name.substr(0, entry.name.size() - kProfileSuffix.size());
    const std::string file = env::JoinPath(directory, entry.name);
    server::ConfigMap properties =
        server::ParseProperties(files.ReadFileToString(file).value_or("")).value_or(server::ConfigMap());
    table.rows.push_back({name, name == selected, properties["bootstrap.servers"], file});
  }
  return session.Print(table);
}

Status RunProfileUse(const Invocation& invocation, Session& session) {
  const std::string& name = invocation.arguments[0];
  env::FileSystem& files = session.env().file_system;
  const std::string selection = SelectionFile(session.terminal());
  if (name == kNoProfile) {
    if (SelectedProfile(session.terminal()) != kNoProfile) DOHLE_RETURN_IF_ERROR(files.Remove(selection));
    return session.Done("No profile is selected.", {{{"profile", Cell()}}});
  }
  DOHLE_RETURN_IF_ERROR(ExistingProfileFile(session.terminal(), name).status());
  DOHLE_RETURN_IF_ERROR(files.WriteFileAtomically(selection, name + '\n'));
  return session.Done(
      fmt::format("Commands now use the profile {}, unless a flag or a variable selects a cluster.", name),
      {{{"profile", name}}});
}

Status RunProfileDelete(const Invocation& invocation, Session& session) {
  const std::string& name = invocation.arguments[0];
  DOHLE_ASSIGN_OR_RETURN(const std::string file, ExistingProfileFile(session.terminal(), name));
  DOHLE_RETURN_IF_ERROR(
      ConfirmProfileChange(session, fmt::format("Delete the profile {} with its credentials?", name)));
  env::FileSystem& files = session.env().file_system;
  if (SelectedProfile(session.terminal()) == name)
    DOHLE_RETURN_IF_ERROR(files.Remove(SelectionFile(session.terminal())));
  DOHLE_RETURN_IF_ERROR(files.Remove(file));
  return session.Done(fmt::format("Deleted the profile {}.", name), {{{"deleted", name}}});
}

// Returns the profile that applies without --profile.
std::string ImplicitProfile(const CommandLine& line, Terminal& terminal) {
  // A profile's credentials must not reach the brokers that something else has selected.
  bool other = line.on_kubernetes || !terminal.Variable("DOHLE_BOOTSTRAP_SERVER").empty() ||
               !terminal.Variable("DOHLE_COMMAND_CONFIG").empty();
  for (const char* flag : {"--bootstrap-server", "--command-config", "--local"})
    other |= line.invocation.Has(flag);
  for (const std::string& property : line.invocation.Values("-X"))
    other |= property.starts_with("bootstrap.servers=");
  if (other) return std::string(kNoProfile);
  const std::string variable = terminal.Variable("DOHLE_PROFILE");
  return variable.empty() ? SelectedProfile(terminal) : variable;
}

}  // namespace

Subject ProfileCommands() {
  return {"profile",
          "Saves the addresses and the credentials of clusters under names.",
          {{"create",
            "NAME",
            "Saves the connection that --bootstrap-server, --command-config and -X describe.",
            RunProfileCreate,
            {},
            "Only you can read the file. For Kubernetes, use the contexts of kubectl instead.\n\n"
            "  dohle profile create staging -b broker-1:9093 --command-config client.properties"},
           {"list", "", "Lists the profiles.", RunProfileList},
           {"use",
            "PROFILE",
            "Selects the profile for commands that name no cluster.",
            RunProfileUse,
            {},
            "The name none ends the selection."},
           {"delete", "PROFILE", "Deletes a profile.", RunProfileDelete}}};
}

Status ApplyProfile(CommandLine& line, Terminal& terminal) {
  // These commands must also work if the selected profile is broken.
  if (line.path.starts_with("profile ") || line.path == "completion") return OkStatus();
  Invocation& invocation = line.invocation;
  const bool named = invocation.Has("--profile");
  const std::string name = named ? invocation.Value("--profile") : ImplicitProfile(line, terminal);
  if (name == kNoProfile) return OkStatus();
  if (line.for_operator) {
    const std::string text = fmt::format(
        "The profile {} does not apply, because this command acts on local mode or Kubernetes.", name);
    if (named) return absl::InvalidArgumentError(text);
    terminal.WriteError(PrintableLines(text));
    return OkStatus();
  }
  if (named && (line.on_kubernetes || invocation.Has("--command-config") || invocation.Has("--local")))
    return absl::InvalidArgumentError(
        "--profile cannot be combined with --command-config, Kubernetes or local mode.");
  DOHLE_ASSIGN_OR_RETURN(const std::string file, ExistingProfileFile(terminal, name));
  invocation.flags["--command-config"] = {file};
  invocation.flags["--profile"] = {name};
  line.options.program += " --profile " + name;
  return OkStatus();
}

}  // namespace dohle::cli
