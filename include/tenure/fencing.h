// SPDX-License-Identifier: Apache-2.0
// The receiver's side of fencing tokens: a gate that rejects stale holders.
//
// A lock cannot stop a holder that pauses past its lease and then writes (Kleppmann, "How to do
// distributed locking", 2016). A gate can. It remembers the highest token that it has seen, and
// refuses lower ones.
//
// Send the token with each read too. Otherwise the earlier holder can still write after the new one
// has read, and the new holder's write then undoes that update.
//
// In SQL, store the token beside the row. Read with a statement that raises it, and write with one
// that compares it:
//
//   ALTER TABLE accounts ADD COLUMN fence BIGINT NOT NULL DEFAULT 0;
//   UPDATE accounts SET fence = :token WHERE id = :id AND fence <= :token RETURNING balance;
//   UPDATE accounts SET balance = :balance, fence = :token WHERE id = :id AND fence <= :token;
//
// If no row changed, stop: a later holder has used the row, or it is missing (docs/use/fencing.md).
#ifndef TENURE_FENCING_H_
#define TENURE_FENCING_H_

#include "tenure/internal/toolchain.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "tenure/errors.h"
#include "tenure/types.h"

namespace tenure {

// Admits a token only if it has seen no higher one. Thread-safe and lock-free. The gate is in
// memory, so the resource that it protects must be in this process too.
//
// Call Admit before each read and each write. Hold one mutex over the call and the access, because
// a thread can pause between the two.
class FencingGate {
 public:
  FencingGate() = default;
  // Starts from the highest token that the resource has already seen.
  explicit FencingGate(Revision seen) : seen_(seen) {}
  FencingGate(const FencingGate&) = delete;
  FencingGate& operator=(const FencingGate&) = delete;

  // Returns OK unless a higher token was admitted before. So a holder can use its token any number
  // of times. Returns kFailedPrecondition for a stale token, and for token 0, which no grant has.
  // IsOwnershipLost is true for both.
  absl::Status Admit(Revision token) {
    if (token == 0) {
      return WithOwnershipLost(
          absl::FailedPreconditionError("token 0 fences nothing: pass a guard's token()"));
    }
    Revision seen = seen_.load(std::memory_order_acquire);
    while (token > seen) {
      if (seen_.compare_exchange_weak(seen, token, std::memory_order_acq_rel))
        return absl::OkStatus();
    }
    if (token == seen) return absl::OkStatus();
    return WithOwnershipLost(absl::FailedPreconditionError(
        absl::StrCat("token ", token, " is stale: token ", seen,
                     " was seen; this holder lost its lock, stop writing")));
  }

  // The highest token admitted so far, or 0. If the resource outlives this process, store this
  // number with it before you answer, also after a read.
  Revision seen() const { return seen_.load(std::memory_order_acquire); }

 private:
  std::atomic<Revision> seen_{0};
};

// One gate for each seat of a semaphore. Current holders have different seats, so their gates do
// not conflict. A new holder of a seat shuts out the earlier holder of that seat. Thread-safe. Use
// it like a FencingGate: check reads too, and hold the mutex of the resource that the seat stands
// for.
class SeatGates {
 public:
  // `total` is the semaphore's number of permits.
  explicit SeatGates(std::uint64_t total) : gates_(static_cast<std::size_t>(total)) {}

  // Pass the guard's seats() and fence(). Checks the fence at each seat's gate, as
  // FencingGate::Admit does. kInvalidArgument if `seats` is empty, or a seat is not below the
  // total. Costs one comparison for each permit.
  absl::Status Admit(const std::vector<SeatRange>& seats, Revision fence) {
    if (seats.empty()) return absl::InvalidArgumentError("no seats: pass those of a guard");
    for (const SeatRange& range : seats) {
      for (std::uint64_t seat = range.first; seat - range.first < range.count; ++seat) {
        if (seat >= gates_.size()) {
          return absl::InvalidArgumentError(absl::StrCat("seat ", seat, " is none of these ",
                                                         gates_.size(),
                                                         ": make them with the semaphore's total"));
        }
        absl::Status admitted = gates_[static_cast<std::size_t>(seat)].Admit(fence);
        if (!admitted.ok()) return admitted;
      }
    }
    return absl::OkStatus();
  }

 private:
  std::vector<FencingGate> gates_;
};

}  // namespace tenure

#endif  // TENURE_FENCING_H_
