// A child process of a test, with its captured output and exit status.
#ifndef TENURE_TESTS_SUPPORT_PROCESS_H_
#define TENURE_TESTS_SUPPORT_PROCESS_H_

#include <sys/types.h>

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "base/descriptor.h"
#include "tests/support/patience.h"

namespace tenure::process {

// The path of a program in `first`, in PATH, or in an sbin directory. Empty if it is missing.
std::string FindProgram(const std::string& name, const std::string& first = "");

struct Result {
  int status = -1;  // as in a shell: 128 + n if signal n ended the process
  std::string out;
  std::string err;
};

struct ProcessOptions {
  std::vector<std::string> environment;  // NAME=value, added to this process's environment
  std::string input;                     // written to standard input, which is then closed
  bool input_stays_open = false;         // keep standard input open until CloseInput()
};

// The child is killed when this object is destroyed or the test process dies. Not thread-safe: use
// it only on the thread that created it.
//
// A `tenure serve` in the child uses the transport that tests/support/transports.h chooses.
class Process {
 public:
  Process() = default;  // an empty handle, without a child process
  explicit Process(const std::vector<std::string>& command, const ProcessOptions& options = {});
  Process(Process&& other) noexcept;
  Process& operator=(Process&& other) noexcept;
  // Sends SIGKILL, which also ends a stopped process.
  ~Process();

  pid_t pid() const { return pid_; }
  bool running();
  void Signal(int signal) const;
  // Sends SIGSTOP, and waits until the process has stopped.
  void Pause() const;
  void Resume() const;
  // Sends SIGKILL, and waits until the process is gone.
  void Kill();

  void CloseInput() { input_.Close(); }
  // The output so far.
  std::string out() const;
  std::string err() const;
  bool AwaitOut(const std::string& text);
  bool AwaitErr(const std::string& text);

  // Waits until the process exits. After kPatience, fails the test and kills the process.
  Result Wait() { return WaitAtMost(kPatience); }
  // As Wait(), for a process that is known to run long, or whose time is under test.
  Result WaitAtMost(absl::Duration limit);

 private:
  void Reap(int status);

  pid_t pid_ = 0;
  int status_ = -1;  // the exit status; -1 until the process is reaped
  Descriptor handle_;
  Descriptor input_;
  Descriptor out_;
  Descriptor err_;
};

}  // namespace tenure::process

#endif  // TENURE_TESTS_SUPPORT_PROCESS_H_
