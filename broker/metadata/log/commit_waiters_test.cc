#include "broker/metadata/log/commit_waiters.h"

#include <gtest/gtest.h>

#include "lib/env/sim/sim_world.h"

namespace dohle::metadata {
namespace {

TEST(CommitWaitersTest, CompletesCallersWhenTheirOffsetIsPublished) {
  env::SimWorld world(1);
  CommitWaiters waiters(world.AddNode("node").env().clock);
  const CommitWaiters::Result first = waiters.AddWrite(Offset(2), true);
  const CommitWaiters::Result second = waiters.AddWrite(Offset(5), true);
  const CommitWaiters::Result catch_up = waiters.AddCatchUp();
  waiters.CheckCatchUps(Offset(3));
  EXPECT_FALSE(catch_up->settled());
  EXPECT_EQ(waiters.OnPublished(Offset(3)), std::vector{first});
  waiters.CheckCatchUps(Offset(5));
  EXPECT_TRUE(catch_up->settled()) << "the target does not move with the high watermark";
  waiters.FailWrites(Status(StatusCode::kUnavailable, "lost"));
  EXPECT_TRUE(second->settled());
  EXPECT_FALSE(waiters.has_writes());
}

}  // namespace
}  // namespace dohle::metadata
