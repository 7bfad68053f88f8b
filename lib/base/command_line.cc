#include "lib/base/command_line.h"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>

namespace dohle::cli {
namespace {

void AddOption(CLI::App& app, const std::string& names, bool* target) { app.add_flag(names, *target); }

template <typename Target>
void AddOption(CLI::App& app, const std::string& names, Target* target) {
  // CLI11's own conversions would split a value such as "[a,b]", and a vector would consume further words.
  // The callback runs once for each occurrence. Later versions of CLI11 append a marker after the value "{}",
  // so only the first element is the user's text.
  const CLI::callback_t store = [target](const CLI::results_t& values) {
    if constexpr (std::is_same_v<Target, std::vector<std::string>>) {
      target->push_back(values.front());
    } else {
      *target = values.front();
    }
    return true;
  };
  app.add_option(names, store)->trigger_on_parse();
}

// Turns each "NAME=VALUE" into two arguments. CLI11 would otherwise take the value of an empty "--topics="
// from the next argument, and it would keep the '=' of kubectl's "-n=kafka" in the value.
std::vector<std::string> SeparateValues(const CLI::App& app, std::span<const char* const> arguments) {
  std::vector<std::string> separated;
  bool is_value = false;
  for (const std::string_view argument : arguments) {
    const std::string name(argument.substr(0, argument.find('=')));
    const CLI::Option* option = !is_value && name.starts_with('-') ? app.get_option_no_throw(name) : nullptr;
    const bool takes_value = option != nullptr && option->get_expected_min() > 0;
    is_value = takes_value && name == argument;
    separated.emplace_back(takes_value ? name : argument);
    if (takes_value && !is_value) separated.emplace_back(argument.substr(name.size() + 1));
  }
  return separated;
}

}  // namespace

StatusOr<Arguments> Parse(std::string_view program, std::span<const char* const> arguments,
                          const std::vector<Option>& options) {
  Arguments parsed;
  CLI::App app;
  app.allow_extras();
  app.set_help_flag();  // This removes CLI11's own --help.
  app.add_flag_callback("-h,--help", [&] { parsed.help = !parsed.version; })->trigger_on_parse();
  app.add_flag_callback("--version", [&] { parsed.version = !parsed.help; })->trigger_on_parse();
  for (const Option& option : options) {
    std::visit([&](auto* target) { AddOption(app, option.names, target); }, option.target);
  }
  const std::vector<std::string> separated = SeparateValues(app, arguments);
  Status status;
  try {
    app.parse(std::vector<std::string>(separated.rbegin(), separated.rend()));  // CLI11 reads from the end.
  } catch (const CLI::ArgumentMismatch&) {
    // Any argument can be a value, so only the last option can lack one.
    status = UsageError(program, separated.back() + " needs a value");
  } catch (const CLI::ParseError& error) {
    status = UsageError(program, error.what());
  }
  if (parsed.help || parsed.version) return parsed;
  DOHLE_RETURN_IF_ERROR(status);
  parsed.words = app.remaining();
  for (const std::string& word : parsed.words) {
    if (word.starts_with('-')) return UsageError(program, "unknown flag " + word);
  }
  return parsed;
}

Status UsageError(std::string_view program, std::string_view problem) {
  return InvalidArgumentError("{}; see {} --help", problem, program);
}

}  // namespace dohle::cli
