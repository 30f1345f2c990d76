// SPDX-License-Identifier: Apache-2.0
// What you need to run Tenure's handles on a store of your own (docs/internals/own_parts.md): a
// Backend from an object that lives on one Loop, and a scheme for its URIs.
#ifndef TENURE_OWN_BACKEND_H_
#define TENURE_OWN_BACKEND_H_

#include "tenure/internal/toolchain.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/backend.h"
#include "tenure/network_options.h"

namespace tenure {

// The part of a Backend that runs on its Loop. Each method is called there, and never from inside
// one of the engine's own callbacks, except Unlisten and Trouble. So an engine needs no mutex.
class BackendEngine {
 public:
  virtual ~BackendEngine() = default;

  // These five are those of Backend. `deadline` is the end of `options.timeout`.
  virtual void Start(Command command, CallOptions options, Instant deadline,
                     Backend::Done done) = 0;
  virtual void Listen(SessionId session, Revision after,
                      const std::shared_ptr<EventSink>& sink) = 0;
  virtual void Unlisten(SessionId session) = 0;
  virtual absl::Status Trouble() const = 0;
  virtual absl::Status TroubleOf(const Operation& /*operation*/) const { return Trouble(); }

  // Runs `then` when the present calls with CallOptions::settles are answered.
  virtual void Settle(absl::AnyInvocable<void() &&> then) = 0;
  // Like Settle, but also waits for releases and closes.
  virtual void Drain(absl::AnyInvocable<void() &&> then) = 0;
  // Does what Backend::Shutdown says, and ends all timers. It is called at least once, and the last
  // time perhaps on another thread, after the Loop has stopped running the engine.
  virtual void Stop() = 0;
};

// A thread-safe Backend that passes its calls to `engine`, in the order in which they were made. It
// keeps `loop` alive, and never destroys it on the Loop's own thread. Its destructor waits up to a
// second for Drain.
std::shared_ptr<Backend> NewEngineBackend(std::shared_ptr<Loop> loop,
                                          std::unique_ptr<BackendEngine> engine,
                                          BackendFeatures features);

// Numbers a session's events, and keeps them until the client acknowledges them. For the Loop only.
class EventOutbox {
 public:
  explicit EventOutbox(SessionId session) : session_(session) {}

  // The event's revision is at least `cause`. That of a loss must be above the lost token.
  void Emit(Revision cause, EventBody body) {
    last_ = std::max(last_ + 1, cause);
    kept_.push_back({session_, last_, std::move(body)});
    if (const std::shared_ptr<EventSink> sink = sink_) sink->OnEvent(kept_.back());
  }
  // Pass each command's `events_seen_through`.
  void Acknowledge(Revision through) {
    while (!kept_.empty() && kept_.front().revision <= through) kept_.pop_front();
  }

  void Listen(Revision after, const std::shared_ptr<EventSink>& sink) {
    sink_ = sink;
    for (const SessionEvent& event : kept_) {
      if (event.revision > after && sink_ == sink) sink->OnEvent(event);
    }
  }
  std::shared_ptr<EventSink> Unlisten() { return std::exchange(sink_, nullptr); }

 private:
  const SessionId session_;
  Revision last_ = 0;
  std::deque<SessionEvent> kept_;
  std::shared_ptr<EventSink> sink_;
};

// The first fencing token of a store that has none yet. It is above those of each earlier Tenure
// cluster. kFailedPrecondition if `wall_clock` is implausible.
absl::StatusOr<Revision> FirstTokenAt(absl::Time wall_clock);

// ---- URIs

struct UriSetting {
  std::string name;         // such as "token_file"
  std::string placeholder;  // stands for the value in an error: "FILE"
  std::string* value = nullptr;
};
// Reads the text after a URI's '?' into the settings' values. kInvalidArgument names an unknown or
// empty setting, and never repeats a value.
absl::Status ReadUriSettings(absl::string_view query, const std::vector<UriSetting>& settings);

// A kind of URI whose store has no members of Tenure.
struct Scheme {
  std::string name;   // "etcd", for "etcd://..."
  std::string store;  // completes "on ..., Tenure has no members": "etcd"
  std::string form;   // for errors: "etcd://host:port,.../PREFIX"
  // Gets the whole URI, and the settings of the caller. It must refuse those that it cannot use.
  std::function<absl::StatusOr<Coordinator>(absl::string_view uri, ConnectOptions options)> open;
};
// Lets Open and StartReplica take the scheme, for the rest of the process. Link tenure::all or
// tenure::replica. Thread-safe.
//   kInvalidArgument  The name is not lower-case letters and digits, or `open` is null
//   kAlreadyExists    The name is taken. Tenure has "tenure", "dns", "memory", "etcd" and "k8s"
absl::Status RegisterScheme(Scheme scheme);
// The scheme of `uri`, which lives as long as the process. Null for Tenure's own clusters, and for
// unknown schemes. Thread-safe.
const Scheme* SchemeOf(absl::string_view uri);

}  // namespace tenure

#endif  // TENURE_OWN_BACKEND_H_
