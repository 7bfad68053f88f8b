// Exposes the log level as a BROKER_LOGGER configuration resource (KIP-412). Dohle has the logger "root", and
// a node with an authorizer also has the audit log. Clients use Log4j's level names, of which FATAL maps to ERROR.
// For the root logger, TRACE maps to DEBUG.
//
// The functions may be called on any thread.
#pragma once

#include <span>

#include "broker/server/config/config_alter.h"

namespace dohle::server {

// Returns a map from each logger's name to its current level, for DescribeConfigs.
ConfigMap LoggerLevels();

// Validates `changes`. Only the SET operation on "root" is allowed. The error messages are those of Apache
// Kafka's LoggingController.
ConfigError CheckLoggerChanges(std::span<const ConfigChange> changes);

// Applies `changes`, which must have passed CheckLoggerChanges(). The level applies to the whole process, and
// it is lost when the process restarts.
void ChangeLoggers(std::span<const ConfigChange> changes);

}  // namespace dohle::server
