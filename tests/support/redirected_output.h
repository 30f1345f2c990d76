// Sends standard output and standard error to one file, as a daemon does.
#ifndef TESTS_SUPPORT_REDIRECTED_OUTPUT_H_
#define TESTS_SUPPORT_REDIRECTED_OUTPUT_H_

#include <sys/mman.h>
#include <unistd.h>

#include <cstdio>
#include <iostream>
#include <string>
#include <utility>

#include "base/descriptor.h"
#include "gtest/gtest.h"

namespace tenure::for_testing {

class RedirectedOutput {
 public:
  explicit RedirectedOutput(Descriptor file = Descriptor(memfd_create("output", MFD_CLOEXEC)))
      : file_(std::move(file)) {
    Redirect(file_, file_);
  }
  // Shows the failures that GoogleTest has printed meanwhile.
  ~RedirectedOutput() {
    Redirect(out_, error_);
    const auto& result = *::testing::UnitTest::GetInstance()->current_test_info()->result();
    for (int i = 0; i < result.total_part_count(); ++i) std::cout << result.GetTestPartResult(i);
  }

  // What was written to the default file so far.
  std::string Text() const {
    std::string text(lseek(file_.get(), 0, SEEK_END), '\0');
    EXPECT_EQ(pread(file_.get(), text.data(), text.size(), 0), std::ssize(text));
    return text;
  }
  std::string End() {
    Redirect(out_, error_);
    return Text();
  }

 private:
  static void Redirect(const Descriptor& out, const Descriptor& error) {
    std::fflush(stdout);
    dup2(out.get(), STDOUT_FILENO);
    dup2(error.get(), STDERR_FILENO);
  }

  const Descriptor file_, out_{dup(STDOUT_FILENO)}, error_{dup(STDERR_FILENO)};
};

}  // namespace tenure::for_testing

#endif  // TESTS_SUPPORT_REDIRECTED_OUTPUT_H_
