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
// docs/testing.md shows the test of a service.
//
// Virtual time passes in Step, RunFor and RunUntil, and in blocking calls. The seed decides the
// order of events, so a run can be repeated, and trace_hash() shows that it was. For this, code in
// the world must take time from its Loop and random numbers from its seed.
//
// The test is not on any Loop: OnLoop() is false, and Post and At work. A blocking call runs the
// world until its answer is there. After two hours without an answer it ends the test.
//
// Destroy everything that lives in a world (members, handles, timers) before the world. Resume or
// kill a paused process before you destroy its objects.
#ifndef TENURE_TESTING_WORLD_H_
#define TENURE_TESTING_WORLD_H_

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
  // What the clocks show when the node is added. Drawn from the seed if not set, for each machine
  // by itself.
  std::optional<Instant> clocks = {};
  // How long each turn of the loop takes. What arrives meanwhile belongs to the next turn.
  // Even with zero, a process that never pauses lets a millisecond pass after 4,096 pieces of work.
  absl::Duration turn_cost = absl::ZeroDuration();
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
  // tenure::Open in this process, for "memory:" and "tenure://n1:1,n2:1".
  absl::StatusOr<Coordinator> Open(TextArg uri, CoordinatorOptions options = {});

  // Runs `main` on a thread of this process, so that blocking code of several processes runs in one
  // test. Only one thread of a world runs at a time, so a seed replays them, too. A thread gives
  // way, and time passes, only in blocking calls of Tenure and in SleepFor. It must not wait for
  // other threads in any other way. After Kill the thread stops where it waits, and its objects are
  // never destroyed.
  void Run(absl::AnyInvocable<void() &&> main);
  // Returns when this process's clocks have advanced by `duration`. Use it where the service
  // sleeps.
  void SleepFor(DurationArg duration);

  // After Kill this stays valid, but the loop does nothing.
  Loop& loop();
  // A transport on this loop. One at a time. Its Stop first runs the work that was posted to the
  // loop before, so that a member can post its last work and then stop.
  std::unique_ptr<Transport> NewTransport();
  // A storage on this node's disk. One at a time.
  std::unique_ptr<Storage> NewStorage();

  // Stops the process until Resume. Time passes, and timers and messages wait.
  void Pause();
  void Resume();
  // Stops the machine until Resume. CLOCK_MONOTONIC_RAW stands still, too.
  void Suspend();
  bool paused() const;

  // Ends the process at once. Posted work is destroyed, connections break, and writes that are not
  // durable are lost. Destroy the process's objects next; they do nothing meanwhile.
  void Kill();
  // Starts a new process after Kill.
  void Restart();
  bool alive() const;

  // ---- The machine ----
  VirtualDisk& disk();
  // How much faster than real time a clock runs: 0.01 is 1 % fast, -1 stands still.
  void SetClockDrift(Clock clock, double drift);
  // Moves a clock forward or back. Real clocks never do the latter.
  void JumpClock(Clock clock, DurationArg by);
  void SetTurnCost(DurationArg cost);

 private:
  friend class World;
  friend class VirtualNetwork;
  explicit VirtualNode(std::unique_ptr<NodeImpl> impl);
  NodeImpl& impl();
  std::unique_ptr<NodeImpl> impl_;
};

class World {
 public:
  explicit World(std::uint64_t seed);
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // The name is the address of the node's clients. The node lives as long as the world.
  VirtualNode& AddNode(TextArg name, const NodeOptions& options = {});
  VirtualNetwork& network();

  // Real time since the world began.
  absl::Duration now() const;
  // Runs `event` after `delay`, on no loop. For faults in a test.
  void After(DurationArg delay, absl::AnyInvocable<void()> event);

  // Runs the next event: a turn of a loop, an arrival, or the completion of a write. False if there
  // is none.
  bool Step();
  // Runs all events within `duration`. Time passes even if nothing happens.
  void RunFor(DurationArg duration);
  // Runs events until `done` returns true, which is checked before the first event and after each
  // one. False if it does not within `limit`.
  bool RunUntil(absl::FunctionRef<bool()> done, DurationArg limit);

  // A random number for the test, from the seed. It does not change the world's random numbers.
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
