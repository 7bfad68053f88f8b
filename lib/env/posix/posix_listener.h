// PosixListener implements env::Listener on a TCP socket.
#pragma once

#include <memory>
#include <vector>

#include "lib/env/posix/event_loop.h"
#include "lib/env/posix/unique_fd.h"
#include "lib/env/transport.h"

namespace dohle::env {

class PosixListener : public Listener {
 public:
  // `loops` must not be empty. The first loop accepts the connections and distributes them over all loops.
  // `fd` must be a non-blocking socket that is already listening. The loops must outlive this object.
  PosixListener(UniqueFd fd, Endpoint local, std::vector<EventLoop*> loops, AcceptHandler handler);
  ~PosixListener() override;

  Endpoint local() const override { return local_; }
  void Stop() override;

 private:
  class Acceptor;
  const Endpoint local_;
  const std::shared_ptr<Acceptor> acceptor_;  // Functions posted to the loops share ownership.
};

}  // namespace dohle::env
