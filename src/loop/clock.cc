// The only place in the library that reads a clock.
#include <time.h>

#include <cstdint>

#include "tenure/loop.h"

namespace tenure {
namespace {

std::int64_t Read(clockid_t clock) {
  timespec now = {};
  clock_gettime(clock, &now);
  return std::int64_t{now.tv_sec} * 1'000'000'000 + now.tv_nsec;
}

}  // namespace

// Both clocks count while a process is stopped, and CLOCK_BOOTTIME also while the machine is
// suspended. But both may miss the time for which a hypervisor pauses a virtual machine. On KVM
// they count the pause with the clock source tsc, but not with kvm-clock, which QEMU sets back
// afterwards (QEMU commit 00f4d64ee76e). Nothing else shows such a pause to a program:
// - Steal time counts only the time that a runnable virtual CPU had to wait
//   (https://docs.kernel.org/virt/kvm/x86/msr.html).
// - The VM generation ID changes only when a snapshot is started
//   (https://www.qemu.org/docs/master/specs/vmgenid.html).
// - The disruption marker of VMClock, from Linux 6.13 on, shows only migrations
//   (include/uapi/linux/vmclock-abi.h).
Instant ReadMonotonicClocks() {
  return Instant::FromReadings(Read(CLOCK_BOOTTIME), Read(CLOCK_MONOTONIC_RAW));
}

}  // namespace tenure
