// The address of an API server and the credentials for it, as read from a kubeconfig file or from a Pod's
// service account. The classes are not thread-safe and must be used on the executor's thread.
#pragma once

#include <optional>
#include <string>

#include "lib/base/status.h"
#include "lib/env/clock.h"
#include "lib/env/file_system.h"

namespace dohle::k8s {

struct ServerAccess {
  std::string server;  // For example "https://10.0.0.1:443". Some providers append a path.
  // The CA certificates (PEM) that verify the server. If empty, the system's CA certificates are used.
  std::string ca;
  std::string ca_file;  // The file that `ca` came from, if it may be rotated while the client runs.
  bool skip_verification = false;
  // The name that the server's certificate must match. If empty, it is the host of `server`.
  std::string tls_server_name;
  std::string client_certificate;  // In PEM format. It is set if and only if `client_key` is set.
  std::string client_key;
  std::string token;       // The bearer token. It is ignored if `token_file` is set.
  std::string token_file;  // A file with the bearer token, which TokenSource reads periodically.
  std::string ns;          // The default namespace, or empty if none is configured.
};

// Returns the credentials of the Pod's service account. `host` and `port` are the values of
// KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT. If the process does not run in a Pod with a service
// account, returns kFailedPrecondition with a message that names the missing part.
StatusOr<ServerAccess> InClusterAccess(env::FileSystem& files, const std::string& host,
                                       const std::string& port);

// Caches a file that another process replaces from time to time, as the kubelet does with the files of a
// service account. The cache expires after a minute. That is soon enough, because new credentials appear well
// before the old ones expire.
class RotatingFile {
 public:
  // `content` is the content of the file if the caller already knows it, and otherwise empty. `files` and
  // `clock` must outlive this object.
  RotatingFile(std::string path, std::string content, env::FileSystem& files, const env::Clock& clock);
  // Returns the most recent content. If the file is missing or empty, returns the previous content. Returns
  // an error only if there has never been any content.
  StatusOr<std::string> Read();
  // Expires the cache, so that the next Read() reads the file again.
  void Invalidate() { read_again_ = env::MonotonicTime(); }

 private:
  const std::string path_;
  env::FileSystem& files_;
  const env::Clock& clock_;
  std::string content_;
  env::MonotonicTime read_again_;
};

// Provides the bearer token of a ServerAccess. If the token comes from a file, follows changes to that file.
class TokenSource {
 public:
  // `files` and `clock` must outlive this object.
  TokenSource(const ServerAccess& access, env::FileSystem& files, const env::Clock& clock);
  // Returns the token, or an empty string if no token is configured. If the token file cannot be read,
  // returns the last token that was read, or kUnauthenticated if there is none.
  StatusOr<std::string> Token();
  // Reports that the server has rejected the token, so that the next Token() reads the file again.
  void Invalidate();

 private:
  const std::string token_;  // Used only if there is no token file.
  std::optional<RotatingFile> file_;
};

}  // namespace dohle::k8s
