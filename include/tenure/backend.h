// The Backend interface: it runs commands. Handles (Session, Mutex, ...) use nothing else.
#ifndef TENURE_BACKEND_H_
#define TENURE_BACKEND_H_

#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/command.h"
#include "tenure/loop.h"
#include "tenure/types.h"

namespace tenure {

struct CallOptions {
  // Counts from the call, on the backend's Loop. When it is over, the call ends with kUnavailable
  // if nothing was sent (retry-safe), or with kDeadlineExceeded (uncertain). InfiniteDuration()
  // waits for ever, and a negative timeout counts as zero.
  absl::Duration timeout = absl::Seconds(5);
  // Whether the backend sends the command again until the timeout, after a lost connection or to
  // another leader. Nothing else does. Safe for commands that take effect once: sequenced commands,
  // OpenSession and reads. Not for RenewSession, whose answer must belong to one attempt.
  bool retry = true;
  // Whether it also asks an overloaded cluster again, and does not answer kResourceExhausted.
  bool insist = false;
  // Nobody wants the answer any more once this has expired: the command is not sent again. Without
  // effect if it is empty at the call.
  std::weak_ptr<const void> wanted = {};
  // Whether Backend::Settle waits for the answer.
  bool settles = false;
};

// Receives a session's events on the backend's Loop, one at a time, in the order of their
// revisions. A local backend may deliver an event on the thread whose command caused it, even
// before that Call returns.
class EventSink {
 public:
  virtual ~EventSink() = default;
  virtual void OnEvent(SessionEvent event) = 0;
  // The key with which the session was opened. It proves to the cluster that the session is this
  // client's. Without it, a cluster with permissions may refuse to tell the events.
  virtual InstanceKey key() const { return {}; }
  // No more events come, because of Backend::Shutdown. The session then ends its waits. Called
  // once, on any thread, also for a sink that is given to Listen after the shutdown.
  virtual void OnShutdown() {}
};

// Thread-safe. `done` runs exactly once, on the Loop's thread, or inside Call if the state machine
// is in this process. No method blocks.
class Backend {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<Reply>) &&>;

  virtual ~Backend() = default;

  // `done` gets a Status only if the state machine did not answer. kUnavailable and
  // kResourceExhausted are retry-safe, kInvalidArgument and kUnimplemented refused,
  // kDeadlineExceeded and kUnknown uncertain. All answers of the state machine are Replies, also
  // refusals.
  virtual void Call(Command command, CallOptions options, Done done) = 0;
  // The same for a command that the caller keeps. A backend overrides this if it needs no copy.
  virtual void CallByReference(const Command& command, CallOptions&& options, Done&& done) {
    Call(command, std::move(options), std::move(done));
  }

  // Delivers the events of `session` after revision `after`, until Unlisten. Each session has one
  // sink; a second call replaces the first one. An event may arrive twice, so the sink must drop
  // revisions that it has seen. After Unlisten returns on the Loop's thread, the sink is not called
  // any more. From another thread, this is so a little later.
  virtual void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) = 0;
  virtual void Unlisten(SessionId session) = 0;

  // Why the cluster does not answer, as far as is known. OK while it does. On the Loop only.
  virtual absl::Status Trouble() { return absl::OkStatus(); }

  // Time and timers for the handles. Virtual in a simulation.
  virtual Loop& loop() = 0;

  // Returns when the callbacks that run on the Loop's thread at this moment have returned and
  // released what they held. Returns at once on the Loop itself. A caller that drops its last
  // handle after a callback then ends the backend itself, and not on a thread that the end of the
  // process may interrupt. First waits for the calls with CallOptions::settles. Gives up after a
  // moment.
  virtual void Settle() {}

  // Ends calls under way with kCancelled, or with kUnknown if they may have taken effect. New calls
  // fail with kCancelled. Calls EventSink::OnShutdown of every sink. Does not wait for the network.
  virtual void Shutdown() = 0;
};

}  // namespace tenure

#endif  // TENURE_BACKEND_H_
