// Checks that an arbitrary push causes no crash, and that it adds only well-formed lines to the metrics page. The
// first byte selects the codec.
#include "broker/server/client_metrics/samples.h"
#include "broker/server/client_metrics/series_table.h"
#include "lib/base/check.h"
#include "lib/base/java_text.h"
#include "lib/base/text_list.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle;
  if (size == 0) return 0;
  const kafka::Codec codec = kafka::CodecFromId(data[0]).value_or(kafka::Codec::kNone);
  const std::string_view payload(reinterpret_cast<const char*>(data) + 1, size - 1);
  const server::TelemetryClient client{.client_id = "fuzzer", .user = "alice"};
  const auto samples = server::ReadSamples(codec, payload, client, {.prefixes = {""}}, {1 << 16, 20});
  if (!samples.ok()) return 0;
  server::SeriesTable table(100);
  table.Record(client, *samples, env::MonotonicTime(1));
  metrics::Exposition page;
  table.Write(page);
  DOHLE_CHECK(IsUtf8(page.text()));
  for (const std::string_view line : NonEmptyParts(page.text(), '\n')) {
    DOHLE_CHECK(line.size() < 2 * server::kMaxClientSeriesBytes);
    DOHLE_CHECK(line.starts_with("# ") || line.starts_with("org_apache_kafka_") ||
                line.starts_with("dohle_client_metrics_"));
  }
  table.Expire(env::MonotonicTime(1));
  return 0;
}
