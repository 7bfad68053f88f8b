#include "broker/authorizer/authorizer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/metadata/image_writer.h"
#include "broker/metadata/record.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::authorizer {
namespace {

using kafka::Acl;
using kafka::AclOperation;
using kafka::AclPatternType;
using kafka::AclPermission;
using kafka::AclResource;

Acl TopicAcl(AclPermission permission, AclOperation operation, std::string name,
             AclPatternType pattern = AclPatternType::kLiteral, std::string principal = "User:alice",
             std::string host = "*") {
  return {kafka::AclResourceType::kTopic,
          std::move(name),
          pattern,
          std::move(principal),
          std::move(host),
          operation,
          permission};
}

// Runs the submitted functions only on request, like a pool whose threads are blocked.
class StalledPool : public env::BlockingPool {
 public:
  void Submit(absl::AnyInvocable<void()> work) override { waiting_.push_back(std::move(work)); }
  void Run() {
    for (auto& work : std::exchange(waiting_, {})) work();
  }

 private:
  std::vector<absl::AnyInvocable<void()>> waiting_;
};

class AuthorizerTest : public testing::Test {
 protected:
  ~AuthorizerTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  static AuthorizerOptions Options() {
    AuthorizerOptions options;
    options.super_users = {"User:root"};
    options.audit_sink = [](log::Level, std::string_view) {};
    return options;
  }
  Uuid Add(Acl acl) {
    const Uuid id = env_.random.NextUuid();
    acls_.Add(id, std::move(acl));
    authorizer_.SetAcls(acls_);
    authorizer_.MarkLoaded();
    return id;
  }
  static Verdict Read(ClientAuthorizer& client, std::string_view topic) {
    return client.Authorize(AclOperation::kRead, AclResource::Topic(topic), kafka::ApiKey::kFetch,
                            Audit::kNever);
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("broker");
  env::Env& env_ = node_.env();
  metadata::AclsImage acls_;
  Authorizer authorizer_{Options(), env_};
  ClientAuthorizer alice_{authorizer_, {"User", "alice"}, "::1"};
};

TEST_F(AuthorizerTest, OnlySuperUsersPassBeforeTheAclsAreLoaded) {
  ClientAuthorizer root(authorizer_, {"User", "root"}, "10.0.0.1");
  acls_.Add(Uuid(), TopicAcl(AclPermission::kAllow, AclOperation::kAll, "*"));
  authorizer_.SetAcls(acls_);
  EXPECT_EQ(Read(root, "t"), Verdict::kAllowed);
  EXPECT_EQ(Read(alice_, "t"), Verdict::kNotLoaded);
  Add(TopicAcl(AclPermission::kDeny, AclOperation::kAll, "*", AclPatternType::kLiteral, "User:root"));
  EXPECT_EQ(Read(root, "t"), Verdict::kAllowed);
  EXPECT_EQ(Read(alice_, "t"), Verdict::kAllowed);
}

TEST_F(AuthorizerTest, CachedDecisionsFollowTheAcls) {
  Add(TopicAcl(AclPermission::kAllow, AclOperation::kRead, "orders"));
  EXPECT_EQ(Read(alice_, "orders"), Verdict::kAllowed);
  const Uuid denial =
      Add(TopicAcl(AclPermission::kDeny, AclOperation::kRead, "o", AclPatternType::kPrefixed));
  EXPECT_EQ(Read(alice_, "orders"), Verdict::kDenied);
  acls_.Remove(denial);
  authorizer_.SetAcls(acls_);
  EXPECT_EQ(Read(alice_, "orders"), Verdict::kAllowed);
  EXPECT_EQ(alice_.Allowed(AclResource::Group("orders")), 0);
}

TEST_F(AuthorizerTest, TheCacheIsBounded) {
  Add(TopicAcl(AclPermission::kAllow, AclOperation::kRead, "1", AclPatternType::kPrefixed));
  for (int i = 0; i < 2000; ++i) {
    const std::string name = std::to_string(i);
    ASSERT_EQ(Read(alice_, name), name[0] == '1' ? Verdict::kAllowed : Verdict::kDenied);
    ASSERT_LE(alice_.cached_bytes(), kMaxDecisionCacheBytes);
  }
}

TEST_F(AuthorizerTest, HostsMatchInJavasNotation) {
  const auto literal = AclPatternType::kLiteral;
  Add(TopicAcl(AclPermission::kAllow, AclOperation::kRead, "short", literal, "User:*", "::1"));
  Add(TopicAcl(AclPermission::kAllow, AclOperation::kRead, "long", literal, "User:*", "0:0:0:0:0:0:0:1"));
  EXPECT_EQ(Read(alice_, "short"), Verdict::kDenied);
  EXPECT_EQ(Read(alice_, "long"), Verdict::kAllowed);
}

TEST_F(AuthorizerTest, TheDefaultAppliesOnlyToResourcesWithoutAnyAcl) {
  Add(TopicAcl(AclPermission::kAllow, AclOperation::kRead, "bob.", AclPatternType::kPrefixed, "User:bob"));
  const Identity alice{"User:alice", "10.0.0.1"};
  EXPECT_EQ(AllowedOperations(acls_, true, alice, AclResource::Topic("bob")), kAllOperations);
  EXPECT_EQ(AllowedOperations(acls_, true, alice, AclResource::Topic("bob.1")), 0);
  EXPECT_EQ(AllowedOperations(acls_, false, alice, AclResource::Topic("bob")), 0);
}

TEST_F(AuthorizerTest, WritingToSomeTopicNeedsAPermissionThatNoDenialCovers) {
  const auto api = kafka::ApiKey::kInitProducerId;
  Add(TopicAcl(AclPermission::kAllow, AclOperation::kWrite, "ab"));
  EXPECT_TRUE(alice_.MayWriteSomeTopic(api));
  Add(TopicAcl(AclPermission::kDeny, AclOperation::kAll, "a", AclPatternType::kPrefixed, "User:*"));
  EXPECT_FALSE(alice_.MayWriteSomeTopic(api));
  Add(TopicAcl(AclPermission::kAllow, AclOperation::kWrite, "b", AclPatternType::kPrefixed));
  Add(TopicAcl(AclPermission::kDeny, AclOperation::kWrite, "b"));
  EXPECT_TRUE(alice_.MayWriteSomeTopic(api));
  Add(TopicAcl(AclPermission::kDeny, AclOperation::kWrite, "*"));
  EXPECT_FALSE(alice_.MayWriteSomeTopic(api));
}

// The index must agree with a scan of all ACLs, and a copy must not notice later changes.
TEST_F(AuthorizerTest, TheIndexFindsTheSameAclsAsAScan) {
  const std::vector<std::string> names = {"*", "a", "ab", "abc", "b", "*a"};
  const std::vector<std::string> principals = {"User:alice", "User:bob", "User:*"};
  const auto pick = [&](const std::vector<std::string>& from) {
    return from[env_.random.Below(from.size())];
  };
  std::vector<Uuid> ids;
  for (int step = 0; step < 500; ++step) {
    const metadata::AclsImage before = acls_;
    if (ids.size() > env_.random.Below(12)) {
      std::swap(ids[env_.random.Below(ids.size())], ids.back());
      acls_.Remove(ids.back());
      ids.pop_back();
    } else {
      const auto pattern = env_.random.Below(2) == 0 ? AclPatternType::kLiteral : AclPatternType::kPrefixed;
      ids.push_back(
          Add(TopicAcl(AclPermission::kAllow, AclOperation::kRead, pick(names), pattern, pick(principals))));
    }
    const std::string name = pick(names);
    kafka::AclFilter filter;
    filter.pattern_type = AclPatternType::kMatch;
    filter.resource_name = name;
    std::set<const Acl*> expected;
    bool has_acls = false;
    for (const auto& [id, acl] : before.by_id()) {
      has_acls |= filter.Matches(*acl);
      if (filter.Matches(*acl) && acl->principal != "User:bob") expected.insert(acl.get());
    }
    std::set<const Acl*> found;
    const auto collect = [&](const Acl& acl) { found.insert(&acl); };
    ASSERT_EQ(before.VisitMatching("User:alice", AclResource::Topic(name), collect), has_acls) << step;
    ASSERT_EQ(found, expected) << step;
  }
}

// A newer version of Apache Kafka may write values that this one does not know.
TEST_F(AuthorizerTest, SnapshotsKeepRecordsWithUnknownValuesExactly) {
  const std::string framed = kafka::EncodeMetadataRecord(
      kafka::AccessControlEntryRecord{env_.random.NextUuid(), 2, "t", 3, "User:alice", "*", 100, 3}, 0);
  metadata::MetadataDelta delta(std::make_shared<const metadata::MetadataImage>());
  ASSERT_TRUE(delta.Replay(std::string_view(framed)).ok());
  EXPECT_FALSE(delta.changes().empty());
  std::vector<std::string> written;
  metadata::WriteImage(delta.image(), [&](std::string record) { written.push_back(std::move(record)); });
  EXPECT_THAT(written, testing::ElementsAre(framed));
  EXPECT_EQ(AllowedOperations(delta.image().acls, true, {"User:alice", ""}, AclResource::Topic("t")), 0);
}

TEST_F(AuthorizerTest, TheAuditLogDropsLinesInsteadOfWaitingForItsSink) {
  StalledPool pool;
  std::vector<std::string> lines;
  AuditLog audit(pool, env_.clock, [&](log::Level, std::string_view line) { lines.emplace_back(line); }, {});
  constexpr size_t kLineBytes = 1024;
  constexpr size_t kAllowedLines = kMaxQueuedAuditBytes / 2 / kLineBytes;
  for (size_t i = 0; i < kAllowedLines + 2; ++i)
    audit.Write(AuditLevel::kDebug, {"User:alice", "10.0.0.1"}, [] { return std::string(kLineBytes, 'a'); });
  for (int i = 0; i < kMaxDenialLinesPerMinute + 3; ++i)
    audit.Write(AuditLevel::kInfo, {"User:" + std::to_string(i), "10.0.0.1"},
                [] { return std::string("denied"); });
  EXPECT_TRUE(lines.empty());
  pool.Run();
  ASSERT_EQ(lines.size(), 1 + kAllowedLines + kMaxDenialLinesPerMinute);
  EXPECT_THAT(lines.front(), testing::StartsWith("5 audit lines were dropped"));
}

TEST_F(AuthorizerTest, NoClientHidesTheDenialsOfTheOthers) {
  StalledPool pool;
  AuditLog audit(pool, env_.clock, [](log::Level, std::string_view) {}, {});
  const auto count_written = [&audit](const Identity& client) {
    int written = 0;
    for (int i = 0; i < kMaxDenialLinesPerMinute; ++i)
      audit.Write(AuditLevel::kInfo, client, [&written] { return std::to_string(++written); });
    return written;
  };
  EXPECT_EQ(count_written({"User:mallory", "10.0.0.1"}), kMaxDenialLinesPerClientAndMinute);
  EXPECT_EQ(count_written({"User:mallory", "10.0.0.2"}), 0);
  EXPECT_EQ(count_written({"User:ANONYMOUS", "10.0.0.1"}), kMaxDenialLinesPerClientAndMinute);
  EXPECT_EQ(count_written({"User:ANONYMOUS", "10.0.0.2"}), kMaxDenialLinesPerClientAndMinute);
  world_.RunFor(absl::Seconds(61));
  EXPECT_EQ(count_written({"User:mallory", "10.0.0.1"}), kMaxDenialLinesPerClientAndMinute);
  pool.Run();
}

TEST_F(AuthorizerTest, ADenialAlsoAppliesToTheMappedFormOfAnAddress) {
  Add(TopicAcl(AclPermission::kAllow, AclOperation::kAll, "t"));
  for (const char* host : {"10.0.0.0/8", "192.0.2.1"})
    Add(TopicAcl(AclPermission::kDeny, AclOperation::kRead, "t", AclPatternType::kLiteral, "User:alice",
                 host));
  for (const char* host : {"10.1.2.3", "::ffff:10.1.2.3", "::ffff:192.0.2.1"}) {
    ClientAuthorizer client(authorizer_, {"User", "alice"}, host);
    EXPECT_EQ(Read(client, "t"), Verdict::kDenied) << host;
  }
  EXPECT_EQ(Read(alice_, "t"), Verdict::kAllowed);
}

}  // namespace
}  // namespace dohle::authorizer
