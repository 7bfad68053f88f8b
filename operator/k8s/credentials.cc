#include "operator/k8s/credentials.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"

namespace dohle::k8s {
namespace {

constexpr char kServiceAccount[] = "/var/run/secrets/kubernetes.io/serviceaccount";
constexpr uint64_t kMaxFileBytes = 1 << 20;
constexpr absl::Duration kReadAgainAfter = absl::Minutes(1);

std::string Stripped(std::string text) {
  absl::StripAsciiWhitespace(&text);
  return text;
}

}  // namespace

StatusOr<ServerAccess> InClusterAccess(env::FileSystem& files, const std::string& host,
                                       const std::string& port) {
  if (host.empty() || port.empty()) {
    return FailedPreconditionError(
        "cannot use the in-cluster configuration, because KUBERNETES_SERVICE_HOST or "
        "KUBERNETES_SERVICE_PORT is not set");
  }
  ServerAccess access;
  // cpprestsdk does not accept IPv6 literals. The Service's name works instead, because the server's
  // certificate contains it too.
  const bool ipv6 = host.find(':') != std::string::npos;
  access.server = fmt::format("https://{}:{}", ipv6 ? "kubernetes.default.svc" : host, port);
  access.token_file = env::JoinPath(kServiceAccount, "token");
  if (!files.Exists(access.token_file)) {
    return FailedPreconditionError("the pod has no service account token: {} is missing", access.token_file);
  }
  access.ca_file = env::JoinPath(kServiceAccount, "ca.crt");
  DOHLE_ASSIGN_OR_RETURN(access.ca, files.ReadFileToString(access.ca_file, kMaxFileBytes));
  if (access.ca.empty()) {
    return FailedPreconditionError("the service account's ca.crt is empty");
  }
  const auto ns = files.ReadFileToString(env::JoinPath(kServiceAccount, "namespace"), kMaxFileBytes);
  if (ns.ok()) access.ns = Stripped(*ns);
  return access;
}

RotatingFile::RotatingFile(std::string path, std::string content, env::FileSystem& files,
                           const env::Clock& clock)
    : path_(std::move(path)), files_(files), clock_(clock), content_(std::move(content)) {}

StatusOr<std::string> RotatingFile::Read() {
  if (clock_.Now() < read_again_ && !content_.empty()) return content_;
  StatusOr<std::string> now = files_.ReadFileToString(path_, kMaxFileBytes);
  if (now.ok() && !Stripped(*now).empty()) {
    content_ = *std::move(now);
    read_again_ = clock_.Now() + kReadAgainAfter;
  }
  if (!content_.empty()) return content_;
  if (!now.ok()) return now.status();
  return FailedPreconditionError("{} is empty", path_);
}

TokenSource::TokenSource(const ServerAccess& access, env::FileSystem& files, const env::Clock& clock)
    : token_(access.token) {
  if (!access.token_file.empty()) file_.emplace(access.token_file, "", files, clock);
}

StatusOr<std::string> TokenSource::Token() {
  if (!file_) return token_;
  const StatusOr<std::string> content = file_->Read();
  if (content.ok()) return Stripped(*content);
  return MakeStatus(StatusCode::kUnauthenticated, "cannot read the bearer token: {}",
                    Message(content.status()));
}

void TokenSource::Invalidate() {
  if (file_) file_->Invalidate();
}

}  // namespace dohle::k8s
