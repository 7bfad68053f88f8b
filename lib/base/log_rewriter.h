// Lets a program adapt the messages of its log (see log.h) to the way in which it was started.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace dohle::log {

// Passes every message through `rewrite`, which any thread may then call. This function is not thread-safe, so
// call it once at startup.
void SetRewriter(std::function<std::string(std::string_view message)> rewrite);

}  // namespace dohle::log
