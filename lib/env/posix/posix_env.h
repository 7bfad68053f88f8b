// PosixEnv owns the real implementations of the Env interfaces. main() creates it and passes it to the
// components.
//
//   PosixEnv posix(PosixEnv::Options{});
//   Server server(posix.env());
//   posix.Start();
//   posix.WaitForTermination();
//   ... stop the server ...
//   posix.Stop();
#pragma once

#include <memory>
#include <string>

#include "lib/env/env.h"
#include "lib/env/posix/socket.h"

namespace dohle::env {

class PosixEnv {
 public:
  struct Options {
    // The number of event loops, each of which has its own thread. 0 selects one loop for each core that the
    // process may use, and lets those loops share threads while the load is light.
    int event_loops = 0;
    int io_threads = 8;            // The maximum number of I/O threads. They are started on demand.
    bool background_loop = false;  // If true, one more event loop serves as Env::background_executor.
    // If true, the constructor changes process-wide settings. It blocks SIGINT and SIGTERM, so that
    // WaitForTermination() receives them, and raises the open file limit to its maximum. SIGPIPE is always
    // ignored.
    bool own_process = true;
    // Resolves host names. Stop() does not wait for a blocked call, so the function may outlive the
    // environment.
    Resolver resolve = Resolve;
  };

  // With `own_process`, the object must be created before any other thread is started.
  explicit PosixEnv(Options options);
  // Calls Stop().
  ~PosixEnv();

  // Returns the environment. Callers may post work, spawn tasks and create listeners before Start(), but none
  // of these run until Start() is called.
  Env& env();
  void Start();
  // Stops the event loops after their current iteration, and then stops the I/O threads. Suspended coroutines
  // are destroyed together with the objects that they own, and work that is posted later is discarded. Must
  // not be called on one of the environment's threads. Listeners and connections that no coroutine owns may
  // be destroyed before or after this call, but before the PosixEnv is.
  void Stop();

  // Blocks until SIGINT or SIGTERM arrives, and returns the signal number. Requires `own_process`.
  int WaitForTermination();
  // Makes WaitForTermination() return SIGTERM. This method is thread-safe.
  void RequestTermination();
  // Makes the next SIGINT or SIGTERM terminate the process immediately. Signals that are already pending are
  // discarded. The setting lasts only as long as the calling thread lives.
  static void ExitOnNextSignal();

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

// Returns the host name of this machine, or "localhost" if it is unavailable.
std::string LocalHostName();
// Returns `path` as a normalized absolute path, resolved against the current working directory.
std::string AbsolutePath(const std::string& path);
bool StandardOutputIsTerminal();
bool StandardInputIsTerminal();
// Replaces this process with another program, which is looked up in $PATH and inherits the environment
// variables and the terminal. Returns only on failure. `argv` must not be empty. Call it from main() before a
// PosixEnv is started.
Status ExecProgram(const std::vector<std::string>& argv);

}  // namespace dohle::env
