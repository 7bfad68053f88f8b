// Parses arbitrary bytes as an HTTP response. The parser must not crash, and appending bytes to a complete
// response must not change its body.
#include "lib/base/check.h"
#include "lib/http/http_client.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle::http;
  const std::string text(reinterpret_cast<const char*>(data), size);
  const auto response = ParseHttpResponse(text, false);
  if (response.ok()) DOHLE_CHECK(ParseHttpResponse(text + "x", false)->body == response->body);
  ParseHttpResponse(text, true).IgnoreError();
  return 0;
}
