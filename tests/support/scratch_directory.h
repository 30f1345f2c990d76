// A temporary directory for a test. The destructor removes it.
#ifndef TENURE_TESTS_SUPPORT_SCRATCH_DIRECTORY_H_
#define TENURE_TESTS_SUPPORT_SCRATCH_DIRECTORY_H_

#include <cstdlib>
#include <filesystem>
#include <string>

#include "tenure/testing/namespace.h"

namespace tenure::for_testing {

class ScratchDirectory {
 public:
  ScratchDirectory() {
    std::string pattern = (std::filesystem::temp_directory_path() / "tenure-XXXXXX").string();
    path_ = mkdtemp(pattern.data());
  }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;
  ~ScratchDirectory() { std::filesystem::remove_all(path_); }

  const std::string& path() const { return path_; }
  std::string operator/(const std::string& name) const { return path_ + "/" + name; }

 private:
  std::string path_;
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_SUPPORT_SCRATCH_DIRECTORY_H_
