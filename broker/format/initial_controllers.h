// Parses the initial voters of a metadata quorum (KIP-853). The syntax is that of --initial-controllers in
// Kafka's storage tool, which dohle.initial.controllers also uses. The function is pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/raft/types.h"
#include "lib/base/status.h"

namespace dohle {

// Parses a comma-separated list of "id@host:port:directory-id". An IPv6 address must be in brackets.
// `listener` becomes the listener name of every endpoint. The voters are returned in the order of the text,
// and are not sorted by id. Returns kInvalidArgument if the text is malformed or lists a node twice.
StatusOr<std::vector<raft::Voter>> ParseInitialControllers(std::string_view text,
                                                           const std::string& listener);

}  // namespace dohle
