// Converts the features and the listeners of a registration into the types of the image. The functions are
// templates because BrokerRegistrationRequest, RegisterBrokerRecord and RegisterControllerRecord have
// separate generated structs with the same fields. The functions are pure.
#pragma once

#include <string>
#include <vector>

#include "broker/metadata/image.h"

namespace dohle::metadata {

template <typename Feature>
SupportedFeatures ToFeatures(const std::vector<Feature>& features) {
  SupportedFeatures out;
  for (const Feature& feature : features) {
    out[std::string(feature.name.view())] = {feature.min_supported_version, feature.max_supported_version};
  }
  return out;
}

template <typename Listener>
std::vector<ListenerEndpoint> ToEndpoints(const std::vector<Listener>& listeners) {
  std::vector<ListenerEndpoint> out;
  for (const Listener& listener : listeners) {
    out.push_back({std::string(listener.name.view()), std::string(listener.host.view()), listener.port,
                   listener.security_protocol});
  }
  return out;
}

// These two functions convert the listeners of a voter in quorum requests and control records.
template <typename Listener>
std::vector<raft::VoterEndpoint> ToVoterEndpoints(const std::vector<Listener>& listeners) {
  std::vector<raft::VoterEndpoint> out;
  for (const Listener& listener : listeners) {
    out.push_back({std::string(listener.name.view()), std::string(listener.host.view()), listener.port});
  }
  return out;
}
template <typename Listener>
void AddEndpoints(const std::vector<raft::VoterEndpoint>& from, std::vector<Listener>* to) {
  // Constructing the fields from std::string values makes the message own them.
  for (const auto& [name, host, port] : from) to->push_back({std::string(name), std::string(host), port});
}

}  // namespace dohle::metadata
