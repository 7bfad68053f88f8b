// Serves Metadata (key 3), which returns the brokers, topics and partition leaders. It creates missing topics
// if both the request and auto.create.topics.enable allow that.
#pragma once

#include <string>

#include "broker/metadata/metadata_log.h"
#include "broker/server/api/api_table.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/node/departed_brokers.h"
#include "broker/server/node/progress_monitor.h"
#include "broker/server/node/suspected_brokers.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::server {

// The components that the handler uses. They must outlive all requests.
struct MetadataComponents {
  const LoadedConfig& startup_config;
  const std::string& cluster_id;
  const metadata::MetadataLog& metadata_log;
  ControllerChannel& controller;
  const DepartedBrokers& departed_brokers;
  SuspectedBrokers& suspected_brokers;
  const ProgressMonitor* progress = nullptr;  // It may be null in tests.
};

env::Task<kafka::MetadataResponse> HandleMetadata(RequestContext& context,
                                                  const kafka::MetadataRequest& request,
                                                  MetadataComponents components);

// Adds the API to `table`.
void AddMetadataApi(ApiTable& table, MetadataComponents components);

}  // namespace dohle::server
