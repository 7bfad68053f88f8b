// Parses the option --add-scram of `storage format` (KIP-900), which creates SCRAM users before the first
// start of a cluster.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/status.h"

namespace dohle {

// Returns the framed UserScramCredentialRecord for an argument such as
// "SCRAM-SHA-256=[name=alice,password=secret]". The other fields are `iterations`, and `salt` and
// `saltedpassword` in base64. A value may be enclosed in double quotes, and can then contain commas.
//
// Returns kInvalidArgument with a message that quotes no value. The function takes milliseconds.
StatusOr<std::string> ScramUserRecord(std::string_view argument);

}  // namespace dohle
