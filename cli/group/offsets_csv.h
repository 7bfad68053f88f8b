// Writes and parses the CSV format of `kafka-consumer-groups.sh --export` (KIP-122). The functions are pure.
#pragma once

#include <string>
#include <string_view>

#include "cli/group/group.h"

namespace dohle::cli {

// Returns a line of the form TOPIC,PARTITION,OFFSET for each partition.
std::string FormatOffsetsCsv(const GroupOffsets& offsets);

// Also accepts the export of several groups, whose lines start with the group, and keeps the lines of `group`. Returns
// kInvalidArgument if a line is malformed, if a partition occurs twice, or if no offset remains.
StatusOr<GroupOffsets> ParseOffsetsCsv(std::string_view text, std::string_view group);

}  // namespace dohle::cli
