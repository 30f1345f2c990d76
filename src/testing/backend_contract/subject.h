// A lock or an election, so that one check serves both.
#ifndef TENURE_TESTING_BACKEND_CONTRACT_SUBJECT_H_
#define TENURE_TESTING_BACKEND_CONTRACT_SUBJECT_H_

#include <cstdint>
#include <string>

#include "tenure/command.h"

namespace tenure::for_testing::backend_contract {

struct Subject {
  bool is_lock() const { return kind == ObjectKind::kLock; }
  Operation Take(std::int64_t wait_ns = 0) const {
    return is_lock() ? Operation(AcquireLock{name, wait_ns}) : Campaign{name, wait_ns};
  }
  Operation Release(Revision token) const {
    return is_lock() ? Operation(ReleaseLock{name, token}) : Resign{name, token};
  }
  Operation Read() const { return is_lock() ? Operation(GetLock{name}) : GetElection{name}; }

  ObjectKind kind = ObjectKind::kLock;
  std::string name;
};

}  // namespace tenure::for_testing::backend_contract

#endif  // TENURE_TESTING_BACKEND_CONTRACT_SUBJECT_H_
