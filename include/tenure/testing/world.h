// SPDX-License-Identifier: Apache-2.0
// A simulated world for deterministic tests. Its machines have clocks, loops, disks and a network,
// all on virtual time and one thread. Members and clients run the same code as in production.
//
//   World world(seed);
//   VirtualNode& n1 = world.AddNode("n1");
//   auto member = n1.StartMember({.id = "n1", .cluster = "n1=n1:1", .assert_new = true});
//   VirtualNode& a = world.AddNode("a");
//   auto coordinator = a.Open("tenure://n1:1");
//   auto leadership = coordinator->election("scheduler").Campaign();
//   a.Pause();
//   world.RunFor(absl::Minutes(1));  // takes a few milliseconds
//   a.Resume();
//   EXPECT_FALSE(leadership->Valid());
//
// docs/use/testing.md shows the test of a service.
//
// Virtual time passes in Step, RunFor and RunUntil, and in blocking calls. The seed decides the
// order of events, so a run can be repeated. Equal values of trace_hash() confirm that two runs
// were the same. For that, code in the world must take its time from its Loop, and its random
// numbers from the seed.
//
// A negative delay, latency or limit counts as zero. Virtual time ends after 250 years. With an
// infinite limit, RunFor and RunUntil return when no event is left.
//
// The test's own code does not run on a Loop: OnLoop() is false there, but Post and At work. A
// blocking call runs the world until its answer arrives. After two virtual hours without an answer,
// it aborts the test.
//
// Destroy everything that lives in a world (members, handles, timers) before the world. Resume or
// kill a paused process before you destroy its objects.
#ifndef TENURE_TESTING_WORLD_H_
#define TENURE_TESTING_WORLD_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/coordinator.h"
#include "tenure/loop.h"
#include "tenure/member.h"
#include "tenure/storage.h"
#include "tenure/testing/disk.h"
#include "tenure/testing/namespace.h"
#include "tenure/testing/network.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::for_testing {

class NodeImpl;
class WorldImpl;

// The two clocks of an Instant.
enum class Clock : std::uint8_t { kBoottime, kMonotonicRaw };

struct NodeOptions {
  // What the clocks show when the node is added. If not set, each node gets its own random values
  // from the seed.
  std::optional<Instant> clocks = {};
  // The virtual time that each turn of the loop takes. Work that arrives meanwhile belongs to the
  // next turn. Even with zero, a process that is never idle uses a millisecond for every 4,096
  // pieces of work.
  DurationArg turn_cost = absl::ZeroDuration();
  DiskOptions disk = {};
};

// One machine, with at most one process on it.
class VirtualNode {
 public:
  ~VirtualNode();

  const std::string& name() const;

  // ---- The process. Restart gives the node a new one.

  // tenure::StartMember in this process. The member reaches others by the addresses of its list,
  // such as "n1:1". The node's disk takes the place of MemberOptions::data. The wall clock shows
  // 2030-01-01 when the world begins.
  absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options);
  // tenure::Open in this process, for "memory:" and "tenure://n1:1,n2:1". Each "memory:" has its
  // own state. To share it between processes, open it once as `first`, and give the others
  // Coordinator(first.backend()).
  absl::StatusOr<Coordinator> Open(TextArg uri, CoordinatorOptions options = {});

  // Runs `main` on a thread of this process, so that one test can run the blocking code of several
  // processes. Only one thread of a world runs at a time, so the seed also decides their order. A
  // thread yields, and time passes, only in Tenure's blocking calls and in SleepFor. The thread
  // must not wait for other threads in any other way. After Kill, the thread never resumes, and its
  // objects are never destroyed.
  void Run(absl::AnyInvocable<void() &&> main);
  // Returns when this process's clocks have advanced by `duration`. Use it where the service
  // sleeps.
  void SleepFor(DurationArg duration);

  // The process's loop. The reference stays valid after Kill, but the loop then runs nothing.
  Loop& loop();
  // A transport on this node's loop. Only one may exist at a time. Its Stop first runs the work
  // that is already posted to the loop, so that a member can post its last work and then stop.
  std::unique_ptr<Transport> NewTransport();
  // A storage on this node's disk. Only one may exist at a time.
  std::unique_ptr<Storage> NewStorage();

  // Pauses the process until Resume, like SIGSTOP. Its clocks keep running. Timers and messages
  // wait.
  void Pause();
  void Resume();
  // Suspends the machine until Resume. Like Pause, but CLOCK_MONOTONIC_RAW stops too.
  void Suspend();
  bool paused() const;

  // Ends the process at once, like SIGKILL. Posted work is destroyed, connections break, and writes
  // that are not durable are lost. Destroy the process's objects next. Until then they do nothing.
  void Kill();
  // Starts a new process after Kill.
  void Restart();
  bool alive() const;

  // ---- The machine ----
  VirtualDisk& disk();
  // Sets how much faster than the world's time a clock runs: 0.01 is 1 % fast, and -1 stops it.
  void SetClockDrift(Clock clock, double drift);
  // Moves a clock forward, or back if `by` is negative. Real monotonic clocks never move back.
  void JumpClock(Clock clock, DurationArg by);
  void SetTurnCost(DurationArg cost);

 private:
  friend class World;
  friend class VirtualNetwork;
  explicit VirtualNode(std::unique_ptr<NodeImpl> impl);
  NodeImpl& impl();
  std::unique_ptr<NodeImpl> impl_;
};

// Simulated machines with their network, on virtual time.
class World {
 public:
  explicit World(std::uint64_t seed);
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // Adds a machine. `name` is also the address of the clients on it. The node lives as long as the
  // world.
  VirtualNode& AddNode(TextArg name, const NodeOptions& options = {});
  VirtualNetwork& network();

  // The virtual time since the world began, without any node's drift.
  absl::Duration now() const;
  // Runs `event` after `delay`, outside of all loops. Use it to inject faults.
  void After(DurationArg delay, absl::AnyInvocable<void()> event);

  // Runs the next event: a turn of a loop, an arrival, or the completion of a write. False if there
  // is none.
  bool Step();
  // Runs all events within `duration`. Time passes even if nothing happens.
  void RunFor(DurationArg duration);
  // Runs events until `done` returns true. Checks `done` before the first event and after each
  // event. Returns false if `limit` passes first.
  bool RunUntil(absl::FunctionRef<bool()> done, DurationArg limit);

  // Random numbers for the test, from the seed. Drawing them does not change the world's own random
  // numbers.
  std::uint64_t RandomBelow(std::uint64_t bound);
  bool Chance(double probability);
  absl::Duration RandomDuration(DurationArg min, DurationArg max);

  // A hash of everything that happened. Equal for equal seeds and code.
  std::uint64_t trace_hash() const;
  // Adds a value of the test to the hash.
  void MixIntoTrace(std::uint64_t value);
  std::uint64_t events() const;

 private:
  std::unique_ptr<WorldImpl> impl_;
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_WORLD_H_
