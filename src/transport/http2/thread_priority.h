// The scheduling priority of a thread, as one number.
#ifndef TENURE_TRANSPORT_HTTP2_THREAD_PRIORITY_H_
#define TENURE_TRANSPORT_HTTP2_THREAD_PRIORITY_H_

#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>

namespace tenure::net {

// The first version of the kernel's sched_attr (sched_setattr(2)). Glibc has it only since 2.41.
struct SchedulingAttributes {
  std::uint32_t size_bytes;
  std::uint32_t policy;
  std::uint64_t flags;
  std::int32_t nice;
  std::uint32_t real_time_priority;
  std::uint64_t runtime_ns;
  std::uint64_t deadline_ns;
  std::uint64_t period_ns;
};
static_assert(sizeof(SchedulingAttributes) == 48);

// A thread with a higher number gets a busy core sooner. SCHED_DEADLINE ranks last: after a yield
// or at the end of its runtime, such a thread gets no core until its next period (sched(7)).
inline int PriorityOf(const SchedulingAttributes& thread) {
  constexpr int kBeyondNiceValues = 21;
  if (thread.policy == SCHED_DEADLINE) return -kBeyondNiceValues - 1;
  if (thread.policy == SCHED_IDLE) return -kBeyondNiceValues;
  if (thread.policy != SCHED_FIFO && thread.policy != SCHED_RR) return -thread.nice;
  return kBeyondNiceValues + static_cast<int>(thread.real_time_priority);
}

// On Linux, each thread has its own policy and nice value (sched(7); getpriority(2), BUGS). Costs
// one system call.
inline int PriorityOfThisThread() {
  SchedulingAttributes own = {};
  if (syscall(SYS_sched_getattr, 0, &own, sizeof own, 0) != 0) {  // a sandbox may lack it
    sched_param real_time = {};
    sched_getparam(0, &real_time);
    own.real_time_priority = static_cast<std::uint32_t>(real_time.sched_priority);
    own.policy = static_cast<std::uint32_t>(sched_getscheduler(0) & ~SCHED_RESET_ON_FORK);
    own.nice = getpriority(PRIO_PROCESS, 0);
  }
  return PriorityOf(own);
}

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_HTTP2_THREAD_PRIORITY_H_
