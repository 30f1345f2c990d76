// Fills a state machine or a cluster with finished idempotency keys.
#ifndef TENURE_TESTS_MEMBER_SNAPSHOTS_STORED_KEYS_H_
#define TENURE_TESTS_MEMBER_SNAPSHOTS_STORED_KEYS_H_

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "machine/machine.h"
#include "machine/snapshot/snapshot.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {

// Completes `count` keys in a session of their own. Calls with different `batch` use other keys.
inline void StoreKeys(absl::FunctionRef<Reply(const Command&)> run, int count,
                      std::size_t response_bytes, std::uint64_t batch = 1) {
  Session session{.key = {0x6b, batch}};
  session.id = std::get<SessionOpened>(run(session.Open(absl::Seconds(60))).result).session;
  const auto send = [&](Operation operation) {
    ++session.last;
    return run({.session = session.id,
                .key = session.key,
                .sequence = session.last,
                .acknowledged_through = session.last - 1,
                .operation = std::move(operation)});
  };
  for (int i = 0; i < count; ++i) {
    const std::string key = absl::StrCat(batch, "-", i);
    const Revision token = std::get<AttemptStarted>(send(Begin{.key = key}).result).token;
    send(FinishAttempt{"", key, token, Outcome::kCompleted, std::string(response_bytes, 'r')});
  }
  run(session.Close());
}

inline void StoreKeysThrough(Cluster& cluster, int member, int count, std::size_t response_bytes,
                             std::uint64_t batch = 1) {
  const auto port = Caller::Port(cluster, member);
  StoreKeys([&](const Command& command) { return port->AwaitReply(port->Write(command)); }, count,
            response_bytes, batch);
}

inline machine::Machine MachineWithKeys(int count, std::size_t response_bytes) {
  machine::Machine state;
  EXPECT_OK(state.Start({.machine_version = kNewestMachineVersion}, 0));
  StoreKeys([&](const Command& command) { return state.Apply(0, {command}).replies.at(0); }, count,
            response_bytes);
  return state;
}

inline std::string WholeSnapshotOf(machine::Machine& state) {
  std::string bytes;
  EXPECT_TRUE(state.Freeze()->Next(1 << 30, &bytes));
  return bytes;
}

}  // namespace tenure::member

#endif  // TENURE_TESTS_MEMBER_SNAPSHOTS_STORED_KEYS_H_
