// Built with command.patch, which adds a command. Checks that the command is encoded and applied.
#include <cstdio>

#include "machine/codec.h"

namespace tenure::machine {
namespace {

int Check() {
  Machine machine;
  if (!machine.Start({}, 0).ok()) return 1;
  Command open;
  open.key = {1, 2};
  open.operation = OpenSession{1'000'000'000};
  const Applied opened = machine.Apply(0, {open});
  Command acquire = open;
  acquire.session = std::get<SessionOpened>(opened.replies[0].result).session;
  acquire.sequence = 1;
  acquire.operation = AcquireLock{"name"};
  const Applied granted = machine.Apply(0, {acquire});
  Command annotate = acquire;
  annotate.sequence = 2;
  annotate.operation =
      Annotate{"name", std::get<LockGranted>(granted.replies[0].result).token, "new"};
  const absl::StatusOr<Command> came = DecodeCommand(EncodeCommand(annotate));
  if (!came.ok()) return 2;
  machine.Apply(0, {*came});
  const Reply seen = machine.Query(GetLock{"name"});
  return std::get<LockDescription>(seen.result).holder.value == "new" ? 0 : 3;
}

}  // namespace
}  // namespace tenure::machine

int main() {
  const int failed = tenure::machine::Check();
  if (failed != 0) std::printf("the command had no effect (%d)\n", failed);
  return failed;
}
