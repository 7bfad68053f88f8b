// Writes and parses the CSV format of `kafka-consumer-groups.sh --export` (KIP-122). The functions are pure.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "cli/group/group.h"

namespace dohle::cli {

// Returns a line of the form TOPIC,PARTITION,OFFSET for each partition.
std::string FormatOffsetsCsv(const GroupOffsets& offsets);

// Maps the name of a topic to the text of its id.
using TopicIdTexts = std::map<std::string, std::string>;

// Returns a comment line for each topic, which records the topic that the offsets belong to. Apache Kafka's tool
// does not accept these lines.
std::string FormatTopicIds(const TopicIdTexts& ids);
// Returns the ids in such lines, and ignores all other lines.
TopicIdTexts ParseTopicIds(std::string_view text);

// Also accepts the export of several groups, whose lines start with the group, and keeps the lines of `group`. Returns
// kInvalidArgument if a line is malformed, if a partition occurs twice, or if no offset remains.
StatusOr<GroupOffsets> ParseOffsetsCsv(std::string_view text, std::string_view group);

}  // namespace dohle::cli
