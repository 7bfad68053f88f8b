// Defines a connection with which tests observe when the server acknowledges received bytes.
#pragma once

#include <memory>
#include <utility>

#include "broker/server/network/forwarding_connection.h"

namespace dohle::server {

// Forwards reads and writes to `inner`, and counts the calls of AcknowledgeNow() in `acknowledgements`, which
// must outlive this object.
class CountingConnection : public ForwardingConnection<env::Connection> {
 public:
  CountingConnection(std::unique_ptr<env::Connection> inner, int& acknowledgements)
      : ForwardingConnection(std::move(inner)), acknowledgements_(acknowledgements) {}

  void AcknowledgeNow() override { ++acknowledgements_; }
  env::IoResult TryRead(char* buffer, size_t n) override { return inner_->TryRead(buffer, n); }

 private:
  int& acknowledgements_;
};

}  // namespace dohle::server
