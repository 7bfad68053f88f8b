#include "broker/archive/journal/journal.h"

#include <utility>

#include "broker/archive/journal/active_journal.h"

namespace dohle::archive {
namespace {

env::Task<void> RunLoop(env::RunningTasks::Hold, std::shared_ptr<ActiveJournal> journal,
                        env::Task<void> (ActiveJournal::*loop)()) {
  co_await (*journal.*loop)();
}

Status NotActiveError() { return UnavailableError("The active controller is changing."); }

}  // namespace

env::Task<std::string> Journal::Serve(std::string request) {
  const env::RunningTasks::Hold hold = running_.Take();
  const std::shared_ptr<ActiveJournal> active = active_;
  StatusOr<CatalogRequest> decoded = DecodeCatalogRequest(request);
  CatalogResponse response;
  response.status = active == nullptr ? NotActiveError() : decoded.status();
  if (response.status.ok()) response = co_await active->Serve(*std::move(decoded));
  co_return Encode(response);
}

StatusOr<Catalog> Journal::SettledCatalog() const {
  return active_ ? active_->SettledCatalog() : NotActiveError();
}

env::Task<StatusOr<RestorePoint>> Journal::CommitRound(RoundCommit round) {
  const env::RunningTasks::Hold hold = running_.Take();
  const std::shared_ptr<ActiveJournal> active = active_;
  if (active == nullptr) co_return NotActiveError();
  co_return co_await active->CommitRound(std::move(round));
}

StatusOr<RestorablePeriod> Journal::Restorable() const {
  return active_ ? active_->Restorable() : NotActiveError();
}

std::string Journal::BackupProblem() const { return active_ ? active_->BackupProblem() : ""; }

void Journal::SetRoundProblem(std::string problem) {
  if (active_ != nullptr) active_->SetRoundProblem(std::move(problem));
}

std::shared_ptr<const RestorePoint> Journal::LastPoint() const {
  return active_ ? active_->LastPoint() : nullptr;
}

StatusOr<PointHold> Journal::Hold(int64_t point) { return active_ ? active_->Hold(point) : NotActiveError(); }

void Journal::Suspect(UnusableObject entry) {
  if (active_ != nullptr) active_->Suspect(std::move(entry));
}

void Journal::OnDamage(const Status& damage) {
  if (active_ != nullptr) active_->OnDamage(damage);
}

void Journal::SuspectPoint(int64_t point) {
  if (active_ != nullptr) active_->SuspectPoint(point);
}

void Journal::CheckWindow(bool full) {
  if (active_ != nullptr) active_->CheckWindow(full);
}

env::Task<void> Journal::OnLeaderChange(metadata::QuorumLeader leader) {
  if (leader.is_local && leader.epoch == active_epoch_) co_return;  // Only the endpoints have changed.
  EndTerm();
  if (!leader.is_local || stopped_) co_return;
  active_epoch_ = leader.epoch;
  const ControllerTerm term{leader.epoch, log_.cache().Current()->provenance.end_offset()};
  active_ = std::make_shared<ActiveJournal>(options_, term, store_, log_, env_);
  env::Spawn(*env_.executors.front(), RunLoop(running_.Take(), active_, &ActiveJournal::CommitLoop));
  env::Spawn(*env_.executors.front(), RunLoop(running_.Take(), active_, &ActiveJournal::MaintenanceLoop));
  env::Spawn(*env_.executors.front(), RunLoop(running_.Take(), active_, &ActiveJournal::CheckLoop));
}

env::Task<void> Journal::Publish(const metadata::MetadataUpdate&) {
  if (active_ != nullptr) active_->OnMetadataChange();
  co_return;
}

void Journal::EndTerm() {
  if (active_ != nullptr) std::exchange(active_, nullptr)->Stop();
}

void Journal::Stop() {
  stopped_ = true;
  EndTerm();
}

}  // namespace dohle::archive
