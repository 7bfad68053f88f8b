// Converts the requests, responses and records of a shard to and from text, for tests.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/group_shard.h"

namespace dohle::coordinator {

// Splits `text` at `separator` and omits empty parts.
std::vector<std::string> Split(std::string_view text, char separator);
// Parses `text`, which must be a decimal number.
int64_t Number(std::string_view text);

// These functions expand and abbreviate member IDs. In transcripts, "a#7" stands for the seventh ID that is
// generated with CountingRandom, for the client "a".
std::string Lengthen(std::string_view text);
std::string Shorten(std::string text);

// Subscription() encodes a consumer subscription to topics that are written as "a+b". ShowMetadata() does the
// reverse, and returns other metadata unchanged.
std::string Subscription(std::string_view topics);
std::string ShowMetadata(std::string_view metadata);

std::string ErrorText(int16_t code);
std::string_view Show(const std::optional<kafka::Text>& text);
std::string ShowRecord(const Record& record);
std::string ShowResponse(const Response& response);

// Returns a text form of the state that a replay of the log must restore. For a group that is
// rebalancing, it omits the generation and the members.
std::string DumpDurable(const GroupShard& shard);

}  // namespace dohle::coordinator
