// Tests whether a client can use one address of a cluster, and explains a failure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cli/core/session.h"

namespace dohle::cli {

struct Diagnosis {
  std::string_view kind;  // One word for scripts, such as "dns" or "login".
  Status problem;
  std::string remedy;  // Complete sentences.
};

// Connects to `address`, logs in, and stores the broker's metadata in `view`. After a failure, it tries the layers of
// `access` one by one, and returns the diagnosis for the lowest that fails. The function blocks the main thread.
std::optional<Diagnosis> ProbeAddress(Session& session, const Access& access, const env::Endpoint& address,
                                      kafka::client::ClusterView& view);

}  // namespace dohle::cli
