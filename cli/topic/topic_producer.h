// The command `topic produce`. It is an idempotent producer (KIP-98) with one batch in flight for each partition.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

CommandSpec TopicProduceCommand();

}  // namespace dohle::cli
