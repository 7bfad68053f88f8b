// The interface to the Kubernetes API that the operator uses. rest_client.h implements it for a real API
// server, and local/api_store.h implements it in memory.
//
// All methods must be called on the operator's single executor, and they resume there. Every implementation
// reports errors with these codes:
//
//   kNotFound            HTTP 404.
//   kAlreadyExists       HTTP 409 with the reason AlreadyExists.
//   kAborted             HTTP 409 with the reason Conflict. The object has changed, so read it again.
//   kInvalidArgument     HTTP 400, 422 or a 4xx code that is not listed here. The request was rejected.
//   kFailedPrecondition  HTTP 412, or HTTP 429 if a PodDisruptionBudget forbids an eviction. Also if the
//                        returned object is too expensive to parse, in which case a write has taken effect
//                        and the error has ErrorCause::kOversizedResponse.
//   kOutOfRange          HTTP 410. The resource version is too old, so list again.
//   kResourceExhausted   HTTP 429. RetryAfter() may return the delay that the server requested.
//   kPermissionDenied    HTTP 403.
//   kUnauthenticated     HTTP 401.
//   kUnavailable         HTTP 5xx, a failed connection, or a response that is malformed or too large.
//   kDeadlineExceeded    HTTP 408, or no response arrived in time.
//   kCancelled           The client was closed, or runtime/gated_client.h has blocked a write.
//
// After kUnavailable, kDeadlineExceeded or the closing of the client, the request may or may not have taken
// effect. Implementations do not retry, because only the caller knows whether the request still makes sense
// (see lib/base/backoff.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "lib/base/status.h"
#include "lib/env/task.h"
#include "operator/k8s/json.h"
#include "operator/k8s/resource.h"

namespace dohle::k8s {

// The limits for the size of one response.
inline constexpr size_t kMaxObjectBytes = size_t{4} << 20;  // etcd itself accepts at most 1.5 MiB.
inline constexpr size_t kMaxListBytes = size_t{64} << 20;   // Applies to one page of a list.
inline constexpr int kListPageSize = 500;

// Restricts a list or a watch. An empty string selects all objects.
struct Selector {
  std::string labels;  // A label selector, such as "app=x,tier=a".
  std::string fields;  // A field selector, such as "metadata.name=x".
};

struct ListOptions {
  std::string ns;  // Empty for all namespaces.
  Selector selector;
  int limit = kListPageSize;   // The maximum number of items on a page. 0 means no limit.
  std::string continue_token;  // The token from the previous page. Empty for the first page.
};
struct ListPage {
  // Each item includes apiVersion and kind. It may be a placeholder (object_filter.h).
  std::vector<Json> items;
  std::string resource_version;
  std::string continue_token;  // Empty on the last page.
};

struct WatchOptions {
  std::string ns;
  Selector selector;
  // The watch delivers the events after this version, including bookmarks. If it is empty, the watch starts
  // with a kAdded event for each existing object.
  std::string resource_version;
};
struct WatchEvent {
  enum class Type { kAdded, kModified, kDeleted, kBookmark };
  Type type = Type::kBookmark;
  // It may be a placeholder (object_filter.h). For a bookmark, only metadata.resourceVersion is meaningful.
  std::shared_ptr<const Json> object;
};

class Watch {
 public:
  virtual ~Watch() = default;  // Closes the watch.
  // Returns the next event. Only one caller may wait at a time. The errors are:
  // - kDeadlineExceeded: No event arrived within `timeout`, and the watch is still open. However, if the
  //   connection itself has timed out, every later call returns this error immediately. A caller that waits
  //   in a loop should therefore open a new watch.
  // - kOutOfRange: The resource version is too old. The caller must list again.
  // - kUnavailable: The stream has ended. The caller can watch again from the last resource version.
  // - kCancelled: Close() was called, or the RestClient was destroyed.
  virtual env::Task<StatusOr<WatchEvent>> Next(absl::Duration timeout) = 0;
  // Closes the watch and wakes any caller that is blocked in Next(). Safe to call more than once.
  virtual void Close() = 0;
};

// Selects the part of an object that a write changes. Use kScale only with MergePatch(), and do not rely on
// the returned object: a real API server returns a Scale, whereas local/api_store.h returns the whole object.
enum class Subresource { kNone, kStatus, kScale };

struct ApplyOptions {
  std::string field_manager;
  bool force = true;  // If true, the request takes over fields that other managers own.
  Subresource subresource = Subresource::kNone;
  bool dry_run = false;  // If true, the server validates the request and responds, but stores nothing.
};

struct DeleteOptions {
  // Preconditions. Delete() returns kAborted if the stored object has another uid or resource version.
  std::optional<std::string> uid;
  std::optional<std::string> resource_version;
  std::optional<int64_t> grace_period_s;
};

class Client {
 public:
  virtual ~Client() = default;

  virtual env::Task<StatusOr<Json>> Get(Resource resource, ObjectName name) = 0;
  virtual env::Task<StatusOr<ListPage>> List(Resource resource, ListOptions options) = 0;
  virtual env::Task<StatusOr<std::unique_ptr<Watch>>> StartWatch(Resource resource, WatchOptions options) = 0;

  // Each of the next four methods returns the object as it is stored after the request. An `object` must have
  // a metadata.name, because generateName is not supported.
  virtual env::Task<StatusOr<Json>> Create(Resource resource, Json object) = 0;
  // Replaces the whole object (HTTP PUT). If `object` has a metadata.resourceVersion, it must match the
  // stored one.
  virtual env::Task<StatusOr<Json>> Replace(Resource resource, Json object, Subresource subresource) = 0;
  // Creates or updates the object with server-side apply. The field manager then owns the fields in `object`.
  // Fields that it owned before and that `object` omits are removed.
  virtual env::Task<StatusOr<Json>> Apply(Resource resource, Json object, ApplyOptions options) = 0;
  // Applies a JSON merge patch (RFC 7396).
  virtual env::Task<StatusOr<Json>> MergePatch(Resource resource, ObjectName name, Json patch,
                                               Subresource subresource) = 0;
  // Requests the deletion of the object. After a successful call, finalizers may still keep the object alive.
  virtual env::Task<Status> Delete(Resource resource, ObjectName name, DeleteOptions options) = 0;

  // Returns by how many milliseconds the server's clock was ahead of the local one in the last response, with an error of
  // about a second. Returns nothing if that is unknown.
  virtual std::optional<int64_t> ServerClockOffsetMs() const { return std::nullopt; }
};

// Returns the retry delay that the server sent with an HTTP 429 or 503 error, if there was one.
std::optional<absl::Duration> RetryAfter(const Status& status);
// Returns `status` with a retry delay attached, which RetryAfter() can read.
Status WithRetryAfter(Status status, absl::Duration delay);

// Returns whether List() has failed because the page was too large. A page with one item is never too large.
bool IsPageTooLarge(const Status& status);
Status PageTooLargeError();

// Converts a response to a Status with one of the codes above. If `body` is a metav1.Status, it provides the
// reason, the message and the ErrorCause. Pass an `http_code` of 0 for the error event of a watch, whose code is in
// `body`.
Status StatusFromResponse(int http_code, const Json& body);

}  // namespace dohle::k8s
