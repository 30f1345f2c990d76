#include "tests/platform/programs.h"

#include <poll.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <stdexcept>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "tests/support/process.h"
#include "tests/support/watch.h"

namespace tenure::platform {

bool Poll(const std::function<bool()>& condition, absl::Duration limit) {
  const auto ask = [&] {
    if (condition()) return true;
    poll(nullptr, 0, 100);
    return false;
  };
  return process::Eventually(ask, limit);
}

std::string FindProgram(const std::string& name) {
  const char* const path = std::getenv("PATH");
  const std::string directories = absl::StrCat(
      TENURE_SOURCE_DIR "/build/tools/bin:", path == nullptr ? "" : path, ":/usr/sbin:/sbin");
  for (const absl::string_view directory : absl::StrSplit(directories, ':', absl::SkipEmpty())) {
    std::string program = absl::StrCat(directory, "/", name);
    if (access(program.c_str(), X_OK) == 0) return program;
  }
  return "";
}

std::string Output(const std::vector<std::string>& command,
                   const std::vector<std::string>& environment) {
  const process::Result result = process::Process(command, {.environment = environment}).Wait();
  if (result.status != 0) {
    throw std::runtime_error(absl::StrCat(absl::StrJoin(command, " "), " exited with ",
                                          result.status, ": ", result.out, result.err));
  }
  return result.out;
}

Scratch::Scratch() : path_(std::filesystem::temp_directory_path() / "tenure-platform-XXXXXX") {
  if (mkdtemp(path_.data()) == nullptr) throw std::runtime_error("cannot create " + path_);
}

Scratch::~Scratch() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

}  // namespace tenure::platform
