// A call of the Backend, until it is answered.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_CALL_H_
#define TENURE_BACKENDS_ETCD_BACKEND_CALL_H_

#include <cstddef>
#include <list>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "backends/etcd/backend/context.h"
#include "backends/etcd/rpc/client.h"
#include "tenure/backend.h"

namespace tenure::etcd {

class Call;

// The calls that are not answered yet.
class OpenCalls {
 public:
  // Runs `then` when the present calls with CallOptions::settles are answered. With `and_releases`,
  // it also waits for those that free something.
  void Await(bool and_releases, absl::AnyInvocable<void() &&> then);
  // Answers all calls, because the backend stops.
  void CancelAll();
  std::size_t size() const { return calls_.size(); }

 private:
  friend class Call;
  std::list<Call*> calls_;
};

class Call {
 public:
  // `deadline` is that of `options.timeout`.
  Call(Context& context, OpenCalls& open, Command command, CallOptions options, Instant deadline,
       Backend::Done done);
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  // Answers with kSessionEnded if there was no answer: a session's end destroys its calls.
  ~Call();

  const Command& command() const { return command_; }
  RetryState& retry() { return retry_; }
  // CheckReady asks for the leader's status, and platforms call it every few seconds.
  bool asks_for_readiness() const { return from_leader_; }
  bool answered() const { return done_ == nullptr; }

  // Only the first answer counts. An error becomes "uncertain" if a write may still take effect.
  void Answer(absl::StatusOr<Reply> answer);

 private:
  friend class OpenCalls;
  bool MayHaveTakenEffect() const;

  Context& context_;
  OpenCalls& open_;
  const std::list<Call*>::iterator place_;
  const Command command_;
  const bool has_owner_;
  const std::weak_ptr<const void> owner_;
  const bool settles_;
  const bool from_leader_;
  Backend::Done done_;
  RetryState retry_;
  TimerHandle timer_;
  std::vector<std::shared_ptr<void>> awaited_by_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_CALL_H_
