// Connects `dohle` to the store of a running local mode, through the same k8s::Client interface as to Kubernetes.
//
// Every user of the machine can reach the operator's HTTP port, so the two sides prove to each other that they
// can read a private file in the data directory. A request must carry the file's token. A response must carry
// the file's second secret, because another program may take over the port of an operator that was killed. Each
// start of the operator chooses new secrets.
#pragma once

#include <memory>
#include <string>

#include "lib/env/env.h"
#include "lib/http/http_server.h"
#include "operator/k8s/client.h"

namespace dohle {

// Returns the path of the private file. The operator removes the file when it stops.
std::string ApiAccessFile(const std::string& data_directory);

// Returns the flags with which `dohle` reaches a local mode. `data_directory` is empty if it is the default.
std::string LocalModeFlags(const std::string& directory, const std::string& data_directory);

class LocalApiServer {
 public:
  LocalApiServer();

  // Returns the route that serves `store`. The HTTP server must run only on the executor of `store`, and this
  // object and `store` must outlive that executor's tasks.
  http::HttpRoute Route(k8s::Client* store) const;
  // Writes ApiAccessFile() for a route that is served at `address`. The process must create its files privately.
  Status Publish(env::FileSystem& files, const std::string& data_directory,
                 const env::Endpoint& address) const;

 private:
  env::Task<http::HttpResponse> Serve(k8s::Client* store, http::HttpRequest request) const;

  const std::string token_, proof_;
};

struct LocalApiOptions {
  std::string directory;  // The directory of the manifests. It appears only in errors.
  std::string data_directory;
  std::string tool = "dohle";  // The advice in the returned objects names this command (see local_advice.h).
  absl::Duration timeout = absl::Seconds(30);  // The limit for each request.
};

// Returns a client that supports Get(), List() and MergePatch(). Its other methods return kUnimplemented. It never
// serves stored objects while no operator runs, because their status would be stale. It returns kUnavailable then,
// and works again once an operator has started. It must be used on the first executor of `env`.
std::unique_ptr<k8s::Client> MakeLocalApiClient(env::Env& env, LocalApiOptions options);

}  // namespace dohle
