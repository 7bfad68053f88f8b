// Encodes the two messages of messages.h that only brokers and controllers read: the record of a mirror, and the report
// of a broker. Their formats are DohleMirror and DohleLinkReport in lib/kafka/schema.
//
// The functions are pure. The parsers are safe for untrusted input, and return nothing if it is malformed. An enumerator
// in their result may be unknown.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/link/messages.h"

namespace dohle::link {

// Returns the value of the setting dohle.link.source. It begins with Mirror::cluster_id as plain text, so that an
// administrator or another cluster can recognise the source.
std::string EncodeMirror(const Mirror& mirror);
std::optional<Mirror> ParseMirror(std::string_view text);

// These two convert the body of the private request kLinkReport.
std::string EncodeReport(const BrokerReport& report);
std::optional<BrokerReport> ParseReport(std::string_view bytes);

}  // namespace dohle::link
