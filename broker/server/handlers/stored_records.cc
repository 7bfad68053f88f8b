#include "broker/server/handlers/stored_records.h"

namespace dohle::server {

env::Task<void> DescribeStoredRecords(RequestContext& context, const metadata::MetadataCache& metadata,
                                      RecordWorkers& workers,
                                      absl::FunctionRef<void(const metadata::MetadataImage&)> describe) {
  // This estimates the memory of one record's description, whose text is borrowed from the image.
  constexpr size_t kDescriptionBytes = 256;
  const metadata::ImagePtr image = metadata.Current();
  context.Keep(image);
  if (!context.ChargeMemory(image->others.size() * kDescriptionBytes)) co_return;
  const auto step = [&] { describe(*image); };
  co_await workers.light.Run(context.connection.client_host, step);
}

}  // namespace dohle::server
