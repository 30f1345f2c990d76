// Built with attribute.patch, which adds an attribute to locks. Checks that the attribute survives
// the encoding of a command, and the snapshot records of holds and waits.
#include <cstdio>

#include "codec/decoder.h"
#include "codec/encoder.h"
#include "machine/codec.h"
#include "machine/fields.h"

namespace tenure::machine {
namespace {

int Check() {
  Command command;
  command.operation =
      AcquireLock{"name", 0, "", LockMode::kExclusive, 0, 0, 0, "", false, false, "a shelf"};
  const absl::StatusOr<Command> came = DecodeCommand(EncodeCommand(command));
  if (!came.ok()) return 1;
  Lock lock, lock_back;
  static_cast<LockRequest&>(lock.held) = LockRequest(std::get<AcquireLock>(came->operation));
  StoredLock stored{lock}, stored_back{lock_back};
  codec::Decode(codec::Encode(stored), stored_back);
  if (lock_back.held.shelf != "a shelf") return 2;
  Wait wait, wait_back;
  static_cast<LockRequest&>(wait) = lock.held;
  StoredWait waits{wait}, waits_back{wait_back};
  codec::Decode(codec::Encode(waits), waits_back);
  return wait_back.shelf == "a shelf" ? 0 : 3;
}

}  // namespace
}  // namespace tenure::machine

int main() {
  const int failed = tenure::machine::Check();
  if (failed != 0) std::printf("the attribute was lost on its way (%d)\n", failed);
  return failed;
}
