// Validates changes of the user registry and of the attachments (see lib/kafka). The function is pure.
#pragma once

#include "broker/controller/decision.h"

namespace dohle::controller {

// Returns an error unless `changes`, which are ConfigRecords of `resource`, keep the registry well-formed and
// within its limits. Deletions are always valid.
ApiError ValidateUserRegistryChanges(const MetadataImage& image, const metadata::ConfigResource& resource,
                                     const RecordList& changes);

}  // namespace dohle::controller
