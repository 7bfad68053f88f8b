// An HTTP/1.1 server for tests that sends scripted bytes, including malformed responses. It does not use TLS,
// and it runs on the first executor of its environment.
#pragma once

#include <deque>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "lib/env/env.h"
#include "lib/env/one_shot.h"

namespace dohle::k8s::testing {

struct ReceivedRequest {
  std::string method;
  std::string target;
  std::string head;  // The request line and the headers. Each line ends with CRLF.
  std::string body;
};

struct Step {
  std::string send;
  std::shared_ptr<env::OneShot<bool>> wait;  // If set, the server waits for it before sending.
  bool close = false;                        // If true, the server closes the connection after sending.
};
using Script = std::vector<Step>;

class ScriptedServer {
 public:
  explicit ScriptedServer(env::Env& env, uint16_t port = 0);
  ~ScriptedServer();  // Closes all connections.

  uint16_t port() const;
  std::string url() const;
  // Queues the response for one request, whatever that request is. A request that arrives while no response
  // is queued is never answered.
  void QueueResponse(Script script) { state_->scripts.push_back(std::move(script)); }
  void QueueResponse(std::string bytes) { QueueResponse(Script{Step{std::move(bytes), nullptr, false}}); }
  const std::vector<ReceivedRequest>& seen() const { return state_->seen; }
  int connections() const { return state_->connections; }  // Counts all accepted connections.
  size_t open() const { return state_->open.size(); }      // Counts the connections that are open.

 private:
  struct State {
    std::deque<Script> scripts;
    std::vector<ReceivedRequest> seen;
    std::set<env::Connection*> open;
    int connections = 0;
  };
  class Opened;
  static env::Task<void> Serve(std::shared_ptr<State> state, std::unique_ptr<env::Connection> connection);
  static env::Task<bool> ReadRequest(env::Connection* connection, std::string* received,
                                     ReceivedRequest* out);
  static env::Task<bool> Play(env::Connection* connection, Script script);

  const std::shared_ptr<State> state_;
  std::unique_ptr<env::Listener> listener_;
};

// Returns a complete response with a Content-Length. Each line in `headers` must end with CRLF.
std::string CompleteResponse(int code, const std::string& body, const std::string& headers = "");
// Return the parts of a chunked response: its headers, one chunk, and the terminating chunk.
std::string ChunkedHead(int code = 200);
std::string Chunk(const std::string& bytes);
inline std::string LastChunk() { return "0\r\n\r\n"; }

}  // namespace dohle::k8s::testing
