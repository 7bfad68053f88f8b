// Provides the configuration that the DescribeConfigs and CreateTopics handlers report.
#pragma once

#include "broker/metadata/image.h"
#include "broker/server/config/config_view.h"

namespace dohle::server {

struct Services;

// Returns a view that combines this broker's static configuration with the dynamic per-broker and
// cluster-wide settings in `image`. May be called on any thread.
ConfigView BrokerView(const Services& services, const metadata::MetadataImage& image);

}  // namespace dohle::server
