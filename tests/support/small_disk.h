// A small file system in memory, for tests of full disks.
#ifndef TENURE_TESTS_SUPPORT_SMALL_DISK_H_
#define TENURE_TESTS_SUPPORT_SMALL_DISK_H_

#include <sched.h>
#include <sys/mount.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tenure/testing/namespace.h"

namespace tenure::for_testing {

// Only the calling thread sees the file system, and the threads and processes that it starts later.
class SmallDisk {
 public:
  // Moves this thread into a mount namespace of its own. False if it may not do that.
  static bool Prepare() {
    return unshare(CLONE_NEWNS) == 0 &&
           mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0;
  }

  SmallDisk(std::string path, int size_mib) : path_(std::move(path)) {
    std::filesystem::create_directories(path_);
    Mount(size_mib, 0);
  }
  SmallDisk(const SmallDisk&) = delete;
  SmallDisk& operator=(const SmallDisk&) = delete;
  ~SmallDisk() { umount2(path_.c_str(), MNT_DETACH); }

  void Resize(int size_mib) const { Mount(size_mib, MS_REMOUNT); }
  // Another user of the disk takes all free space, except `left_mib`.
  void Fill(std::uintmax_t left_mib = 0) const {
    std::ofstream filler(path_ + "/filler", std::ios::app);
    const std::string block(64 << 10, 'f');
    while (std::filesystem::space(path_).available > left_mib << 20 && filler << block
                                                                              << std::flush) {
    }
  }
  void DeleteFiller() const { std::filesystem::remove(path_ + "/filler"); }

 private:
  void Mount(int size_mib, unsigned flags) const {
    if (mount("tmpfs", path_.c_str(), "tmpfs", flags,
              absl::StrCat("size=", size_mib, "m").c_str()) != 0)
      throw std::runtime_error("cannot mount " + path_);
  }

  const std::string path_;
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_SUPPORT_SMALL_DISK_H_
