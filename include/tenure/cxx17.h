// SPDX-License-Identifier: Apache-2.0
// Tenure for C++17, over the C library (docs/use/c.md). It needs only the standard library, also
// libc++, and compiles with -fno-exceptions. Link tenure::c. c.h says what each call and option
// means, and what it costs.
//
//   namespace tc = tenure::cxx17;
//   tc::Result<tc::Coordinator> coordinator = tc::Open("tenure://10.0.0.1:7400");
//   tc::Result<tc::LockGuard> guard = coordinator->Lock("printer/3");
//   if (!guard.ok()) return guard.status();
//   PrintPage(guard->token());
//
// All calls are thread-safe, except for moves and destruction. Objects can be destroyed in any
// order. Nothing here throws, except std::bad_alloc.
#ifndef TENURE_CXX17_H_
#define TENURE_CXX17_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "tenure/c.h"

namespace tenure::cxx17 {

// Any std::chrono::duration, rounded up to milliseconds. Beyond 100,000 years, it is
// kForever. Unlike in the C++ API, a negative `wait` is refused.
class Duration {
 public:
  template <typename Rep, typename Period>
  constexpr Duration(std::chrono::duration<Rep, Period> duration)
      : ms_(Round(std::chrono::duration<double, std::milli>(duration).count())) {}
  constexpr std::int64_t ms() const { return ms_; }

 private:
  static constexpr std::int64_t Round(double ms) {
    if (!(ms >= 0)) return -1;  // all negative times mean the same
    if (ms > 3.2e15) return TENURE_FOREVER;
    const auto whole = static_cast<std::int64_t>(ms);
    return whole + (static_cast<double>(whole) < ms ? 1 : 0);
  }

  std::int64_t ms_;
};
inline constexpr Duration kForever = std::chrono::milliseconds::max();
inline constexpr Duration kDefaultTimeout = std::chrono::seconds(5);

// OK, or an error with one of the codes of c.h.
class [[nodiscard]] Status {
 public:
  Status() = default;
  Status(tenure_code code, std::string message, bool ownership_lost = false,
         bool misplaced_call = false, bool transient_conflict = false)
      : code_(code),
        message_(std::move(message)),
        ownership_lost_(ownership_lost),
        misplaced_call_(misplaced_call),
        transient_conflict_(transient_conflict) {}

  bool ok() const { return code_ == TENURE_OK; }
  tenure_code code() const { return code_; }
  const std::string& message() const { return message_; }
  // Whether a lease is lost or a token is stale. Execute never stores such a failure.
  bool ownership_lost() const { return ownership_lost_; }
  // Whether a call was refused because of where it was made. Execute never stores that either.
  bool misplaced_call() const { return misplaced_call_; }
  // Whether a request was refused because of how its lock is held just now. Nor is that stored.
  bool transient_conflict() const { return transient_conflict_; }

 private:
  tenure_code code_ = TENURE_OK;
  std::string message_;
  bool ownership_lost_ = false;
  bool misplaced_call_ = false;
  bool transient_conflict_ = false;
};

// A value, or an error. To use the value of an error aborts the process.
template <typename T>
class [[nodiscard]] Result {
 public:
  template <typename From, typename = std::enable_if_t<std::is_convertible_v<From, T>>>
  Result(From&& value) : value_(std::in_place, std::forward<From>(value)) {}
  Result(Status error)
      : status_(error.ok() ? Status(TENURE_INTERNAL, "a Result needs a value or an error")
                           : std::move(error)) {}

  bool ok() const { return value_.has_value(); }
  const Status& status() const { return status_; }
  T* operator->() { return ok() ? &*value_ : (std::abort(), nullptr); }
  const T* operator->() const { return ok() ? &*value_ : (std::abort(), nullptr); }
  T& operator*() & { return *operator->(); }
  const T& operator*() const& { return *operator->(); }
  T&& operator*() && { return std::move(*operator->()); }

 private:
  Status status_;
  std::optional<T> value_;
};

struct Leader {
  std::string value;
  std::uint64_t term = 0;
  std::string label;
};

struct Holder {
  std::string value;
  std::uint64_t token = 0;
  std::string label;
};

struct StoredValue {
  std::string bytes;
  std::uint64_t revision = 0;  // 0: the value is absent
  std::string label;
};

struct Readiness {
  bool can_grant = false;     // a lock could be granted now
  bool passes_probe = false;  // the answer for a platform's readiness probe
  std::string reason;         // what is missing; empty if all is well
};

namespace internal {

template <typename T, void (*kFree)(T*)>
struct Free {
  void operator()(T* handle) const { kFree(handle); }
};
template <typename T, void (*kFree)(T*)>
using Owned = std::unique_ptr<T, Free<T, kFree>>;

inline tenure_slice Slice(std::string_view text) { return {text.data(), text.size()}; }
inline std::string Text(tenure_slice slice) { return {slice.data, slice.size}; }

// No limit becomes 0, which an earlier library accepts too. A limit of zero is refused, as in
// the C++ API.
inline std::int64_t HoldLimitMs(Duration limit) {
  if (limit.ms() == TENURE_FOREVER) return 0;
  return limit.ms() == 0 ? -1 : limit.ms();
}

// A thread's id can be reused while its guard lives. Each shared object may have its own counter.
inline std::string ThreadOwner() {
  static std::atomic<std::uintptr_t> last{reinterpret_cast<std::uintptr_t>(&ThreadOwner) << 16};
  thread_local const std::uintptr_t number = ++last;
  return "thread " + std::to_string(number);
}

inline Status StatusOf(tenure_code code, const tenure_error* error) {
  return {code, Text(tenure_error_message(error)), tenure_error_ownership_lost(error),
          tenure_error_misplaced_call(error), tenure_error_transient_conflict(error)};
}
inline tenure_code ToC(const Status& status, tenure_error** error) {
  if (status.ok()) return TENURE_OK;
  const auto make = status.misplaced_call()       ? tenure_error_new_misplaced_call
                    : status.transient_conflict() ? tenure_error_new_transient_conflict
                                                  : tenure_error_new;
  return make(status.code(), Slice(status.message()), status.ownership_lost(), error);
}

// Calls a C function, and adds its last argument.
template <typename Function, typename... Arguments>
Status Call(Function function, Arguments... arguments) {
  tenure_error* error = nullptr;
  const tenure_code code = function(arguments..., &error);
  if (code == TENURE_OK) return {};
  return StatusOf(code, Owned<tenure_error, tenure_error_free>(error).get());
}

inline std::optional<Leader> LeaderOf(const tenure_leader* leader) {
  if (leader == nullptr) return std::nullopt;
  return Leader{Text(tenure_leader_value(leader)), tenure_leader_term(leader),
                Text(tenure_leader_label(leader))};
}
template <typename Function, typename... Arguments>
Result<std::optional<Leader>> CallForLeader(Function function, Arguments... arguments) {
  tenure_leader* leader = nullptr;
  if (Status status = Call(function, arguments..., &leader); !status.ok()) return status;
  return LeaderOf(Owned<tenure_leader, tenure_leader_free>(leader).get());
}

template <typename Function, typename... Arguments>
Result<StoredValue> CallForValue(Function function, Arguments... arguments) {
  tenure_value* value = nullptr;
  if (Status status = Call(function, arguments..., &value); !status.ok()) return status;
  const Owned<tenure_value, tenure_value_free> owned(value);
  return StoredValue{Text(tenure_value_bytes(value)), tenure_value_revision(value),
                     Text(tenure_value_label(value))};
}

// The context of a callback is an `Options`.
template <typename Options>
void OnError(void* context, const tenure_error* error) noexcept {
  const auto& on_error = static_cast<const Options*>(context)->on_error;
  if (on_error) on_error(StatusOf(tenure_error_code(error), error));
}

// Runs a user's function, so that no exception reaches the C library.
template <typename Function>
tenure_code RunCatching(Function function, tenure_error** error) noexcept {
#ifdef __cpp_exceptions
  try {
    return ToC(function(), error);
  } catch (const std::exception& thrown) {
    return ToC({TENURE_UNKNOWN, std::string("your function threw: ") + thrown.what()}, error);
  } catch (...) {
    return ToC({TENURE_UNKNOWN, "your function threw an exception"}, error);
  }
#else
  return ToC(function(), error);
#endif
}

}  // namespace internal

// An event that fires once. Cheap to copy. It can be the `cancel` of any wait.
class Signal {
 public:
  Signal() = default;  // never fires
  explicit Signal(const tenure_signal* of) {
    tenure_signal* copy = nullptr;
    tenure_signal_copy(of, &copy, nullptr);
    handle_ = {copy, tenure_signal_free};
  }

  bool fired() const { return tenure_signal_wait(get(), 0); }
  // Returns whether it has fired. Returns at once for Signal().
  bool Wait(Duration timeout = kForever) const { return tenure_signal_wait(get(), timeout.ms()); }
  // For poll or epoll: readable once the signal has fired. Open while a copy of this Signal lives.
  Result<int> fd() const {
    int fd = -1;
    if (Status status = internal::Call(tenure_signal_fd, get(), &fd); !status.ok()) return status;
    return fd;
  }
  const tenure_signal* get() const { return handle_.get(); }

 protected:
  std::shared_ptr<tenure_signal> handle_;
};

// A signal that you fire. All copies are one signal.
class SignalSource : public Signal {
 public:
  SignalSource() {
    tenure_signal* made = nullptr;
    tenure_signal_new(&made, nullptr);
    handle_ = {made, tenure_signal_free};
  }
  void Fire() const { tenure_signal_fire(handle_.get()); }
};

// Runs `callback` when `signal` fires, while this object lives. The callback must not block or
// throw. The destructor waits for a callback that runs on another thread.
class SignalCallback {
 public:
  SignalCallback(const Signal& signal, std::function<void()> callback)
      : callback_(std::move(callback)), signal_(signal.get()) {
    const auto run = [](void* self) noexcept {
      std::exchange(static_cast<SignalCallback*>(self)->callback_, nullptr)();
    };
    if (callback_) tenure_signal_on_fire(signal_.get(), run, this, nullptr);
  }
  SignalCallback(const SignalCallback&) = delete;
  SignalCallback& operator=(const SignalCallback&) = delete;

 private:
  std::function<void()> callback_;
  Signal signal_;
};

// A lock, a term, a partition or an attempt. No call uses the network.
class Guard {
 public:
  explicit Guard(const tenure_guard* borrowed) : guard_(borrowed) {}
  Guard(const Guard&) = delete;
  Guard& operator=(const Guard&) = delete;

  // Send the token with every read and write. Under a shared lock, send the fence.
  std::uint64_t token() const { return tenure_guard_token(guard_); }
  std::uint64_t fence() const { return tenure_guard_fence(guard_); }
  // True while this process certainly holds it. Otherwise status() says why not.
  bool Valid() const { return tenure_guard_check(guard_, nullptr) == TENURE_OK; }
  Status status() const {
    if (guard_ == nullptr) return {TENURE_FAILED_PRECONDITION, "the guard is empty", true};
    return internal::Call(tenure_guard_check, guard_);
  }
  // How long Valid() stays true without another renewal of the lease, and without Extend().
  std::chrono::milliseconds remaining() const {
    return std::chrono::milliseconds(tenure_guard_remaining_ms(guard_));
  }
  // Lets the `hold_limit` begin again. Before a long step, pass `at_least`. Returns status().
  Status Extend(Duration at_least = std::chrono::seconds(0)) const {
    if (guard_ == nullptr) return status();
    return internal::Call(tenure_guard_extend, guard_, at_least.ms());
  }
  Signal lost() const { return Signal(tenure_guard_lost(guard_)); }
  // Fires when the work should end. A term or a partition may still be valid then.
  Signal stop() const { return Signal(tenure_guard_stop(guard_)); }
  // Sleeps between two rounds of work. Returns true if the work should end.
  bool AwaitStop(Duration timeout = kForever) const {
    return tenure_guard_await_stop(guard_, timeout.ms());
  }

  // For the functions of c.h. Null if the guard is empty.
  const tenure_guard* get() const { return guard_; }

 protected:
  const tenure_guard* guard_;
};

// Holds a lock. Its destructor releases the lock in the background. Move-only.
class LockGuard : public Guard {
 public:
  LockGuard() : Guard(nullptr) {}
  explicit LockGuard(tenure_guard* owned) : Guard(owned), owned_(owned) {}
  LockGuard(LockGuard&& other) noexcept : LockGuard() { *this = std::move(other); }
  LockGuard& operator=(LockGuard&& other) noexcept {
    guard_ = std::exchange(other.guard_, nullptr);
    owned_ = std::move(other.owned_);
    return *this;
  }

  // For the next `lasts`, the lock is granted only to calls with this guard's `reservation`. Zero
  // ends that. See tenure_guard_reserve.
  Status Reserve(Duration lasts, Duration timeout = kDefaultTimeout) const {
    return internal::Call(tenure_guard_reserve, owned_.get(), lasts.ms(), timeout.ms());
  }
  // Releases the lock, and waits for the answer. TENURE_NOT_FOUND: the lock had been lost.
  Status Unlock(Duration timeout = kDefaultTimeout) {
    return internal::Call(tenure_unlock, owned_.get(), timeout.ms());
  }

 private:
  internal::Owned<tenure_guard, tenure_guard_free> owned_;
};

// Only the compiler's error for LockResult::ok() names this type.
struct KeepTheGuardInAVariable;

// A Result<LockGuard>, whose ok() does not compile for a temporary. In `if (c.Lock("a").ok())`, the
// guard would release the lock before the next statement.
class [[nodiscard]] LockResult : public Result<LockGuard> {
 public:
  using Result::Result;
  LockResult(Result<LockGuard>&& result) : Result(std::move(result)) {}

  // NOLINTBEGIN(bugprone-derived-method-shadowing-base-method): that is this class's purpose
  bool ok() const& { return Result::ok(); }
  KeepTheGuardInAVariable ok() const&& = delete;  // write: auto guard = coordinator.Lock(name);
  // NOLINTEND(bugprone-derived-method-shadowing-base-method)
};

// The right to carry out an idempotent operation.
class Attempt : public Guard {
 public:
  explicit Attempt(tenure_attempt* owned) : Guard(tenure_attempt_guard(owned)), owned_(owned) {}

  // The key to store with your write, or to pass on to another service.
  std::string unique_key() const { return internal::Text(tenure_attempt_unique_key(owned_.get())); }
  std::uint64_t number() const { return tenure_attempt_number(owned_.get()); }
  std::string recovery_point() const {
    return internal::Text(tenure_attempt_recovery_point(owned_.get()));
  }
  Status Checkpoint(std::string_view point, Duration timeout = kDefaultTimeout) {
    return internal::Call(tenure_checkpoint, owned_.get(), internal::Slice(point), timeout.ms());
  }

 private:
  internal::Owned<tenure_attempt, tenure_attempt_free> owned_;
};

// Follows the leader of an election. Move-only.
class Observer {
 public:
  explicit Observer(tenure_observer* owned) : owned_(owned) {}

  // The present leader at first, and then the leader after each change.
  Result<std::optional<Leader>> Next(Duration wait = kForever, const Signal& cancel = {}) {
    return internal::CallForLeader(tenure_observer_next, owned_.get(), wait.ms(), cancel.get());
  }
  // Whether changes before the last result were missed.
  bool gap() const { return tenure_observer_gap(owned_.get()); }

 private:
  internal::Owned<tenure_observer, tenure_observer_free> owned_;
};

// Follows a shared value. Move-only.
class ValueObserver {
 public:
  explicit ValueObserver(tenure_observer* owned) : owned_(owned) {}

  // The present value at first, and then the value after each change.
  Result<StoredValue> Next(Duration wait = kForever, const Signal& cancel = {}) {
    return internal::CallForValue(tenure_observer_next_value, owned_.get(), wait.ms(),
                                  cancel.get());
  }
  // Whether changes before the last result were missed.
  bool gap() const { return tenure_observer_gap(owned_.get()); }

 private:
  internal::Owned<tenure_observer, tenure_observer_free> owned_;
};

// Campaigns until Stop(), or until it is destroyed, which stops it too. Move-only.
class Elector {
 public:
  Elector() = default;
  explicit Elector(tenure_elector* owned) : owned_(owned) {}

  bool IsLeader() const { return term() != 0; }
  // The fencing token of this process's term. 0 unless IsLeader().
  std::uint64_t term() const { return tenure_elector_term(owned_.get()); }
  // As in Guard, for this process's term. Between terms: zero, and TENURE_FAILED_PRECONDITION.
  std::chrono::milliseconds remaining() const {
    return std::chrono::milliseconds(tenure_elector_remaining_ms(owned_.get()));
  }
  Status Extend(Duration at_least = std::chrono::seconds(0)) const {
    return internal::Call(tenure_elector_extend, owned_.get(), at_least.ms());
  }
  // The leader that it has last heard of. Use IsLeader() to decide whether to act.
  std::optional<Leader> leader() const {
    const auto known = internal::CallForLeader(tenure_elector_leader, owned_.get());
    return known.ok() ? *known : std::nullopt;
  }
  void StepDown(Duration stay_out = std::chrono::seconds(0)) {
    tenure_elector_step_down(owned_.get(), stay_out.ms());
  }
  // Fires the term's stop(), waits for your functions, and resigns. In a callback, it does not
  // wait.
  void Stop() { tenure_elector_stop(owned_.get()); }
  // OK while it works, also in an outage. Otherwise it says why the elector has ended.
  Status status() const { return internal::Call(tenure_elector_check, owned_.get()); }

 private:
  internal::Owned<tenure_elector, tenure_elector_free> owned_;
};

// The fields of these options are those of c.h. A `hold_limit` must be above zero. Only `lead`,
// `on_start`, `on_stop` and `work` may throw.
struct LockOptions {
  Duration wait = kForever;
  Signal cancel = {};
  std::string value = {};
  std::string owner = {};  // by default, each thread is an owner of its own
  Duration lock_delay = std::chrono::seconds(0);
  Duration hold_limit = kForever;
  std::string reservation = {};
  bool must_be_reserved = false;
};

struct ExecuteOptions {
  Duration wait = std::chrono::seconds(30);
  Signal cancel = {};
  Duration deadline = kForever;
  Duration retention = std::chrono::hours(24);
  std::string lock = {};
};

struct ElectorOptions {
  std::string value = {};
  std::uint32_t priority = 0;
  Duration drain_timeout = std::chrono::seconds(10);
  Duration restart_delay = std::chrono::seconds(1);
  std::function<void(const std::optional<Leader>&)> on_leader = nullptr;
  std::function<void(const Status&)> on_error = nullptr;
  // In place of `lead`. The term lives until `on_stop` has returned, and the elector then resigns.
  std::function<void(const Guard& term)> on_start = nullptr;
  std::function<void()> on_stop = nullptr;
  Duration hold_limit = kForever;
  Duration ttl = std::chrono::seconds(0);  // with zero, it uses the coordinator's session
};

struct WriteOptions {
  std::optional<std::uint64_t> if_revision = {};
  const Guard* if_held = nullptr;
  Duration timeout = kDefaultTimeout;
};

struct GroupOptions {
  std::uint32_t partitions = 0;
  std::uint32_t weight = 1;
  std::uint32_t partitions_max = 65'536;
  std::string id = {};
  std::string value = {};
  Duration ttl = std::chrono::seconds(10);
  Duration drain_timeout = std::chrono::seconds(10);
  Duration restart_delay = std::chrono::seconds(1);
  Signal cancel = {};
  std::function<void(const Status&)> on_error = nullptr;
  Duration hold_limit = kForever;
  Duration grace = std::chrono::seconds(5);
};

struct OpenOptions {
  Duration ttl = std::chrono::seconds(10);
  std::string label = {};
  Duration grace = std::chrono::seconds(5);
  Duration slow_call = std::chrono::seconds(1);
};

struct ReplicaOptions {
  std::map<std::string, std::string> settings = {};
  bool read_environment = true;
  std::function<void(int level, std::string_view line)> log = nullptr;
};

// Gives you locks, elections, idempotency keys, shared values and work groups.
//
// Cheap to copy; all copies are one coordinator. A replica's member stops with the last copy.
class Coordinator {
 public:
  Coordinator() = default;  // its calls fail
  explicit Coordinator(std::shared_ptr<tenure_coordinator> handle) : handle_(std::move(handle)) {}

  // Both block. With a wait of zero they try once. TENURE_ABORTED: the wait is over.
  LockResult Lock(std::string_view name, const LockOptions& options = {}) const {
    return Take(name, /*shared=*/false, options);
  }
  LockResult LockShared(std::string_view name, const LockOptions& options = {}) const {
    return Take(name, /*shared=*/true, options);
  }
  // Who holds the lock: nobody, one holder, or the first 100 readers by token.
  Result<std::vector<Holder>> GetHolders(std::string_view name,
                                         Duration timeout = kDefaultTimeout) const {
    tenure_holders* read = nullptr;
    Status status =
        internal::Call(tenure_get_holders, get(), internal::Slice(name), timeout.ms(), &read);
    if (!status.ok()) return status;
    const internal::Owned<tenure_holders, tenure_holders_free> owned(read);
    std::vector<Holder> holders(tenure_holders_count(read));
    for (std::size_t i = 0; i < holders.size(); ++i) {
      holders[i] = {internal::Text(tenure_holders_value(read, i)), tenure_holders_token(read, i),
                    internal::Text(tenure_holders_label(read, i))};
    }
    return holders;
  }

  // Starts an elector. `lead` runs for each term, on a thread of the elector, and may begin before
  // this call returns. It should return soon after the term's stop(). It may return a Status.
  // That error, or an exception, goes to `on_error`. Without `lead`, a term lasts until its stop().
  Result<Elector> Elect(std::string_view election, ElectorOptions options = {},
                        std::function<void(const Guard& term)> lead = nullptr) const {
    std::function<Status(const Guard&)> with_status;
    if (lead)
      with_status = [lead = std::move(lead)](const Guard& term) { return lead(term), Status(); };
    return Elect(election, std::move(options), std::move(with_status));
  }
  template <typename Lead,
            typename = std::enable_if_t<std::is_invocable_r_v<Status, Lead&, const Guard&>>>
  Result<Elector> Elect(std::string_view election, ElectorOptions options, Lead lead) const {
    struct Context : ElectorOptions {
      std::function<Status(const Guard&)> lead;
      std::unique_ptr<Guard> term;  // that of the last `on_start`
    };
    auto context = std::make_unique<Context>(Context{std::move(options), std::move(lead), nullptr});
    tenure_elector_options given;
    tenure_elector_options_init(&given, sizeof(given));
    given.value = internal::Slice(context->value);
    given.priority = context->priority;
    given.drain_timeout_ms = context->drain_timeout.ms();
    given.restart_delay_ms = context->restart_delay.ms();
    given.hold_limit_ms = internal::HoldLimitMs(context->hold_limit);
    given.ttl_ms = context->ttl.ms();
    given.context = context.get();
    given.free_context = [](void* own) { delete static_cast<Context*>(own); };
    if (context->on_error) given.on_error = internal::OnError<Context>;
    if (context->on_leader) {
      given.on_leader = [](void* own, const tenure_leader* leader) noexcept {
        static_cast<Context*>(own)->on_leader(internal::LeaderOf(leader));
      };
    }
    if (context->lead) {
      given.lead = [](void* own, const tenure_guard* term, tenure_error** error) {
        const auto& function = static_cast<Context*>(own)->lead;
        return internal::RunCatching([&] { return function(Guard(term)); }, error);
      };
    }
    if (context->on_start) {
      given.on_start = [](void* own, const tenure_guard* term, tenure_error** error) {
        const auto start = [self = static_cast<Context*>(own), term] {
          self->term = std::make_unique<Guard>(term);
          self->on_start(*self->term);
          return Status();
        };
        return internal::RunCatching(start, error);
      };
    }
    if (context->on_stop) {
      given.on_stop = [](void* own, tenure_error** error) {
        const auto& function = static_cast<Context*>(own)->on_stop;
        return internal::RunCatching([&] { return function(), Status(); }, error);
      };
    }
    tenure_elector* elector = nullptr;
    Status status =
        internal::Call(tenure_elector_new, get(), internal::Slice(election), &given, &elector);
    if (!status.ok()) return status;
    static_cast<void>(context.release());
    return Elector(elector);
  }

  // Who leads, or std::nullopt if nobody does.
  Result<std::optional<Leader>> GetLeader(std::string_view election,
                                          Duration timeout = kDefaultTimeout) const {
    return internal::CallForLeader(tenure_get_leader, get(), internal::Slice(election),
                                   timeout.ms());
  }
  Result<Observer> Observe(std::string_view election) const {
    tenure_observer* made = nullptr;
    Status status = internal::Call(tenure_observer_new, get(), internal::Slice(election), &made);
    if (!status.ok()) return status;
    return Observer(made);
  }

  Result<StoredValue> GetValue(std::string_view name, Duration timeout = kDefaultTimeout) const {
    return internal::CallForValue(tenure_get_value, get(), internal::Slice(name), timeout.ms());
  }
  // Returns the value's new revision.
  Result<std::uint64_t> SetValue(std::string_view name, std::string_view bytes,
                                 const WriteOptions& options = {}) const {
    const Result<tenure_write_options> given = ToC(options);
    if (!given.ok()) return given.status();
    std::uint64_t revision = 0;
    Status status = internal::Call(tenure_set_value, get(), internal::Slice(name),
                                   internal::Slice(bytes), &*given, &revision);
    if (!status.ok()) return status;
    return revision;
  }
  Status EraseValue(std::string_view name, const WriteOptions& options = {}) const {
    const Result<tenure_write_options> given = ToC(options);
    if (!given.ok()) return given.status();
    return internal::Call(tenure_erase_value, get(), internal::Slice(name), &*given);
  }
  Result<ValueObserver> ObserveValue(std::string_view name) const {
    tenure_observer* made = nullptr;
    Status status = internal::Call(tenure_observer_new_value, get(), internal::Slice(name), &made);
    if (!status.ok()) return status;
    return ValueObserver(made);
  }

  // Returns what `operation` returned for this key, here or in another process. It runs on the
  // calling thread, at most once in one call. If it throws, the next caller may try. tenure_begin
  // and tenure_finish have the errors, and say which failures are stored.
  Result<std::string> Execute(std::string_view scope, std::string_view key,
                              std::string_view fingerprint,
                              const std::function<Result<std::string>(Attempt&)>& operation,
                              const ExecuteOptions& options = {}) const {
    using internal::Slice;
    tenure_begin_options given;
    tenure_begin_options_init(&given, sizeof(given));
    given.wait_ms = options.wait.ms();
    given.cancel = options.cancel.get();
    given.deadline_ms = options.deadline.ms();
    given.retention_ms = options.retention.ms();
    given.lock = Slice(options.lock);
    tenure_attempt* begun = nullptr;
    tenure_bytes* stored = nullptr;
    Status status = internal::Call(tenure_begin, get(), Slice(scope), Slice(key),
                                   Slice(fingerprint), &given, &begun, &stored);
    if (!status.ok()) return status;
    const internal::Owned<tenure_bytes, tenure_bytes_free> response(stored);
    if (response != nullptr) return internal::Text(tenure_bytes_get(stored));
    Attempt attempt(begun);
    Result<std::string> result = operation(attempt);
    tenure_error* made = nullptr;
    internal::ToC(result.status(), &made);
    const internal::Owned<tenure_error, tenure_error_free> failure(made);
    if (!result.ok() && failure == nullptr) return result;
    status = internal::Call(tenure_finish, begun, result.ok() ? Slice(*result) : Slice(""), made);
    if (!status.ok()) return status;
    return result;
  }

  // Joins a work group, and blocks until options.cancel has fired and all work has ended. `work`
  // runs for each partition, on a thread of its own. It should return soon after the partition's
  // stop(). An exception of it counts as an error that it returns.
  using Work = std::function<Status(std::uint32_t number, const Guard& partition)>;
  Status RunGroup(std::string_view group, const GroupOptions& options, const Work& work) const {
    struct Context {
      const Work& work;
      const std::function<void(const Status&)>& on_error;
    } context{work, options.on_error};
    tenure_group_options given;
    tenure_group_options_init(&given, sizeof(given));
    given.partitions = options.partitions;
    given.weight = options.weight;
    given.partitions_max = options.partitions_max;
    given.id = internal::Slice(options.id);
    given.value = internal::Slice(options.value);
    given.ttl_ms = options.ttl.ms();
    given.grace_ms = options.grace.ms();
    given.drain_timeout_ms = options.drain_timeout.ms();
    given.restart_delay_ms = options.restart_delay.ms();
    given.cancel = options.cancel.get();
    given.hold_limit_ms = internal::HoldLimitMs(options.hold_limit);
    given.context = &context;
    if (options.on_error) given.on_error = internal::OnError<Context>;
    if (work) {
      given.work = [](void* own, std::uint32_t number, const tenure_guard* partition,
                      tenure_error** error) {
        const Work& function = static_cast<Context*>(own)->work;
        return internal::RunCatching([&] { return function(number, Guard(partition)); }, error);
      };
    }
    return internal::Call(tenure_group_run, get(), internal::Slice(group), &given);
  }

  // Asks the cluster, and blocks for up to twice `timeout`.
  Readiness readiness(Duration timeout = std::chrono::seconds(1)) const {
    Readiness ready;
    ready.reason = internal::Call(tenure_check_ready, get(), timeout.ms(), &ready.can_grant,
                                  &ready.passes_probe)
                       .message();
    return ready;
  }
  // Cancels all waits, waits for running work, releases all that is held, and lets a replica's
  // member leave. First drain your requests. tenure_shutdown has the details.
  Status Shutdown(Duration limit = std::chrono::seconds(10)) const {
    return internal::Call(tenure_shutdown, get(), limit.ms());
  }

  // For the functions of c.h, such as those that do not block.
  tenure_coordinator* get() const { return handle_.get(); }

 private:
  static Result<tenure_write_options> ToC(const WriteOptions& options) {
    tenure_write_options given;
    tenure_write_options_init(&given, sizeof(given));
    given.if_revision = options.if_revision.value_or(TENURE_ANY_REVISION);
    given.timeout_ms = options.timeout.ms();
    if (options.if_held == nullptr) return given;
    given.if_held = options.if_held->get();
    // An empty guard must not pass for a write without that condition.
    if (given.if_held == nullptr) return options.if_held->status();
    return given;
  }

  Result<LockGuard> Take(std::string_view name, bool shared, const LockOptions& options) const {
    tenure_lock_options given;
    tenure_lock_options_init(&given, sizeof(given));
    given.shared = shared;
    given.wait_ms = options.wait.ms();
    given.cancel = options.cancel.get();
    given.value = internal::Slice(options.value);
    const std::string owner = options.owner.empty() ? internal::ThreadOwner() : options.owner;
    given.owner = internal::Slice(owner);
    given.lock_delay_ms = options.lock_delay.ms();
    given.hold_limit_ms = internal::HoldLimitMs(options.hold_limit);
    given.reservation = internal::Slice(options.reservation);
    given.must_be_reserved = options.must_be_reserved;
    tenure_guard* guard = nullptr;
    Status status = internal::Call(tenure_lock, get(), internal::Slice(name), &given, &guard);
    if (!status.ok()) return status;
    return LockGuard(guard);
  }

  std::shared_ptr<tenure_coordinator> handle_;
};

// Opens "tenure://host:7400,...", "k8s://..." or "memory:". Returns at once, without waiting for a
// cluster.
inline Result<Coordinator> Open(std::string_view uri, const OpenOptions& options = {}) {
  tenure_open_options given;
  tenure_open_options_init(&given, sizeof(given));
  given.ttl_ms = options.ttl.ms();
  given.label = internal::Slice(options.label);
  given.grace_ms = options.grace.ms();
  given.slow_call_ms = options.slow_call.ms();
  tenure_coordinator* made = nullptr;
  Status status = internal::Call(tenure_open, internal::Slice(uri), &given, &made);
  if (!status.ok()) return status;
  return Coordinator({made, tenure_coordinator_free});
}

// Starts one replica of a service, by its settings and by variables such as TENURE_CLUSTER.
inline Result<Coordinator> StartReplica(const ReplicaOptions& options = {}) {
  std::vector<tenure_setting> settings;
  for (const auto& [name, value] : options.settings)
    settings.push_back({internal::Slice(name), internal::Slice(value)});
  using Log = decltype(options.log);
  const auto log = std::make_shared<Log>(options.log);
  tenure_replica_options given;
  tenure_replica_options_init(&given, sizeof(given));
  given.settings = settings.data();
  given.settings_count = settings.size();
  given.read_environment = options.read_environment;
  given.context = log.get();
  if (*log) {
    given.log = [](void* own, int level, tenure_slice line) noexcept {
      (*static_cast<Log*>(own))(level, {line.data, line.size});
    };
  }
  tenure_coordinator* made = nullptr;
  Status status = internal::Call(tenure_start_replica, &given, &made);
  if (!status.ok()) return status;
  return Coordinator({made, [log](tenure_coordinator* own) { tenure_coordinator_free(own); }});
}

// The SHA-256 of `request` in 64 hexadecimal digits, for Execute.
inline Result<std::string> Fingerprint(std::string_view request) {
  tenure_bytes* made = nullptr;
  Status status = internal::Call(tenure_fingerprint, internal::Slice(request), &made);
  if (!status.ok()) return status;
  const internal::Owned<tenure_bytes, tenure_bytes_free> digits(made);
  return internal::Text(tenure_bytes_get(made));
}

// The partition of `key` in a work group.
inline Result<std::uint32_t> PartitionOf(std::string_view key, std::uint32_t partitions) {
  std::uint32_t number = 0;
  Status status = internal::Call(tenure_partition_of, internal::Slice(key), partitions, &number);
  if (!status.ok()) return status;
  return number;
}

}  // namespace tenure::cxx17

#endif  // TENURE_CXX17_H_
