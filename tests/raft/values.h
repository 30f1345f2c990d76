// Member ids and payloads for the Raft tests.
#ifndef TENURE_TESTS_RAFT_VALUES_H_
#define TENURE_TESTS_RAFT_VALUES_H_

#include <memory>
#include <string>
#include <utility>

#include "tenure/raft_types.h"
#include "tests/support/instants.h"

namespace tenure::raft {

inline const MemberId kA{"a", 11};
inline const MemberId kB{"b", 22};
inline const MemberId kC{"c", 33};
inline const MemberId kD{"d", 44};

inline Payload Bytes(std::string bytes) {
  return std::make_shared<const std::string>(std::move(bytes));
}

}  // namespace tenure::raft

#endif  // TENURE_TESTS_RAFT_VALUES_H_
