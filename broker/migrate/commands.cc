#include "broker/migrate/commands.h"

#include <fmt/format.h>

#include "absl/strings/ascii.h"

namespace dohle::migrate {

std::string Commands::Tool(std::string_view program, const std::vector<std::string>& flags,
                           std::optional<std::string_view> name) const {
  std::string line = fmt::format("{} --bootstrap-server {}", program, ShellWord(bootstrap_servers));
  if (!command_config.empty()) line += " --command-config " + ShellWord(command_config);
  for (const std::string& word : flags) line += " " + ShellWord(word);
  if (name) line += (name->starts_with('-') ? " -- " : " ") + ShellWord(*name);
  return line;
}

std::string Commands::RemoveProperty(std::string_view key) const {
  std::string pattern;
  for (const char c : key) {
    // Any other character becomes a wildcard, because it could end the pattern and start a command of sed.
    const bool literal = absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_';
    pattern += literal ? std::string(1, c) : c == '.' ? "\\." : ".";
  }
  const std::string script = fmt::format(R"(/^\s*{}[ =:]/{{:a;/\\$/{{N;ba}};d}})", pattern);
  return fmt::format("sed -i {} {}", ShellWord(script), ShellWord(properties_file));
}

std::string Commands::SetProperty(std::string_view key, std::string_view value) const {
  std::string line = fmt::format("{}=", key);
  for (const char c : value) line += c == '\\' ? "\\\\" : c == '\n' ? "\\n" : std::string(1, c);
  // The file may lack its final line break.
  return fmt::format(R"(printf '\n%s\n' {} >> {})", ShellWord(line), ShellWord(properties_file));
}

}  // namespace dohle::migrate
