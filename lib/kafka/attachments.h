// Attachments are opaque values that the operator stores in the metadata of a cluster, which makes them a part of
// every restore point. They hold its Kubernetes resources. Secrets among them are sealed with the backup's key.
//
// They are the settings of a second resource with the type of the user registry (see user_registry.h), and the same
// permissions apply. Keys and values are text.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

namespace dohle::kafka {

inline constexpr std::string_view kAttachmentsResourceName = "attachments";
inline constexpr size_t kMaxAttachmentBytes = 32'000;  // The limit for the key and the value together.

using Attachments = std::map<std::string, std::string>;

}  // namespace dohle::kafka
