// Prints the results of dohle's commands in the layouts of Apache Kafka's scripts, which other scripts parse.
// The functions are pure. Each expects the report of the command that script_forms.cc pairs it with.
#pragma once

#include <string>

#include "cli/core/report.h"

namespace dohle::cli {

std::string FormatNames(const Report& report);
std::string FormatTopics(const Report& report);
std::string FormatTopicSettings(const Report& report);
std::string FormatApiVersions(const Report& report);
std::string FormatClusterId(const Report& report);
std::string FormatQuorumStatus(const Report& report);
std::string FormatGroupOffsets(const Report& report);
std::string FormatShareGroupNames(const Report& report);
std::string FormatShareOffsets(const Report& report);

}  // namespace dohle::cli
