#include "broker/archive/journal/catalog_messages.h"

#include "broker/archive/journal/field_codec.h"
#include "lib/base/error_cause.h"

namespace dohle::archive {

// These overloads are static instead of being in an anonymous namespace, where the codecs' argument-dependent
// lookup would not find them.
static void Fields(FieldEncoder& encode, const Status& status) {
  encode(status.code(), CauseOf(status), std::string(Message(status)));
}
static void Fields(FieldDecoder& decode, Status& status) {
  uint8_t code = 0;
  ErrorCause cause = ErrorCause::kOther;
  std::string message;
  decode(code, cause, message);
  status = WithCause(Status(static_cast<StatusCode>(code), message), cause);
}
static void Fields(auto& codec, MaybeConst<CheckpointPage> auto& page) {
  codec(page.checkpoint_id, page.position, page.bytes, page.is_last);
}
static void Fields(auto& codec, MaybeConst<CatalogRequest> auto& request) {
  codec(request.broker, request.known, request.fresh, request.records_missing, request.changes,
        request.checkpoint_id, request.checkpoint_position, request.suspects, request.probe);
}
static void Fields(auto& codec, MaybeConst<CatalogResponse> auto& response) {
  codec(response.health.problem, response.health.message, response.health.only_maintenance, response.status,
        response.results, response.commits, response.page);
}

std::string Encode(const CatalogRequest& request) { return EncodeMessage(request); }
std::string Encode(const CatalogResponse& response) { return EncodeMessage(response); }

StatusOr<CatalogRequest> DecodeCatalogRequest(std::string_view bytes) {
  StatusOr<CatalogRequest> request = DecodeMessage<CatalogRequest>(bytes);
  if (request.ok() && request->changes.size() > kMaxChangesPerRequest)
    return InvalidArgumentError("A request has more than {} changes of the catalog.", kMaxChangesPerRequest);
  if (request.ok() && request->suspects.size() > kMaxSuspectsPerRequest)
    request->suspects.resize(kMaxSuspectsPerRequest);
  return request;
}

StatusOr<CatalogResponse> DecodeCatalogResponse(std::string_view bytes) {
  StatusOr<CatalogResponse> response = DecodeMessage<CatalogResponse>(bytes);
  if (response.ok() && static_cast<size_t>(response->health.problem) >= std::size(kArchiveProblemNames))
    response->health.problem = ArchiveProblem::kUnknown;
  return response;
}

}  // namespace dohle::archive
