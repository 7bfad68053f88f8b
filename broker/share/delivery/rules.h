// Defines a switch for each rule that makes the delivery to share groups safe, so that tests can prove that every
// rule is needed. Only tests turn a rule off.
#pragma once

namespace dohle::share {

struct DeliveryRules {
  // A record that is released below the delivery limit becomes available again. Otherwise it is lost.
  bool keep_unfinished_records = true;
  // An acquired record is not given to another member. Otherwise two members hold it at once.
  bool lock_acquired_records = true;
  // An acknowledgement is confirmed only after it was stored. Otherwise the next leader delivers the record again.
  bool store_before_confirming = true;
  // The result of share.auto.offset.reset is stored before any delivery. Otherwise the next leader skips records.
  bool persist_start_offset = true;
  // A leader checks the stored progress against its leader epochs. Otherwise it skips records that reuse lost offsets.
  bool check_progress = true;
};

}  // namespace dohle::share
