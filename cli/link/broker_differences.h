// Compares the settings of a source's broker with those of the destination. The functions are pure.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace dohle::cli {

// The effective settings of one broker. Keys without a value are omitted.
using BrokerValues = std::map<std::string, std::string>;

// Returns the settings of a Dohle broker that sets none itself.
BrokerValues DefaultBrokerValues();

// Returns sentences with the remedy for each setting that an application would notice when it moves. It leaves out a
// limit that is more generous on the destination, and a setting that concerns only the brokers.
std::vector<std::string> BrokerDifferences(const BrokerValues& source, const BrokerValues& destination);

}  // namespace dohle::cli
