// Sends requests to etcd until one of its members answers.
#ifndef TENURE_BACKENDS_ETCD_RPC_CLIENT_H_
#define TENURE_BACKENDS_ETCD_RPC_CLIENT_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "backends/etcd/rpc/channel.h"
#include "backends/etcd/rpc/keyed_mutex.h"
#include "backends/etcd/rpc/remedy.h"
#include "backends/etcd/rpc/targets.h"
#include "backends/etcd/rpc/task.h"
#include "backends/etcd/rpc/tries.h"
#include "backends/etcd/schema/api.h"
#include "base/backoff.h"
#include "tenure/loop.h"

namespace tenure::etcd {

// How hard to try, for all the requests of one piece of work.
struct RetryState {
  // The client gives up with kCancelled once this returns false. Null: never.
  std::function<bool()> wanted = nullptr;
  // How long to wait for a member, which may be paused, before asking the next one. It doubles
  // after each round in which the members were silent, because etcd may just be slow.
  absl::Duration attempt_timeout = absl::Seconds(1);
  bool urgent = false;  // overtakes requests that wait for their turn
  // Counted by the client: the writes that were sent, and that may take effect without an answer.
  int unresolved = 0;
};

struct ClientOptions {
  std::vector<std::string> endpoints;
  Dialer dialer;
  Lookup lookup = nullptr;  // null: each endpoint is its own address
  std::string user;         // empty: no login
  std::function<std::string()> password;
  std::uint64_t seed = 0;  // chooses the first target, and the jitter
  // What to check after a Channel has failed with this message, or nothing. May be null.
  std::function<std::string(absl::string_view failure)> advice = nullptr;
  std::optional<std::string> token = {};  // of an earlier login
};

// For the Loop only. A request is repeated after each failure that another try can mend. The errors
// that remain say what to do:
//   kCancelled          The work is not wanted any more
//   kPermissionDenied   The login or the user's role
//   kResourceExhausted  IsFull()
//   kOutOfRange         The revision is compacted, or lies in the future
//   kNotFound           There is no such lease
//   kInvalidArgument, kUnimplemented  The server does not take such requests
class Client {
 public:
  Client(Loop& loop, ClientOptions options);

  // The response has as many elements as the branch that ran.
  Task<absl::StatusOr<TxnResponse>> Run(const Txn& txn, RetryState& retry);
  Task<absl::StatusOr<LeaseResponse>> GrantLease(std::int64_t ttl_s, RetryState& retry);
  // `method` is kLeaseRevoke, kLeaseKeepAlive or kLeaseTimeToLive.
  Task<absl::StatusOr<LeaseResponse>> AskLease(Method method, LeaseId lease, RetryState& retry,
                                               bool with_keys = false);
  Task<absl::StatusOr<MemberListResponse>> ListMembers(RetryState& retry);
  Task<absl::StatusOr<StatusResponse>> AskStatus(RetryState& retry);

  // For another client, which then needs no login of its own.
  ClientOptions OptionsWithToken() const;
  const Targets& targets() const { return targets_; }

  // ---- For the stream of watches

  struct Access {
    std::shared_ptr<Link> link;
    std::string token;
  };
  Task<absl::StatusOr<Access>> Connect(RetryState& retry);
  // Turns to the next member, unless `link` was given up already.
  void GiveUp(const Link& link, const absl::Status& why);
  // Never uses the endpoint of `link` again. Once none is left, all requests fail with `why`.
  void RuleOut(const Link& link, const absl::Status& why);
  // Logs in again, unless `token` was replaced already.
  void Distrust(const std::string& token);
  // `on_switch` runs when the client turns to another member.
  void OnSwitch(std::function<void()> on_switch) { on_switch_ = std::move(on_switch); }

  // Pauses whose jitter follows from the client's seed.
  Backoff NewBackoff(absl::Duration longest = absl::Milliseconds(250),
                     absl::Duration first = absl::Milliseconds(2)) {
    return {first, longest, random_()};
  }
  // Why the last request failed. OK after an answer, unless another request still fails.
  const absl::Status& trouble() const { return trouble_; }
  // The highest revision in the answer to a Txn.
  EtcdRevision revision() const { return revision_; }
  void ResetRevision(EtcdRevision revision) { revision_ = revision; }

 private:
  template <typename Response>
  Task<absl::StatusOr<Response>> Ask(Method method, std::string request, bool writes,
                                     RetryState& retry);
  Task<absl::StatusOr<std::string>> Exchange(Method method, std::string request, bool writes,
                                             RetryState& retry);
  // The answer may be that of an earlier one of `tries`.
  Task<absl::StatusOr<std::string>> TryOnce(Tries& tries, const Access& access, Method method,
                                            const std::string& request,
                                            absl::Duration attempt_timeout);
  // kUnavailable, or kDeadlineExceeded after a silence: try again.
  Task<absl::StatusOr<Access>> TryToConnect(absl::Duration attempt_timeout);
  absl::Duration AttemptTimeout(const RetryState& retry, std::size_t silences) const;
  absl::Status Explain(const Link& link, const absl::Status& error) const;

  Loop& loop_;
  const ClientOptions options_;
  absl::Status unusable_;
  std::mt19937_64 random_;
  Targets targets_;
  std::shared_ptr<Link> link_;
  bool has_ended_a_try_ = false;
  std::optional<std::string> token_ = options_.token;  // not set: a login is due
  KeyedMutex connecting_{loop_};                       // one request dials and logs in for all
  KeyedMutex slots_{loop_};                            // each request in flight has one
  std::size_t next_slot_ = 0;
  // How long the last two answers took, for each method, without and with a write.
  struct Delays {
    absl::Duration last, before;
    Instant at;
  };
  std::map<std::pair<Method, bool>, Delays> delays_;
  std::optional<Instant> silent_since_;  // the first timeout since the last answer
  const std::shared_ptr<void> failing_ = std::make_shared<char>();  // each such request has a copy
  absl::Status trouble_;
  EtcdRevision revision_ = 0;
  std::function<void()> on_switch_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_CLIENT_H_
