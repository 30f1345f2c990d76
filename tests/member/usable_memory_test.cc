// Tests how a process finds its limit of memory, on a tree of files like the kernel's.
#include "member/usable_memory.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>

#include "tests/support/scratch_directory.h"

namespace tenure::member {
namespace {

class UsableMemoryTest : public ::testing::Test {
 protected:
  void Put(const std::string& name, const std::string& text) const {
    const std::filesystem::path path = root_ / name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << "\n";
  }
  std::uint64_t Usable() const { return UsableMemoryBytes(root_.path()); }

  const for_testing::ScratchDirectory root_;
  const std::uint64_t without_groups_ = Usable();
};

TEST_F(UsableMemoryTest, LeastLimitAlongThePathOfVersion2Counts) {
  Put("proc/self/cgroup", "0::/a/b:c/d");
  Put("sys/fs/cgroup/a/b:c/d/memory.max", "max");
  EXPECT_EQ(Usable(), without_groups_);
  Put("sys/fs/cgroup/a/memory.max", "8192");
  Put("sys/fs/cgroup/other/memory.max", "1");
  EXPECT_EQ(Usable(), 8192u);
  Put("sys/fs/cgroup/a/b:c/memory.max", "4096");
  EXPECT_EQ(Usable(), 4096u);
  Put("sys/fs/cgroup/a/memory.high", "2048");
  EXPECT_EQ(Usable(), 2048u);
}

TEST_F(UsableMemoryTest, Version1CountsAlsoIfAContainersGroupIsTheMountPoint) {
  Put("proc/self/cgroup", "5:cpu:/x\n4:blkio,memory:/docker/1\n0::/");
  Put("sys/fs/cgroup/memory/x/memory.limit_in_bytes", "1");
  Put("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712");
  EXPECT_EQ(Usable(), without_groups_);
  Put("sys/fs/cgroup/memory/memory.limit_in_bytes", "8192");
  EXPECT_EQ(Usable(), 8192u);
}

TEST_F(UsableMemoryTest, GroupOutsideTheNamespaceIsIgnored) {
  Put("proc/self/cgroup", "0::/../a");
  Put("sys/fs/cgroup/memory.max", "4096");
  EXPECT_EQ(Usable(), without_groups_);
  EXPECT_GT(without_groups_, 4096u);
}

}  // namespace
}  // namespace tenure::member
