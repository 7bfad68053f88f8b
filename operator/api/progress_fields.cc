#include "operator/api/progress_fields.h"

namespace dohle::api {
namespace {

void DescribeOperation(FieldVisitor& v, ProgressStatus& p) {
  v.PlainText({.name = "operation", .doc = "The kind of operation, such as `RollingRestart`."}, p.operation);
  v.PlainText({.name = "unit", .doc = "The thing that is counted, such as `restart` or `replica`."}, p.unit);
  v.Integer64({.name = "total", .doc = "The largest value that `remaining` has had."}, p.total);
  v.Integer64({.name = "remaining", .doc = "The number of units that are not finished."}, p.remaining);
  v.Integer64({.name = "totalBytes", .doc = "The largest value that `remainingBytes` has had."},
              p.total_bytes);
  v.Integer64({.name = "remainingBytes", .doc = "The number of bytes that still have to be copied."},
              p.remaining_bytes);
}

}  // namespace

void DescribeProgress(FieldVisitor& v, ClusterStatus& s) {
  v.Time({.name = "lastHeartbeatTime",
          .doc = "The time at which the operator last wrote this status. It writes an unchanged status again "
                 "after a minute, so a time that is more than two minutes old means that it has stopped."},
         s.heartbeat_ms);
  v.OptionalObject({.name = "progress", .doc = "The progress of the long operation that is running."},
                   s.progress, DescribeOperation);
  v.Group({.name = "summary", .doc = "The texts that `kubectl get` shows. Programs should not parse them."},
          [&](FieldVisitor& w) {
            w.PlainText({.name = "brokers", .doc = "The ready and the desired brokers, such as `2/3`."},
                        s.brokers_summary);
          });
}

}  // namespace dohle::api
