#include "broker/server/handlers/stored_records.h"

#include "broker/server/api/large_requests.h"
#include "broker/server/api/services.h"

namespace dohle::server {

env::Task<void> DescribeStoredRecords(RequestContext& context,
                                      absl::FunctionRef<void(const metadata::MetadataImage&)> describe) {
  // This estimates the memory of one record's description, whose text is borrowed from the image.
  constexpr size_t kDescriptionBytes = 256;
  const metadata::ImagePtr image = context.services.metadata.Current();
  context.Keep(image);
  if (!context.ChargeMemory(image->others.size() * kDescriptionBytes)) co_return;
  const auto step = [&] { describe(*image); };
  co_await RunOnWorker(context, step);
}

}  // namespace dohle::server
