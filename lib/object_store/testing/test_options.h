// Receives the options of a store from tests/object_stores.
#pragma once

#include "lib/env/posix/environment_variable.h"
#include "lib/object_store/open.h"

namespace dohle::object_store {

// Reads the environment variables that have the names of the broker's settings.
inline Options OptionsOfTest() {
  const auto setting = [](const std::string& name) {
    return env::EnvironmentVariable(("dohle.object.storage." + name).c_str());
  };
  return {.url = setting("url"),
          .endpoint = setting("endpoint"),
          .region = setting("region"),
          .credentials_dir = setting("credentials.dir"),
          .ca_file = setting("ca.file"),
          .kms_key = setting("kms.key"),
          .environment = env::EnvironmentVariables()};
}

}  // namespace dohle::object_store
