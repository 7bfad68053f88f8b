// Implements `dohle client-metrics`, which manages the subscriptions for the metrics of clients (KIP-714).
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject ClientMetricsCommands();

}  // namespace dohle::cli
