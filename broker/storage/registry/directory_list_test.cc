#include "broker/storage/registry/directory_list.h"

#include <gtest/gtest.h>

namespace dohle::storage {
namespace {

TEST(DirectoryListTest, DistinguishesOmittedDirectoriesFromReplacedAndMovedOnes) {
  const ListedDirectory first{DirectoryId(1000, 1), "/a"};
  const ListedDirectory second{DirectoryId(1000, 2), "/with space"};
  const DirectoryId fresh(1000, 3);
  const std::vector<DirectoryList> stored(2,
                                          ParseDirectoryList(EncodeDirectoryList({first, second}) + "x y"));
  const auto absent = [&](const DirectoryList& opened) { return FindAbsentDirectories(stored, opened); };
  EXPECT_EQ(absent({first, second}), DirectoryList());
  EXPECT_EQ(absent({first}), DirectoryList{second});
  EXPECT_EQ(absent({first, {fresh, "/typo"}}), DirectoryList{second});
  EXPECT_EQ(absent({first, {fresh, "/with space/"}}), DirectoryList());
  EXPECT_EQ(absent({first, {second.id, "/moved"}}), DirectoryList());
  EXPECT_EQ(absent({{first.id, second.path}}), DirectoryList{second});
}

}  // namespace
}  // namespace dohle::storage
