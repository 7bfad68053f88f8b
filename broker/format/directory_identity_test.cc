#include "broker/format/directory_identity.h"

#include <gtest/gtest.h>

#include "broker/storage/registry/meta_properties.h"
#include "lib/env/sim/sim_world.h"

namespace dohle {
namespace {

class DirectoryIdentityTest : public testing::Test {
 protected:
  void Write(const std::string& directory, const std::string& text) {
    ASSERT_EQ(env_.file_system.CreateDirectories(directory), OkStatus());
    ASSERT_EQ(env_.file_system.WriteFileAtomically(directory + "/meta.properties", text), OkStatus());
  }
  // Repairs the directories /a and /b as the node `node`, and returns the identity of `directory`.
  storage::MetaProperties Repaired(const std::string& directory = "/a", int node = 1) {
    EXPECT_EQ(RepairMetaProperties(env_, {"/a", "/b"}, NodeId(node)), OkStatus());
    return storage::ReadMetaProperties(env_.file_system, directory).value_or(storage::MetaProperties());
  }
  void WriteOriginalWithCopy() {
    Write("/a", text_);
    CopyMetaProperties(env_.file_system, {"/a"});
  }

  env::SimWorld world_{1};
  env::Env& env_ = world_.AddNode("node").env();
  const storage::MetaProperties original_{"shop", NodeId(1), DirectoryId(7, 1)};
  const std::string text_ = storage::EncodeMetaProperties(original_, 0);
};

TEST_F(DirectoryIdentityTest, RestoresAFileThatIsMissingShortenedOrChangedInAnyBit) {
  WriteOriginalWithCopy();
  ASSERT_EQ(env_.file_system.Remove("/a/meta.properties"), OkStatus());
  EXPECT_EQ(Repaired(), original_);
  for (size_t bit = 0; bit < text_.size() * 8; ++bit) {
    std::string flipped = text_;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    for (const std::string& damaged : {flipped, text_.substr(0, bit / 8)}) {
      Write("/a", damaged);
      ASSERT_EQ(Repaired(), original_) << damaged;
    }
  }
  std::string twice = text_;
  twice[twice.find("shop")] ^= 1;
  twice[twice.find("directory.id=") + 15] ^= 2;
  Write("/a", twice);
  EXPECT_EQ(Repaired(), original_);
  Write("/a", "version=1\nnode.id=1\ncluster.id=shop\n");
  EXPECT_EQ(Repaired(), original_);
  Write("/a", std::string(text_).replace(text_.find("shop"), 1, "\x8c"));
  EXPECT_EQ(Repaired(), original_);
}

TEST_F(DirectoryIdentityTest, IgnoresADamagedCopy) {
  WriteOriginalWithCopy();
  std::string copy = *env_.file_system.ReadFileToString("/a/meta.properties.copy");
  copy[copy.size() - 2] ^= 1;
  ASSERT_EQ(env_.file_system.WriteFileAtomically("/a/meta.properties.copy", copy), OkStatus());
  EXPECT_EQ(Repaired(), original_);
}

TEST_F(DirectoryIdentityTest, NeverAdoptsTheDirectoryOfAnotherNodeOrCluster) {
  WriteOriginalWithCopy();
  Write("/a", "");
  EXPECT_EQ(Repaired("/a", 2), original_);
  Write("/b", "version=1\nnode.id=1\ncluster.id=other\n");
  EXPECT_EQ(Repaired("/b"), (storage::MetaProperties{"other", NodeId(1), {}}));
  Write("/b", "version=0\nbroker.id=2\n");
  EXPECT_EQ(Repaired("/b"), storage::MetaProperties());
}

TEST_F(DirectoryIdentityTest, KeepsADeliberateEdit) {
  WriteOriginalWithCopy();
  const storage::MetaProperties edited{"shop", NodeId(3), original_.directory_id};
  Write("/a", storage::EncodeMetaProperties(edited, 0));
  EXPECT_EQ(Repaired("/a", 3), edited);
}

TEST_F(DirectoryIdentityTest, CompletesTheFilesThatApacheKafkaAccepts) {
  Write("/a", text_);
  for (const char* text :
       {"version=1\nnode.id=1\ncluster.id=shop\n", "version=0\nbroker.id=1\ncluster.id=shop", "broker.id=1\n",
        "", "version 1\rnode.id\t:\t1\rcluster.id=s\\u0068\\\n  op\r"}) {
    Write("/b", text);
    const storage::MetaProperties completed = Repaired("/b");
    EXPECT_EQ(completed, (storage::MetaProperties{"shop", NodeId(1), completed.directory_id})) << text;
    EXPECT_FALSE(completed.directory_id.is_zero()) << text;
    EXPECT_EQ(Repaired("/b"), completed) << text;
  }
}

TEST_F(DirectoryIdentityTest, RefusesTwoDirectoriesWithOneId) {
  Write("/a", text_);
  Write("/b", text_);
  EXPECT_EQ(RepairMetaProperties(env_, {"/a", "/b"}, NodeId(1)).code(), StatusCode::kFailedPrecondition);
}

}  // namespace
}  // namespace dohle
