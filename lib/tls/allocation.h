// Gives OpenSSL the same reaction to a lack of memory as `operator new` has.
#pragma once

namespace dohle::tls {

// Makes OpenSSL allocate its memory with Reallocate(), which calls the process's new-handler and tries again. It has no
// effect after the first use of OpenSSL, so call it at the start of main().
void UseNewHandlerInOpenSsl();

}  // namespace dohle::tls
