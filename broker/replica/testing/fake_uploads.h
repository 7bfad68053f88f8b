// Defines a listener for a tiered log, which only states whether the log has the records of an unusable object.
#pragma once

#include "broker/storage/tiered/upload_listener.h"

namespace dohle::replica {

class FakeUploads : public storage::UploadListener {
 public:
  explicit FakeUploads(bool unusable) : unusable_(unusable) {}

  void SegmentClosed() override {}
  bool FollowerWaits() override { return false; }
  std::optional<bool> HoldsUnusableUpload() const override { return unusable_; }

 private:
  const bool unusable_;
};

}  // namespace dohle::replica
