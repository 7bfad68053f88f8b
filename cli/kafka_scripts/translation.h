// Lets dohle replace the scripts of Apache Kafka that health checks and setup jobs call. The functions are
// pure. A script's name may end with ".sh".
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/core/parser.h"

namespace dohle::cli {

// Returns one line for each supported script, without ".sh".
std::string KafkaScriptNames();

// Returns the command that does what `script` does with `words`. The result points into `subjects`. If a word
// has no translation, it returns kInvalidArgument, which names the command of dohle to use.
StatusOr<CommandLine> TranslateKafkaScript(std::string_view script, const std::vector<Subject>& subjects,
                                           const std::vector<std::string>& words);

// Returns the text for the --help of `script`.
std::string KafkaScriptHelp(std::string_view script);

}  // namespace dohle::cli
