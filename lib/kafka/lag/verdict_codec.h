// Converts a GroupVerdict to and from the form in which a coordinator sends it to clients. The functions are pure.
#pragma once

#include <string_view>

#include "lib/kafka/lag/group_verdict.h"
#include "lib/kafka/messages/offset_fetch_response.h"

namespace dohle::kafka::lag {

OffsetFetchResponse::ReportedVerdict EncodeVerdict(std::string_view group, const GroupVerdict& verdict);

// Returns the verdict kUnknown if `reported` has an invalid figure, or a name that a later release has introduced.
GroupVerdict DecodeVerdict(const OffsetFetchResponse::ReportedVerdict& reported);

}  // namespace dohle::kafka::lag
