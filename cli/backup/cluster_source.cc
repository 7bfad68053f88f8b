#include "cli/backup/backup_source.h"

#include <utility>

#include "lib/backup/client.h"
#include "lib/base/backoff.h"

namespace dohle::cli {
namespace {

class ClusterSource final : public BackupSource {
 public:
  explicit ClusterSource(Session& session) : session_(session) {}

  StatusOr<backup::Response> List(backup::Request request) override {
    DOHLE_ASSIGN_OR_RETURN(backup::Response listed,
                           CallBackup(session_, backup::Operation::kList, std::move(request)));
    DOHLE_ASSIGN_OR_RETURN(const backup::Response current, CallBackup(session_, backup::Operation::kStatus));
    listed.status = current.status;
    return listed;
  }

  StatusOr<backup::Verification> Verify(backup::Request request, const Progress& progress) override {
    request.verification_id = static_cast<int64_t>(session_.env().random.Next() >> 1);
    for (int polls = 0;; session_.Sleep(Backoff::FromMs(20, 1000).Delay(polls++))) {
      DOHLE_ASSIGN_OR_RETURN(const backup::Response response,
                             CallBackup(session_, backup::Operation::kVerify, request));
      if (response.verification->done) return *response.verification;
      progress(*response.verification);
    }
  }

 private:
  Session& session_;
};

}  // namespace

std::unique_ptr<BackupSource> NewClusterSource(Session& session) {
  return std::make_unique<ClusterSource>(session);
}

StatusOr<backup::Response> CallBackup(Session& session, backup::Operation operation,
                                      backup::Request request) {
  request.operation = operation;
  DOHLE_ASSIGN_OR_RETURN(kafka::client::ClusterClient * client, session.Connect());
  StatusOr<backup::Response> response;
  DOHLE_RETURN_IF_ERROR(session.Retry([&] {
    // Checking a large topic can outlast the timeout, and its restore would begin after the command has failed.
    for (;; session.Note(backup::kStillReading)) {
      response = session.Wait(backup::Call(*client, request));
      if (CauseOf(response.status()) != ErrorCause::kStillReading) return response.status();
    }
  }));
  return response;
}

}  // namespace dohle::cli
