#include "tests/product/promises/rule_switches.h"

#include <cstdlib>
#include <map>
#include <string>

#include "broker/startup/safety_rules.h"
#include "lib/base/check.h"
#include "operator/resources/options.h"

namespace dohle::product::promises {

void DisableRule(Script& script) {
  const char* name = std::getenv(kWithoutRuleVariable);
  if (name == nullptr) return;
  SafetyRules& brokers = script.world().safety_rules();
  resources::OperatorRules& control = script.world().operator_options().rules;
  const std::map<std::string, bool*> switches{
      {"complete_only_replayable", &brokers.archive.complete_only_replayable},
      {"drop_only_committed", &brokers.archive.drop_only_committed},
      {"record_unusable_objects", &brokers.archive.record_unusable_objects},
      {"refill_from_archive", &brokers.archive.refill_from_archive},
      {"refill_from_backup", &brokers.archive.refill_from_backup},
      {"replace_unusable_chunks", &brokers.archive.replace_unusable_chunks},
      {"restore_ends_transactions", &brokers.archive.restore_ends_transactions},
      {"verify_before_drop", &brokers.archive.verify_before_drop},
      {"verify_before_move", &brokers.archive.verify_before_move},
      {"start_children_at_zero", &brokers.consumer_groups.start_children_at_zero},
      {"withhold_children", &brokers.consumer_groups.withhold_children},
      {"elect_in_sync", &brokers.controller.elect_in_sync},
      {"record_election_losses", &brokers.controller.record_election_losses},
      {"barrier_covers_moved_keys", &brokers.replication.barrier_covers_moved_keys},
      {"close_children", &brokers.replication.close_children},
      {"give_up_corrupt_batches", &brokers.replication.give_up_corrupt_batches},
      {"give_up_lost_segments", &brokers.replication.give_up_lost_segments},
      {"hide_prepared_growths", &brokers.replication.hide_prepared_growths},
      {"high_watermark_waits", &brokers.replication.high_watermark_waits},
      {"ignore_new_replicas", &brokers.replication.ignore_new_replicas},
      {"list_aborted_transactions", &brokers.replication.list_aborted_transactions},
      {"rebuild_stale_followers", &brokers.replication.rebuild_stale_followers},
      {"refresh_clients", &brokers.replication.refresh_clients},
      {"refuse_late_records", &brokers.replication.refuse_late_records},
      {"report_found_losses", &brokers.replication.report_found_losses},
      {"sync_before_joining", &brokers.replication.sync_before_joining},
      {"check_progress", &brokers.share_delivery.check_progress},
      {"claim_finalizers", &control.claim_finalizers},
      {"name_foreign_throttles", &control.name_foreign_throttles},
      {"never_start_empty", &control.never_start_empty},
      {"review_growth", &control.review_growth},
      {"show_losses", &control.show_losses}};
  DOHLE_CHECK(switches.contains(name));
  *switches.at(name) = false;
}

}  // namespace dohle::product::promises
