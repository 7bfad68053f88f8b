#include "operator/k8s/request_path.h"

#include "absl/strings/ascii.h"

namespace dohle::k8s {
namespace {

// The length limit of a DNS subdomain, which applies to the names of almost all kinds.
constexpr size_t kMaxNameBytes = 253;

std::string Encode(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (absl::ascii_isalnum(c) || c == '-' || c == '.' || c == '_' || c == '~') {
      out += c;
    } else {
      out += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return out;
}

// Applies the API server's rules for path segments.
bool IsPathSegment(std::string_view name) {
  return !name.empty() && name.size() <= kMaxNameBytes && name != "." && name != ".." &&
         name.find_first_of("/%") == std::string_view::npos;
}

}  // namespace

std::string CollectionPath(const Resource& resource, const std::string& ns) {
  std::string path = (resource.group.empty() ? "/api/" : "/apis/") + resource.ApiVersion();
  if (!ns.empty()) path += "/namespaces/" + Encode(ns);
  return path + "/" + std::string(resource.plural);
}

StatusOr<std::string> ObjectPath(const Resource& resource, const ObjectName& name, Subresource subresource) {
  if (!IsPathSegment(name.name)) {
    return InvalidArgumentError("\"{}\" is not a valid name for a {}", name.name, resource.kind);
  }
  if (resource.namespaced ? !IsPathSegment(name.ns) : !name.ns.empty()) {
    return InvalidArgumentError("{} \"{}\" {} a namespace", resource.kind, name.name,
                                resource.namespaced ? "must have" : "must not have");
  }
  std::string path = CollectionPath(resource, name.ns) + "/" + Encode(name.name);
  if (subresource == Subresource::kStatus) path += "/status";
  if (subresource == Subresource::kScale) path += "/scale";
  return path;
}

std::string QueryString(const Query& query) {
  std::string out;
  for (const auto& [key, value] : query) {
    if (!value.empty()) out += (out.empty() ? "?" : "&") + key + "=" + Encode(value);
  }
  return out;
}

}  // namespace dohle::k8s
