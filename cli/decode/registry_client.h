// RegistryClient reads schemas through the REST API of Confluent's Schema Registry, which Karapace and Apicurio
// Registry serve too. Only the user's flags, properties and variables determine its addresses. It follows no
// redirect, so its credentials reach no other server. The class is not thread-safe.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/core/command_spec.h"
#include "cli/decode/schema.h"
#include "lib/env/env.h"
#include "lib/env/task.h"

namespace dohle::server {
class ClientSecurity;
}

namespace dohle::decode {

inline constexpr cli::Flag kRegistryFlag{
    "--schema-registry", "URL|FILE|none",
    "Decodes records with this registry, or with the one in this properties file. The default is "
    "schema.registry.url in the client's properties, or $DOHLE_SCHEMA_REGISTRY."};

class RegistryClient {
 public:
  // Returns the registry that kRegistryFlag describes, or null if there is none. It contacts no server. The
  // session's target must have been opened, and the session's environment must outlive the result. All errors
  // are kInvalidArgument, and contain no password.
  static StatusOr<std::unique_ptr<RegistryClient>> Open(const cli::Invocation& invocation,
                                                        cli::Session& session);
  ~RegistryClient();

  // Returns the schema at a path such as "/schemas/ids/7", with its references. It takes at most ten seconds,
  // and must run on the first executor. An error's message is a clause. Its code is kUnavailable if the failure
  // probably affects all schemas.
  env::Task<StatusOr<SchemaSource>> Fetch(std::string path);

 private:
  struct Address {
    env::Endpoint server;
    bool tls = false;
    std::string prefix;         // It is empty or starts with a slash.
    std::string authorization;  // The value of the header, if there are credentials.
  };
  struct Collection;

  explicit RegistryClient(env::Env& env);

  env::Task<Status> Collect(std::string path, Collection* collection);
  env::Task<StatusOr<std::string>> Get(std::string path, env::MonotonicTime deadline);

  env::Env& env_;
  std::vector<Address> addresses_;
  size_t preferred_ = 0;  // The index of the address to try first.
  absl::Duration request_timeout_;
  const std::unique_ptr<server::ClientSecurity> security_;
};

}  // namespace dohle::decode
