// Converts the records that brokers write themselves to one line of text. The functions are pure and accept
// untrusted input. They return kUnimplemented for an unknown type or version, and another error for a malformed
// record.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "lib/kafka/control_record.h"

namespace dohle::cli {

// Unless `show_secrets` is true, it hides SCRAM credentials, the ids of delegation tokens, and the values of
// sensitive and of unknown settings.
StatusOr<std::string> MetadataRecordText(std::string_view value, bool show_secrets);

StatusOr<std::string> ControlRecordText(kafka::ControlRecordType type, std::string_view value);

}  // namespace dohle::cli
