#include "tests/platform/programs.h"

#include <poll.h>

#include <stdexcept>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/support/process.h"
#include "tests/support/watch.h"

namespace tenure::platform {

bool Poll(const std::function<bool()>& condition) {
  const auto ask = [&] {
    if (condition()) return true;
    poll(nullptr, 0, 100);  // sleep: each question starts a program
    return false;
  };
  return process::Eventually(ask);
}

std::string FindProgram(const std::string& name) {
  return process::FindProgram(name, TENURE_SOURCE_DIR "/build/tools/bin");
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

}  // namespace tenure::platform
