// Runs the transcripts in testdata/*.txt against a real Partition on broker 1. The test plays the producers,
// the followers and the controller. Each step consists of commands, a `----` line, the expected output and a
// blank line. Lines that start with `%` are comments. The output lists the events, followed by the
// partition's state.
//
//   metadata leader=1 leader-epoch=0 partition-epoch=0 replicas=1,2,3 isr=1,2
//   broker id=3 epoch=103 fenced=0   Changes a registration. The initial epoch of a broker is 100 + id.
//   config min-isr=2                 Sets min.insync.replicas.
//   produce records=3                Sends a Produce request with acks=all.
//   fetch from=2 offset=3            broker-epoch, leader-epoch and max-bytes are optional. With throttled=1, the
//                                    leader's quota is exhausted. With again=1, a long poll reads again.
//   wait seconds=5                   Waits, and then checks the followers. They may lag for ten seconds.
//   accept                           Makes the controller accept the pending AlterPartition request.
//   reject error=INELIGIBLE_REPLICA  Makes the controller reject it.
//
// In a proposed ISR, `2@102` means broker 2 with the broker epoch 102.
//
// With DOHLE_REWRITE_TESTDATA=1, the test writes the actual output to the files instead. Review the diff.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "broker/replica/testing/test_lead.h"

namespace dohle::replica {
namespace {

// A line of the form `verb key=value ...`.
class ScenarioCommand {
 public:
  explicit ScenarioCommand(const std::string& line) {
    std::istringstream words(line);
    words >> verb_;
    for (std::string word; words >> word;)
      values_[word.substr(0, word.find('='))] = word.substr(word.find('=') + 1);
  }

  const std::string& verb() const { return verb_; }
  const std::string& Text(const std::string& key) const { return values_.at(key); }
  int32_t Number(const std::string& key) const { return std::stoi(Text(key)); }
  int64_t NumberOr(const std::string& key, int64_t fallback) const {
    return values_.contains(key) ? Number(key) : fallback;
  }
  std::vector<NodeId> Brokers(const std::string& key) const {
    std::vector<NodeId> brokers;
    std::istringstream list(Text(key));
    for (std::string id; std::getline(list, id, ',');) brokers.emplace_back(std::stoi(id));
    return brokers;
  }

 private:
  std::string verb_;
  std::map<std::string, std::string> values_;
};

std::string ProduceResultText(const Status& result) {
  if (result.ok()) return "is committed";
  return "fails with " + std::string(kafka::Name(ErrorCodeOf(result)));
}

class IsrScenario : public LeadTest,
                    public IsrUpdates,
                    public testing::WithParamInterface<std::filesystem::path> {
 protected:
  IsrScenario() { context_.isr_updates = this; }

  // Runs the commands in `file`, and returns the transcript with the actual output.
  std::string Play(const std::string& file) {
    std::istringstream in(file);
    std::string transcript;
    for (std::string line; std::getline(in, line);) {
      transcript += line + "\n";
      if (line == "----") {
        transcript += std::exchange(events_, "") + State() + "\n\n";
        while (!line.empty() && std::getline(in, line)) {
        }
      } else if (!line.empty() && line[0] != '%') {
        Execute(ScenarioCommand(line));
        Settle();
        ReportEvents();
      }
    }
    EXPECT_EQ(events_, "") << "the last commands have no expected output";
    if (transcript.ends_with("\n\n")) transcript.pop_back();
    return transcript;
  }

 private:
  env::Task<StatusOr<IsrUpdateResult>> Propose(IsrProposal proposal) override {
    EXPECT_EQ(response_, nullptr) << "two proposals are pending";
    unreported_proposal_ = proposal;
    const auto response = response_ = std::make_shared<env::OneShot<kafka::ErrorCode>>();
    const std::optional<kafka::ErrorCode> error = co_await response->WaitForever();
    co_return error == kafka::ErrorCode::kNone ? FakeIsrUpdates::Accept(proposal) : IsrUpdateResult{*error};
  }

  void Execute(const ScenarioCommand& command) {
    const std::string& verb = command.verb();
    if (verb == "metadata") {
      Leadership leadership{NodeId(command.Number("leader")), LeaderEpoch(command.Number("leader-epoch")),
                            PartitionEpoch(command.Number("partition-epoch")), command.Brokers("isr"),
                            command.Brokers("replicas")};
      EXPECT_TRUE(Run(partition_->SetLeadership(std::move(leadership))).ok());
    } else if (verb == "broker") {
      brokers_[NodeId(command.Number("id"))] = {command.Number("fenced") == 0, false,
                                                BrokerEpoch(command.Number("epoch"))};
    } else if (verb == "config") {
      config_.min_insync_replicas = command.Number("min-isr");
      env::Spawn(*context_.executor, partition_->SetConfig(std::make_shared<storage::LogConfig>(config_)));
    } else if (verb == "produce") {
      produces_[++produce_count_] = Begin(Produce(partition_, command.Number("records"), absl::Hours(1)));
    } else if (verb == "fetch") {
      ExecuteFetch(command);
    } else if (verb == "wait") {
      world_.RunFor(absl::Seconds(command.Number("seconds")));
      env::Spawn(*context_.executor, partition_->CheckFollowers());
    } else if (verb == "accept" || verb == "reject") {
      ASSERT_NE(response_, nullptr) << "no proposal is pending";
      std::exchange(response_, nullptr)
          ->Set(verb == "accept" ? kafka::ErrorCode::kNone : ErrorNamed(command.Text("error")));
    } else {
      ADD_FAILURE() << "unknown command " << verb;
    }
  }

  static kafka::ErrorCode ErrorNamed(std::string_view name) {
    for (int16_t code = 0; code < 200; ++code) {
      if (kafka::Name(static_cast<kafka::ErrorCode>(code)) == name)
        return static_cast<kafka::ErrorCode>(code);
    }
    ADD_FAILURE() << "unknown error " << name;
    return kafka::ErrorCode::kNone;
  }

  void ExecuteFetch(const ScenarioCommand& command) {
    const NodeId follower(command.Number("from"));
    const LeaderEpoch current = Run(partition_->Summarize()).leader_epoch;
    FetchOptions options{.offset = Offset(command.Number("offset")),
                         .max_bytes = static_cast<uint64_t>(command.NumberOr("max-bytes", 1 << 20)),
                         .min_one_batch = true};
    options.current_leader_epoch =
        LeaderEpoch(static_cast<int32_t>(command.NumberOr("leader-epoch", current.value())));
    const BrokerEpoch broker_epoch(command.NumberOr("broker-epoch", brokers_[follower].epoch.value()));
    options.follower = FetchingFollower{{follower, broker_epoch}};
    options.follower->update_follower_state = command.NumberOr("again", 0) == 0;
    options.follower->throttled = command.NumberOr("throttled", 0) != 0;
    const FetchedPartition fetched = Run(partition_->Fetch(std::move(options), nullptr));
    std::string_view response = fetched.records.length > 0 ? "records" : "no records";
    if (!fetched.status.ok()) response = kafka::Name(ErrorCodeOf(fetched.status));
    events_ += fmt::format("broker {} receives {}\n", follower.value(), response);
  }

  void ReportEvents() {
    if (const auto proposal = std::exchange(unreported_proposal_, std::nullopt)) {
      std::vector<std::string> members;
      for (const IsrMember& member : proposal->in_sync_replicas) {
        members.push_back(std::to_string(member.id.value()));
        if (member.epoch != BrokerEpoch(-1)) members.back() += fmt::format("@{}", member.epoch.value());
      }
      events_ += fmt::format("the leader proposes isr={} based on partition-epoch={}\n",
                             fmt::join(members, ","), proposal->partition_epoch.value());
    }
    std::erase_if(produces_, [this](const auto& entry) {
      const auto& [number, result] = entry;
      if (result->has_value())
        events_ += fmt::format("produce #{} {}\n", number, ProduceResultText(**result));
      return result->has_value();
    });
  }

  std::string State() {
    std::string state;
    auto describe = [&](const ReplicaAccess& replica) {
      std::vector<int32_t> in_sync;
      for (const NodeId id : replica.leadership.in_sync_replicas) in_sync.push_back(id.value());
      state = fmt::format("state: leader={} isr={} log-end={} high-watermark={}",
                          replica.leadership.leader.value(), fmt::join(in_sync, ","),
                          replica.log.log_end_offset().value(), replica.high_watermark.value());
      return OkStatus();
    };
    EXPECT_TRUE(Run(partition_->Inspect(describe)).ok());
    for (const auto& [number, result] : produces_) state += fmt::format(" waiting=#{}", number);
    return state;
  }

  const std::shared_ptr<Partition> partition_ = Open(1);
  std::string events_;
  std::optional<IsrProposal> unreported_proposal_;
  std::shared_ptr<env::OneShot<kafka::ErrorCode>> response_;  // It is set while a proposal is pending.
  int produce_count_ = 0;
  std::map<int, Result<Status>> produces_;  // The Produce requests that are waiting, by their number.
};

TEST_P(IsrScenario, MatchesTranscript) {
  std::ostringstream expected;
  expected << std::ifstream(GetParam()).rdbuf();
  const std::string played = Play(expected.str());
  if (std::getenv("DOHLE_REWRITE_TESTDATA") != nullptr) {
    std::ofstream(GetParam()) << played;
    return;
  }
  EXPECT_EQ(played, expected.str());
}

std::vector<std::filesystem::path> ScenarioFiles() {
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::directory_iterator("broker/replica/testdata"))
    files.push_back(entry.path());
  std::ranges::sort(files);
  return files;
}

INSTANTIATE_TEST_SUITE_P(Files, IsrScenario, testing::ValuesIn(ScenarioFiles()),
                         [](const auto& file) { return file.param.stem().string(); });

}  // namespace
}  // namespace dohle::replica
