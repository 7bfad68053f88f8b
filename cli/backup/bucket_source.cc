#include <utility>

#include "broker/archive/history/verify.h"
#include "broker/archive/restore_control/restore_plan.h"
#include "cli/backup/backup_source.h"
#include "lib/env/posix/environment_variable.h"
#include "lib/object_store/open.h"

namespace dohle::cli {
namespace {

class BucketSource final : public BackupSource {
 public:
  BucketSource(Session& session, std::string url, std::unique_ptr<object_store::ObjectStore> store,
               archive::History history)
      : session_(session), url_(std::move(url)), store_(std::move(store)), history_(std::move(history)) {}

  StatusOr<backup::Response> List(backup::Request request) override {
    DOHLE_ASSIGN_OR_RETURN(backup::Response listed,
                           session_.Wait(archive::ListPoints(session_.env(), history_, request)));
    listed.status = {.url = url_, .error = std::string(Message(history_.damage()))};
    return listed;
  }

  StatusOr<backup::Verification> Verify(backup::Request request, const Progress& progress) override {
    archive::Catalog catalog;
    const Status loaded =
        session_.Wait(archive::LoadPoint(session_.env(), history_, request, &catalog)).status();
    if (!loaded.ok() && !archive::ContinuesWithoutMetadata(request, loaded, catalog)) return loaded;
    backup::Verification result{.point = catalog.point->sequence, .time_ms = catalog.point->time_ms};
    // The executor may use the terminal here, because the main thread is waiting for this task.
    const auto record = [&](const archive::VerifyProgress& now) {
      result.objects = now.objects;
      result.total_objects = now.total_objects;
      result.bytes = static_cast<int64_t>(now.bytes);
      result.total_bytes = static_cast<int64_t>(now.total_bytes);
      progress(result);
    };
    const archive::VerifyOptions options{.full = request.read_data,
                                         .read_known_damage = request.operation == backup::Operation::kVerify,
                                         .progress = record};
    const Status status = session_.Wait(archive::VerifyPoint(history_, catalog, options)).status();
    if (!status.ok() && !absl::IsDataLoss(status)) return status;
    result.done = true;
    result.error = Message(status.ok() ? loaded : status);
    return result;
  }

 private:
  Session& session_;
  const std::string url_;
  const std::unique_ptr<object_store::ObjectStore> store_;
  const archive::History history_;
};

}  // namespace

StatusOr<std::unique_ptr<BackupSource>> OpenBucketSource(const Invocation& invocation, Session& session) {
  const object_store::Options options{.url = invocation.Value("--url"),
                                      .endpoint = invocation.Value("--endpoint"),
                                      .region = invocation.Value("--region"),
                                      .credentials_dir = invocation.Value("--credentials-dir"),
                                      .ca_file = invocation.Value("--ca-file"),
                                      .encryption_keys_dir = invocation.Value("--encryption-keys-dir"),
                                      .environment = env::EnvironmentVariables()};
  DOHLE_ASSIGN_OR_RETURN(auto store, object_store::Open(session.env(), options));
  StatusOr<archive::History> history = session.Wait(archive::History::Open(*store, nullptr));
  if (history.ok())
    return std::make_unique<BucketSource>(session, options.url, std::move(store), *std::move(history));
  const bool needs_keys = absl::IsUnauthenticated(history.status()) && options.encryption_keys_dir.empty();
  return MakeStatus(history.status().code(), "Cannot read the backup at {}: {}{}", options.url,
                    Message(history.status()), needs_keys ? " Pass --encryption-keys-dir." : "");
}

}  // namespace dohle::cli
