// The cases of tenure_instructions and tenure_bench that need no loop. Each repeats one component's
// work for a lock cycle (an acquire and a release) `cycles` times.
#ifndef TENURE_BENCH_INSTRUCTIONS_PURE_CASES_H_
#define TENURE_BENCH_INSTRUCTIONS_PURE_CASES_H_

#include "absl/status/status.h"

namespace tenure::bench {

// Ends the process on an error.
void Require(const absl::Status& status);

// Encodes and decodes an acquire, a release, and their replies.
void Codec(int cycles);
// Applies an acquire and a release to the state machine, each in a log entry of its own.
void StateMachine(int cycles);
// Beside `size` sessions, held locks and waiters: cancels a wait, passes a lock on, does the same
// with a set of two locks, renews a session, and lists ten locks.
void Crowd(int cycles, int size);
// Commits two entries among three consensus cores.
void Consensus(int cycles);

}  // namespace tenure::bench

#endif  // TENURE_BENCH_INSTRUCTIONS_PURE_CASES_H_
