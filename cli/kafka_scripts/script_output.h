// Prints the results of dohle's commands in the layouts of Apache Kafka's scripts, which other scripts parse.
// The functions are pure. Each expects the report of the command that script_forms.cc pairs it with.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cli/core/report.h"

namespace dohle::cli {

// Maps the name of a column to its printable text.
using NamedTexts = std::map<std::string_view, std::string>;
// Returns the rows of the table with the given name.
std::vector<NamedTexts> RowTexts(const Report& report, std::string_view table_name);
// Appends `item`, and before it `separator` unless the list is empty.
void AppendListItem(std::string& list, std::string_view separator, std::string_view item);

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
