// Makes the definitions of the configuration keys available in the server's namespace.
#pragma once

#include "lib/kafka/settings/config_def.h"

namespace dohle::server {

using kafka::BrokerSynonymsOfTopicKey;
using kafka::ConfigKey;
using kafka::ConfigMap;
using kafka::ConfigResource;
using kafka::ConfigType;
using kafka::FindBrokerKey;
using kafka::ListenerOverrideOf;
using kafka::SplitList;
using kafka::Treatment;
using kafka::UpdateMode;

}  // namespace dohle::server
