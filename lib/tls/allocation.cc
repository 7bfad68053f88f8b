#include "lib/tls/allocation.h"

#include <openssl/crypto.h>

#include <cstdlib>

#include "lib/base/reallocate.h"

namespace dohle::tls {
namespace {

void FreeForOpenSsl(void* memory, const char* /*file*/, int /*line*/) { std::free(memory); }

void* ReallocateForOpenSsl(void* memory, size_t bytes, const char* /*file*/, int /*line*/) {
  // OpenSSL's own functions also return null for a size of 0.
  if (bytes > 0) return Reallocate(memory, bytes);
  std::free(memory);
  return nullptr;
}

void* AllocateForOpenSsl(size_t bytes, const char* file, int line) {
  return ReallocateForOpenSsl(nullptr, bytes, file, line);
}

}  // namespace

void UseNewHandlerInOpenSsl() {
  CRYPTO_set_mem_functions(AllocateForOpenSsl, ReallocateForOpenSsl, FreeForOpenSsl);
}

}  // namespace dohle::tls
