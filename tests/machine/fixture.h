// A test fixture with one state machine. Most helpers apply one command per log entry, and the
// fixture collects the events. Advance() and Open() take seconds; other times are in nanoseconds.
#ifndef TENURE_TESTS_MACHINE_FIXTURE_H_
#define TENURE_TESTS_MACHINE_FIXTURE_H_

#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "machine/machine.h"
#include "tenure/command.h"
#include "tests/support/status.h"

namespace tenure::machine {

inline constexpr std::int64_t kSecond = 1'000'000'000;

// The client side of a session. It gives each command a sequence number. Tests set the
// acknowledgements by hand.
struct Client {
  SessionId session = 0;
  InstanceKey key;
  Sequence last = 0;
  Sequence acknowledged_through = 0;
  Revision events_seen_through = 0;

  Command Make(Operation operation, Sequence sequence) const {
    Command command;
    command.session = session;
    command.key = key;
    command.sequence = sequence;
    command.acknowledged_through = acknowledged_through;
    command.events_seen_through = events_seen_through;
    command.operation = std::move(operation);
    return command;
  }
  Command Next(Operation operation) { return Make(std::move(operation), ++last); }
  Command Unsequenced(Operation operation) const { return Make(std::move(operation), 0); }
};

class MachineTest : public ::testing::Test {
 protected:
  void Start(Genesis genesis = {}) {
    machine = Machine();
    now = 0;
    events.clear();
    ASSERT_OK(machine.Start(genesis, now));
  }
  void SetUp() override { Start(); }

  // Applies an entry at the current cluster time.
  std::vector<Reply> Apply(const std::vector<Command>& commands) {
    Applied applied = machine.Apply(now, commands);
    EXPECT_EQ(applied.replies.size(), commands.size());
    last_events = applied.events;
    for (SessionEvent& event : applied.events) events.push_back(std::move(event));
    return std::move(applied.replies);
  }
  Reply Execute(const Command& command) { return Apply({command}).at(0); }
  // Advances the time by `seconds`, and applies an empty entry.
  void Advance(double seconds) {
    now += static_cast<std::int64_t>(seconds * static_cast<double>(kSecond));
    Apply({});
  }

  Client Open(double ttl_seconds = 10, std::string label = "host:1") {
    Client client;
    client.key = {7, ++keys};
    client.session = Session(Execute(client.Unsequenced(
        OpenSession{static_cast<std::int64_t>(ttl_seconds * kSecond), std::move(label)})));
    return client;
  }
  Reply Acquire(Client& client, const std::string& name, std::int64_t wait_ns = 0,
                const std::string& value = "") {
    return Execute(client.Next(AcquireLock{name, wait_ns, value}));
  }
  Reply Release(Client& client, const std::string& name, Revision token) {
    return Execute(client.Next(ReleaseLock{name, token}));
  }
  Reply Cancel(Client& client, Sequence acquire) {
    return Execute(client.Next(CancelWait{acquire}));
  }
  Reply Renew(const Client& client, std::uint64_t attempt = 1) {
    return Execute(client.Unsequenced(RenewSession{attempt}));
  }
  Reply Close(const Client& client) { return Execute(client.Unsequenced(CloseSession{})); }

  static SessionId Session(const Reply& reply) {
    EXPECT_TRUE(Is<SessionOpened>(reply)) << reply.message;
    return Is<SessionOpened>(reply) ? std::get<SessionOpened>(reply.result).session : 0;
  }
  static Revision Token(const Reply& reply) {
    EXPECT_TRUE(Is<LockGranted>(reply)) << reply.message;
    return Is<LockGranted>(reply) ? std::get<LockGranted>(reply.result).token : 0;
  }
  template <typename T>
  static bool Is(const Reply& reply) {
    return reply.code == ReplyCode::kOk && std::holds_alternative<T>(reply.result);
  }

  // The last entry's events of type T for `client`.
  template <typename T>
  std::vector<T> EventsFor(const Client& client) const {
    std::vector<T> received;
    for (const SessionEvent& event : last_events) {
      if (event.session != client.session) continue;
      if (const T* body = std::get_if<T>(&event.body)) received.push_back(*body);
    }
    return received;
  }
  // The token of the last entry's LockGrantedEvent for `client`; 0 if there is none.
  Revision Granted(const Client& client) const {
    const std::vector<LockGrantedEvent> received = EventsFor<LockGrantedEvent>(client);
    EXPECT_LE(received.size(), 1u);
    return received.empty() ? 0 : received[0].token;
  }
  static Revision Attempt(const Reply& reply) {
    EXPECT_TRUE(Is<AttemptStarted>(reply)) << reply.message;
    return Is<AttemptStarted>(reply) ? std::get<AttemptStarted>(reply.result).token : 0;
  }
  // The last entry's AttemptStartedEvent for `client`. Its token is 0 if there is none.
  AttemptStartedEvent StartedEvent(const Client& client) const {
    const std::vector<AttemptStartedEvent> received = EventsFor<AttemptStartedEvent>(client);
    EXPECT_LE(received.size(), 1u);
    return received.empty() ? AttemptStartedEvent{} : received[0];
  }
  LockDescription GetLockState(const std::string& name) const {
    return std::get<LockDescription>(machine.Query(GetLock{name}).result);
  }

  Machine machine;
  std::int64_t now = 0;
  std::vector<SessionEvent> events;
  std::vector<SessionEvent> last_events;
  std::uint64_t keys = 0;
};

}  // namespace tenure::machine

#endif  // TENURE_TESTS_MACHINE_FIXTURE_H_
