// Decides changes of dynamic configurations (KIP-133, KIP-339). The functions are pure.
#pragma once

#include <string>
#include <vector>

#include "broker/controller/decision.h"
#include "lib/kafka/messages/alter_configs_request.h"
#include "lib/kafka/messages/alter_configs_response.h"
#include "lib/kafka/messages/incremental_alter_configs_request.h"
#include "lib/kafka/messages/incremental_alter_configs_response.h"

namespace dohle::controller {

struct ConfigOperation {
  enum class Type : int8_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };

  std::string name;
  Type type = Type::kSet;
  std::string value;
};

// Validates `operations` and appends their records. Nothing is appended if any operation is invalid. If
// `newly_created` is true, the resource is being created in the same batch and need not exist yet.
ApiError AlterResource(const DecisionContext& context, const metadata::ConfigResource& resource,
                       const std::vector<ConfigOperation>& operations, bool newly_created,
                       RecordList* records);

// Appends a ClearElrRecord for every change of min.insync.replicas in `records`. Replicas that were eligible
// leaders under the old value may not be eligible under the new one (KIP-966). Does nothing if eligible
// leader replicas are disabled.
void AppendClearElr(const DecisionContext& context, RecordList* records);

// These functions accept or reject each resource independently. AlterConfigs replaces all settings of a
// resource, except for a restart permit, the archive's id, the settings that a restore, the link or a growth has
// stored, and remote.storage.enable if tiering is the default.
Decision<kafka::IncrementalAlterConfigsResponse> IncrementalAlterConfigs(
    const DecisionContext& context, const kafka::IncrementalAlterConfigsRequest& request);
Decision<kafka::AlterConfigsResponse> AlterConfigs(const DecisionContext& context,
                                                   const kafka::AlterConfigsRequest& request);

}  // namespace dohle::controller
