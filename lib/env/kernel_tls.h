// An optional ability of a Connection: the kernel encrypts everything that is sent as TLS 1.3 records. File
// slices then need not be copied into the process. Find the ability with dynamic_cast.
//
// The methods must be called on the thread of the connection's executor.
#pragma once

#include <string>

namespace dohle::env {

// The AES-GCM traffic key of one direction of a connection (RFC 8446, section 7.3).
struct TrafficKey {
  std::string key;  // The key has 16 or 32 bytes.
  std::string iv;   // The initialization vector has 12 bytes.
};

class KernelTls {
 public:
  // Encrypts all later writes with `key`, starting at the sequence number 0. Returns false if the kernel
  // cannot do that, in which case writes stay unchanged.
  virtual bool StartEncrypting(const TrafficKey& key) = 0;
  // Sends the alert close_notify if the socket has room for it. StartEncrypting() must have succeeded.
  virtual void SendCloseNotify() = 0;

 protected:
  ~KernelTls() = default;
};

}  // namespace dohle::env
