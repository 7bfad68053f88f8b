#include "lib/kafka/private_request.h"

#include "lib/base/check.h"

namespace dohle::kafka {
namespace {

constexpr PrivateApiInfo kPrivateApis[] = {
#define DOHLE_PRIVATE_REQUEST(name, key, route, permission, advice) \
  {PrivateApi::name, PrivateRoute::route, AclOperation::permission, advice},
#include "lib/kafka/schema/private_requests.inc"
#undef DOHLE_PRIVATE_REQUEST
};

const PrivateApiInfo* FindPrivateApi(PrivateApi api) {
  for (const PrivateApiInfo& info : kPrivateApis) {
    if (info.api == api) return &info;
  }
  return nullptr;
}

}  // namespace

Text FramePrivateRequest(PrivateApi api, std::string body) {
  body.insert(body.begin(), static_cast<char>(api));
  return Text(std::move(body));
}

const PrivateApiInfo* ParsePrivateRequest(PrivateRoute route, std::string_view* field) {
  const PrivateApiInfo* info = field->empty() ? nullptr : FindPrivateApi(PrivateApi{field->front()});
  if (info == nullptr || info->route != route) return nullptr;
  field->remove_prefix(1);
  return info;
}

Status NotServedError(PrivateApi api) {
  const PrivateApiInfo* info = FindPrivateApi(api);
  DOHLE_CHECK(info != nullptr);
  return MakeStatus(StatusCode::kUnimplemented, "{}", info->advice);
}

}  // namespace dohle::kafka
