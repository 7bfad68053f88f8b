#include "broker/server/tls/handshake_table.h"

#include <gtest/gtest.h>

namespace dohle::server {
namespace {

class HandshakeTableTest : public ::testing::Test {
 protected:
  using Phase = HandshakeTable::Phase;

  // Adds a handshake that is named by one letter.
  HandshakeTable::Id Add(const std::string& address, char name, Phase phase = Phase::kQueued) {
    now_ = now_ + absl::Milliseconds(1);
    const HandshakeTable::Id id = table_.Add(address, now_, [this, name] { evicted_ += name; });
    table_.SetPhase(address, id, phase, now_);
    return id;
  }

  HandshakeTable table_{4};
  env::MonotonicTime now_;
  std::string evicted_;
};

TEST_F(HandshakeTableTest, AFloodOnlyDisplacesItsOwnAddress) {
  Add("honest", 'h', Phase::kWaitingForClient);
  now_ = now_ + absl::Seconds(5);
  for (int i = 0; i < 10; ++i) Add("flood", 'f');
  EXPECT_EQ(evicted_, "fffffff");
  EXPECT_EQ(table_.size(), 4u);
}

TEST_F(HandshakeTableTest, KeepsTheWorkThatHasBeenDoneUnlessTheClientStalls) {
  Add("nat", 'a', Phase::kFinishing);
  Add("nat", 'b', Phase::kWaitingForClient);
  Add("nat", 'c');
  Add("nat", 'd');
  Add("nat", 'e');
  EXPECT_EQ(evicted_, "d");
  now_ = now_ + absl::Seconds(1);
  Add("nat", 'f');
  EXPECT_EQ(evicted_, "db");
}

TEST_F(HandshakeTableTest, RemovingMakesRoom) {
  for (int i = 0; i < 10; ++i) {
    const HandshakeTable::Id id = Add("a", 'a');
    table_.Remove("a", id);
    table_.Remove("a", id);
  }
  EXPECT_EQ(evicted_, "");
  EXPECT_EQ(table_.size(), 0u);
}

}  // namespace
}  // namespace dohle::server
