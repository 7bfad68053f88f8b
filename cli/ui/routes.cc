#include "cli/ui/routes.h"

#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "cli/ui/page_files.h"
#include "lib/base/check.h"
#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"

namespace dohle::ui {
namespace {

// The page may load only its own files, and the browser refuses to turn any string into markup or code.
constexpr char kSecurityHeaders[] =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'\r\n"
    "Cross-Origin-Opener-Policy: same-origin\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Referrer-Policy: no-referrer\r\n"
    "X-Content-Type-Options: nosniff\r\n";

const char* ContentTypeOf(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".svg")) return "image/svg+xml";
  DOHLE_CHECK(name.ends_with(".js"));
  return "text/javascript; charset=utf-8";
}

env::Task<http::HttpResponse> Respond(http::HttpResponse response) { co_return response; }

env::Task<http::HttpResponse> RespondWithJson(env::Task<std::string> task) {
  std::string json = co_await std::move(task);
  co_return http::HttpResponse{200, std::move(json), "application/json", kSecurityHeaders};
}

// Topic names consist of characters that a query does not escape.
std::optional<RecordQuery> ParseRecordQuery(std::string_view target) {
  RecordQuery query;
  for (const std::string_view pair : NonEmptyParts(target.substr(target.find('?') + 1), '&')) {
    const std::string_view value = pair.substr(pair.find('=') + 1);
    const int64_t number = ParseNumber<int64_t>(value).value_or(-1);
    if (pair.starts_with("topic=")) {
      query.topic = value;
    } else if (pair.starts_with("partition=") && number >= 0) {
      query.partition = number;
    } else if (pair.starts_with("offset=") && number >= 0) {
      query.offset = number;
    } else {
      return std::nullopt;
    }
  }
  if (query.topic.empty() || (query.offset && !query.partition)) return std::nullopt;
  return query;
}

// A group's id may contain any character, so the query has it in hexadecimal.
std::optional<std::string> ParseGroupQuery(std::string_view target) {
  constexpr std::string_view kStart = "/api/group?name=";
  if (!target.starts_with(kStart)) return std::nullopt;
  const std::string hex(target.substr(kStart.size()));
  if (hex.size() % 2 != 0 || hex.find_first_not_of("0123456789abcdef") != hex.npos) return std::nullopt;
  return absl::HexStringToBytes(hex);
}

}  // namespace

std::vector<http::HttpRoute> PageRoutes(const std::string& token, const PageData& data) {
  DOHLE_CHECK(!token.empty());
  std::vector<http::HttpRoute> routes;
  for (const PageFile& file : PageFiles()) {
    const std::string name = file.name;
    routes.push_back(
        {.path = name == "index.html" ? "/" : "/" + name,
         .handler = [file] { return Respond({200, file.text, ContentTypeOf(file.name), kSecurityHeaders}); },
         .check = http::RequireLoopbackHost});
  }
  const http::HttpCheck require_token = [expected = "Bearer " + token](const http::HttpRequest& request) {
    std::optional<http::HttpResponse> refusal = http::RequireLoopbackHost(request);
    if (!refusal && !http::MatchesSecret(request.authorization, expected))
      refusal = http::HttpResponse{
          403, "the token is missing or wrong. Open the address that `dohle ui` printed\n"};
    return refusal;
  };
  routes.push_back({.path = "/api/snapshot",
                    .handler = [snapshot = data.snapshot] { return RespondWithJson(snapshot()); },
                    .check = require_token});
  const auto read_records = [records = data.records](const http::HttpRequest& request) {
    const std::optional<RecordQuery> query = ParseRecordQuery(request.target);
    if (query) return RespondWithJson(records(*query));
    return Respond({400, "the query must be topic=NAME[&partition=INDEX[&offset=OFFSET]]\n"});
  };
  routes.push_back({.path = "/api/records", .check = require_token, .request_handler = read_records});
  const auto read_group = [group = data.group](const http::HttpRequest& request) {
    const std::optional<std::string> id = ParseGroupQuery(request.target);
    if (id) return RespondWithJson(group(*id));
    return Respond({400, "the query must be name=ID, with the group's id in hexadecimal\n"});
  };
  routes.push_back({.path = "/api/group", .check = require_token, .request_handler = read_group});
  return routes;
}

}  // namespace dohle::ui
