#include "lib/oauth/source.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "lib/tls/context.h"
#include "lib/tls/tls_transport.h"

namespace dohle::oauth {
namespace {

constexpr size_t kMaxFetchedBytes = size_t{1} << 20;
constexpr absl::Duration kFetchTimeout = absl::Seconds(10);

using SharedTlsContext = std::shared_ptr<const tls::Context>;

std::optional<env::Endpoint> ParseUrlAuthority(std::string_view text, int port) {
  const size_t colon = text.rfind(':');
  if (colon != std::string_view::npos && !text.ends_with(']')) {
    if (!absl::SimpleAtoi(std::string(text.substr(colon + 1)), &port) || port < 1 || port > 65535)
      return std::nullopt;
    text = text.substr(0, colon);
  }
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  if (text.empty() || text.find_first_of("@[]") != std::string_view::npos) return std::nullopt;
  return env::Endpoint{std::string(text), static_cast<uint16_t>(port)};
}

StatusOr<SharedTlsContext> LoadSourceContext(env::FileSystem& files, const Source& source) {
  tls::ContextOptions options;
  options.trust_system = source.trust_store_path.empty();
  if (!options.trust_system) {
    DOHLE_ASSIGN_OR_RETURN(const std::string content, files.ReadFileToString(source.trust_store_path));
    DOHLE_ASSIGN_OR_RETURN(options.trusted, tls::ParseTrustStore(content, source.trust_store_password));
  }
  if (!source.key_store_path.empty()) {
    DOHLE_ASSIGN_OR_RETURN(const std::string content, files.ReadFileToString(source.key_store_path));
    DOHLE_ASSIGN_OR_RETURN(options.identity, tls::ParseKeyStore(content, source.key_store_passwords));
  }
  return tls::Context::Create(options);
}

}  // namespace

std::string DecodePercents(std::string_view text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '%' && i + 2 < text.size() && absl::ascii_isxdigit(text[i + 1]) &&
        absl::ascii_isxdigit(text[i + 2])) {
      decoded += absl::HexStringToBytes(std::string(text.substr(i + 1, 2)));
      i += 2;
    } else {
      decoded += text[i];
    }
  }
  return decoded;
}

std::string Url::ToString() const {
  if (scheme == Scheme::kFile) return "file:" + path;
  return fmt::format("{}://{}{}", scheme == Scheme::kHttps ? "https" : "http", env::ToString(server),
                     path.substr(0, path.find('?')));
}

std::optional<Url> ParseUrl(std::string_view text) {
  const size_t colon = text.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const std::string scheme = absl::AsciiStrToLower(std::string(text.substr(0, colon)));
  text.remove_prefix(colon + 1);
  const bool has_authority = text.starts_with("//");
  if (has_authority) text.remove_prefix(2);
  if (scheme == "file") {
    if (!text.starts_with('/')) return std::nullopt;
    return Url{Url::Scheme::kFile, {}, DecodePercents(text)};
  }
  const bool secure = scheme == "https";
  const bool printable = std::ranges::all_of(text, [](char c) { return absl::ascii_isgraph(c); });
  if ((!secure && scheme != "http") || !has_authority || !printable) return std::nullopt;
  text = text.substr(0, text.find('#'));
  const std::string_view authority = text.substr(0, text.find_first_of("/?"));
  const std::optional<env::Endpoint> server = ParseUrlAuthority(authority, secure ? 443 : 80);
  if (!server) return std::nullopt;
  text.remove_prefix(authority.size());
  return Url{secure ? Url::Scheme::kHttps : Url::Scheme::kHttp, *server,
             fmt::format("{}{}", text.starts_with('/') ? "" : "/", text)};
}

env::Task<StatusOr<std::string>> Fetch(env::Env& env, const Source& source, http::HttpGetOptions request) {
  if (source.url.scheme == Url::Scheme::kFile) {
    const auto read = [&] { return env.file_system.ReadFileToString(source.url.path, kMaxFetchedBytes); };
    co_return co_await env::RunBlocking<StatusOr<std::string>>(env.blocking_pool, read);
  }
  SharedTlsContext context;
  if (source.url.scheme == Url::Scheme::kHttps) {
    const auto load = [&] { return LoadSourceContext(env.file_system, source); };
    DOHLE_CO_ASSIGN_OR_RETURN(context,
                              co_await env::RunBlocking<StatusOr<SharedTlsContext>>(env.blocking_pool, load));
  }
  tls::TlsTransport encrypted(env.transport, env.blocking_pool, [&context] { return context; });
  env::Transport& transport = context == nullptr ? env.transport : encrypted;
  request.timeout = kFetchTimeout;
  request.max_body_bytes = kMaxFetchedBytes;
  auto exchange = http::HttpGet(transport, *env::Executor::Current(), source.url.server, source.url.path,
                                std::move(request));
  DOHLE_CO_ASSIGN_OR_RETURN(http::HttpClientResponse response, co_await std::move(exchange));
  if (response.status != 200)
    co_return UnavailableError("the server responded with the HTTP status {}", response.status);
  co_return std::move(response.body);
}

}  // namespace dohle::oauth
