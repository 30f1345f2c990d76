// SPDX-License-Identifier: Apache-2.0
// Tenure for C99, and for each language that can call C (docs/use/c.md). Link libtenure_c:
// pkg-config tenure-c, or tenure::c in CMake. Later releases keep this binary interface.
//
//   tenure_guard* guard;
//   tenure_error* error;
//   if (tenure_lock(coordinator, tenure_text("printer/3"), NULL, &guard, &error) != TENURE_OK) ...
//   print_page(tenure_guard_token(guard));
//   tenure_guard_free(guard);
//
// Ownership. You own each pointer that you get without `const`, and pass it once to the free
// function of its type. A `const` pointer or a slice is borrowed: it lives as long as the handle or
// the callback that it came from. The library copies what you pass. Free handles in any order.
//
// Errors. A function that can fail returns a code. Its last argument gets the error, or NULL on
// success; pass NULL if the code is enough. After an error, each handle that the function should
// have made is NULL. A missing pointer, a slice of 1 GiB or more, and options that were not
// initialised give TENURE_INVALID_ARGUMENT. A function without a code takes NULL for a handle, and
// then returns zero, false or nothing.
//
// Threads. All functions are thread-safe, except that no other call may use a handle while you free
// it. Callbacks must return normally: no exception, longjmp or pthread_cancel. In a child of
// fork(), the parent's handles hold nothing, release nothing, and do not reach the cluster. Open a
// new coordinator there.
//
// Your own libraries. libtenure_c exports only tenure_*, and loads neither gRPC nor protobuf. Your
// program can have another Abseil, OpenSSL or C++ library. If it exports the functions of its own
// SQLite or nghttp2, libtenure_c calls those. They must then be of a version that Tenure supports.
//
// The C++ header that each section names has the details and all errors.
#ifndef TENURE_C_H_
#define TENURE_C_H_

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#ifdef __cplusplus
extern "C" {
#endif

// The release of this header: 800 for 0.8.0, 10203 for 1.2.3.
#define TENURE_C_VERSION 800
// The release of the loaded library, such as "0.8.0".
const char* tenure_version(void);

// A wait or a timeout without a limit. Unlike in the C++ API, a negative wait is refused.
#define TENURE_FOREVER INT64_MAX

// ---- Bytes

// Any bytes. `data` may be NULL if `size` is 0. A slice from the library is followed by a NUL.
typedef struct tenure_slice {
  const char* data;
  size_t size;
} tenure_slice;

// The slice of a text that ends with a NUL. Empty if `text` is NULL.
static inline tenure_slice tenure_text(const char* text) {
  tenure_slice slice = {text, text ? strlen(text) : 0};
  return slice;
}

typedef struct tenure_bytes tenure_bytes;
tenure_slice tenure_bytes_get(const tenure_bytes* bytes);
void tenure_bytes_free(tenure_bytes* bytes);

// ---- Errors (errors.h)

// The result of a call. The numbers are those of gRPC and Abseil. There are three kinds of error:
//   refused     Nothing happened, and the same call fails until something changes
//   retry-safe  Nothing happened, so try again
//   uncertain   The call may have taken effect
typedef int tenure_code;
enum {
  TENURE_OK = 0,
  TENURE_CANCELLED = 1,            // refused
  TENURE_INVALID_ARGUMENT = 3,     // refused
  TENURE_NOT_FOUND = 5,            // refused
  TENURE_ALREADY_EXISTS = 6,       // refused
  TENURE_PERMISSION_DENIED = 7,    // refused
  TENURE_FAILED_PRECONDITION = 9,  // refused
  TENURE_ABORTED = 10,             // refused
  TENURE_OUT_OF_RANGE = 11,        // refused
  TENURE_UNIMPLEMENTED = 12,       // refused
  TENURE_UNAUTHENTICATED = 16,     // refused
  TENURE_RESOURCE_EXHAUSTED = 8,   // retry-safe
  TENURE_UNAVAILABLE = 14,         // retry-safe
  TENURE_UNKNOWN = 2,              // uncertain
  TENURE_DEADLINE_EXCEEDED = 4,    // uncertain
  TENURE_INTERNAL = 13,            // uncertain
  TENURE_DATA_LOSS = 15            // uncertain
};

// The name of a code, such as "NOT_FOUND". Empty for another number. It is never freed.
const char* tenure_code_name(tenure_code code);
enum {
  TENURE_KIND_NONE = 0,
  TENURE_KIND_REFUSED = 1,
  TENURE_KIND_RETRY_SAFE = 2,
  TENURE_KIND_UNCERTAIN = 3
};
// The kind of a code, as above. A number that is no code is uncertain.
int tenure_code_kind(tenure_code code);

typedef struct tenure_error tenure_error;
// Makes an error of your own, and returns `code`. So a callback can end with
// `return tenure_error_new(..., error);`. `code` must not be TENURE_OK.
tenure_code tenure_error_new(tenure_code code, tenure_slice message, bool ownership_lost,
                             tenure_error** error);
tenure_code tenure_error_code(const tenure_error* error);
// Text for people, which says what to do. Its wording may change.
tenure_slice tenure_error_message(const tenure_error* error);
// Whether the error says that a lease is lost or a token is stale. Such a failure is never stored
// as the outcome of an operation.
bool tenure_error_ownership_lost(const tenure_error* error);
// Whether a call was refused because of where it was made, such as in a callback or in a child of
// fork(). Such a failure is never stored either.
bool tenure_error_misplaced_call(const tenure_error* error);
// Like tenure_error_new, but tenure_error_misplaced_call is true of the error. A binding needs it
// to pass such an error back.
tenure_code tenure_error_new_misplaced_call(tenure_code code, tenure_slice message,
                                            bool ownership_lost, tenure_error** error);
// Whether a request was refused because of how its lock is held just now, such as by the caller's
// own share. Such a failure is never stored either.
bool tenure_error_transient_conflict(const tenure_error* error);
// Like tenure_error_new, but tenure_error_transient_conflict is true of the error.
tenure_code tenure_error_new_transient_conflict(tenure_code code, tenure_slice message,
                                                bool ownership_lost, tenure_error** error);
void tenure_error_free(tenure_error* error);

// ---- Signals

// An event that fires once, and then stays fired: a loss, a request to stop, the end of a call.
// Each signal can be the `cancel` of a wait.
typedef struct tenure_signal tenure_signal;
// Makes a signal that you fire yourself.
tenure_code tenure_signal_new(tenure_signal** signal, tenure_error** error);
// Makes a signal that fires with `signal`. It has a lifetime, a descriptor and a callback of its
// own.
tenure_code tenure_signal_copy(const tenure_signal* signal, tenure_signal** copy,
                               tenure_error** error);
// Fires a signal from tenure_signal_new, and ignores any other. It is not async-signal-safe, so do
// not call it in a handler of SIGTERM.
void tenure_signal_fire(tenure_signal* signal);
// Blocks until the signal has fired, for `timeout_ms` at most. Returns whether it has. With 0, it
// only looks.
bool tenure_signal_wait(const tenure_signal* signal, int64_t timeout_ms);
// A file descriptor for poll or epoll, which is readable from the moment the signal fires. It is
// opened at the first call, and closed with the signal. Do not read, write or close it.
tenure_code tenure_signal_fd(const tenure_signal* signal, int* fd, tenure_error** error);
// Calls `callback` once: when the signal fires, or inside this call if it has fired. A signal takes
// one callback. Freeing the signal, or the handle that lends it, waits for a callback that runs on
// another thread. The callback does not begin afterwards.
//
// The callback usually runs on the thread that renews the leases, so it must not block. It may
// free the signal or that handle. An interpreter lock or a garbage collector can block that thread
// too, so use tenure_signal_fd in such languages.
tenure_code tenure_signal_on_fire(const tenure_signal* signal, void (*callback)(void* context),
                                  void* context, tenure_error** error);
void tenure_signal_free(tenure_signal* signal);

// Lets an event loop wait for any number of signals with one descriptor. A forked child cannot use
// its parent's queue.
typedef struct tenure_signal_queue tenure_signal_queue;
// `fd` gets a descriptor that is readable while the queue is not empty. It is closed with the
// queue. Do not read, write or close it.
tenure_code tenure_signal_queue_new(int* fd, tenure_signal_queue** queue, tenure_error** error);
// Puts `tag` into the queue when the signal fires, unless the signal is freed before. That counts
// as the signal's one callback. `tag` must not be 0.
tenure_code tenure_signal_queue_watch(tenure_signal_queue* queue, const tenure_signal* signal,
                                      uint64_t tag, tenure_error** error);
// Removes the oldest tag, and returns it. 0 if the queue is empty. Never blocks.
uint64_t tenure_signal_queue_pop(tenure_signal_queue* queue);
void tenure_signal_queue_free(tenure_signal_queue* queue);

// ---- Coordinators (tenure.h, replica.h)
//
// Each struct of options begins with its size, so that later releases can add fields. Set it up
// with its init function, and then change what you need. NULL stands for the defaults. If you
// set an option that the loaded library is too old for, the call gives TENURE_INVALID_ARGUMENT.
//
//   tenure_open_options options;
//   tenure_open_options_init(&options, sizeof options);
//   options.ttl_ms = 5000;

typedef struct tenure_coordinator tenure_coordinator;

typedef struct tenure_open_options {
  size_t size;
  // How long others wait for the locks of a dead process; 10 s. The cluster clamps it to its
  // limits, which are 1 s and 60 s by default.
  int64_t ttl_ms;
  tenure_slice label;  // names this process to people who inspect a lock; "host:pid"
  // Gets the client's log, such as why its calls wait. It runs like `log` of
  // tenure_replica_options, and its thread starts with the first line. May be NULL.
  void (*log)(void* context, int level, tenure_slice line);
  void* context;
  // How long before an unrenewed lease ends the stop signal of a leadership fires; 5 s. At most a
  // quarter of the TTL counts. With 0, the signal fires when the lease ends.
  int64_t grace_ms;
  // A call that takes longer is logged as a warning, to `log` or else to standard error; 1 s. With
  // TENURE_FOREVER, none is.
  int64_t slow_call_ms;
} tenure_open_options;
void tenure_open_options_init(tenure_open_options* options, size_t size);

// Opens "tenure://host:7400,...?secret_file=FILE", "k8s://..." or "memory:". Returns at once,
// without waiting for a cluster. Starts one thread. "etcd://" gives TENURE_UNIMPLEMENTED.
tenure_code tenure_open(tenure_slice uri, const tenure_open_options* options,
                        tenure_coordinator** coordinator, tenure_error** error);

// Opens a coordinator with a session of its own, on the connection of `other`. So two coordinators
// can share one "memory:". The shutdown of one leaves the other open.
tenure_code tenure_open_beside(tenure_coordinator* other, const tenure_open_options* options,
                               tenure_coordinator** coordinator, tenure_error** error);

// A setting of docs/reference/configuration.md, such as "ttl-max" with "30s".
typedef struct tenure_setting {
  tenure_slice name;
  tenure_slice value;
} tenure_setting;

enum { TENURE_LOG_DEBUG = 0, TENURE_LOG_INFO = 1, TENURE_LOG_WARNING = 2, TENURE_LOG_ERROR = 3 };

typedef struct tenure_replica_options {
  size_t size;
  const tenure_setting* settings;
  size_t settings_count;
  bool read_environment;  // variables such as TENURE_CLUSTER override `settings`; true
  // Gets each line of the log, on a thread of its own, and may block. Lines are dropped while 1,024
  // wait. It does not run after tenure_shutdown or tenure_coordinator_free. If it is NULL,
  // warnings and errors go to standard error (docs/reference/logs.md).
  void (*log)(void* context, int level, tenure_slice line);
  void* context;
} tenure_replica_options;
void tenure_replica_options_init(tenure_replica_options* options, size_t size);

// Starts one replica of a service. If its name is in the setting "cluster", this process also runs
// that member. Returns without waiting for the other members.
tenure_code tenure_start_replica(const tenure_replica_options* options,
                                 tenure_coordinator** coordinator, tenure_error** error);

// TENURE_OK if all is well. Otherwise the error says what is missing. Blocks for up to twice
// `timeout_ms`. `can_grant` gets whether the cluster could grant a lock now, and `passes_probe` the
// answer for a platform's readiness probe. They can differ for a replica, and may be NULL.
tenure_code tenure_check_ready(tenure_coordinator* coordinator, int64_t timeout_ms, bool* can_grant,
                               bool* passes_probe, tenure_error** error);

// Takes the first step of tenure_shutdown, and returns at once: it cancels all waits, and fires the
// stop signals. Later locks, campaigns and operations end with TENURE_CANCELLED. It releases
// nothing, but the stop signal of a term or a partition starts its drain timeout. Call it before
// you join threads of your own that may be waiting for a lock, and call tenure_shutdown afterwards.
tenure_code tenure_cancel_waits(tenure_coordinator* coordinator, tenure_error** error);
// Cancels all waits, fires the stop signals, and waits for running work. That is each term with a
// callback, each partition, each attempt and each `scoped` lock. Then it releases all that is held,
// and lets a replica's member leave. Later locks, campaigns and operations end with
// TENURE_CANCELLED, so first drain your requests. Blocks for up to `limit_ms`.
//
// After half of that time, the guards turn invalid, and the error names the work. All that is held
// then stays held until the work has ended. After other errors, others may have to wait until the
// leases end. With TENURE_FOREVER, the guards turn invalid after 10 s, and the wait goes on.
//
// It cannot wait for work of the calling thread. It then defers the release in the same way, and
// returns TENURE_FAILED_PRECONDITION. An attempt belongs to the thread that got it. It does wait
// for a release or an outcome that tenure_unlock_start or tenure_finish_start has begun.
tenure_code tenure_shutdown(tenure_coordinator* coordinator, int64_t limit_ms,
                            tenure_error** error);
// Stops a replica's member at once, and waits for `log`. So free neither a replica nor a
// coordinator with a `log` in the callback of a signal.
// The connection closes with the last handle that uses it, whose free
// function waits up to a second for the last releases.
void tenure_coordinator_free(tenure_coordinator* coordinator);

// ---- Guards

// What this process holds: a lock, a term as the leader, a partition or an attempt. No function of
// this section uses the network.
typedef struct tenure_guard tenure_guard;
// The fencing token, which is higher than that of each earlier holder, and below 2^53. Send it with
// every read and write, and let the receiver refuse lower ones (docs/use/fencing.md).
uint64_t tenure_guard_token(const tenure_guard* guard);
// The number to send instead of the token under a shared lock: all present readers have the same.
// For other guards it is the token.
uint64_t tenure_guard_fence(const tenure_guard* guard);
// TENURE_OK while the guard certainly holds, also right after a pause of the process. Otherwise the
// error says why not. Costs two clock readings.
tenure_code tenure_guard_check(const tenure_guard* guard, tenure_error** error);
// True if the guard is that of a lock which the cluster certainly still keeps for this process.
// Unlike tenure_guard_check, it stays true when tenure_shutdown has only made the guard invalid. So
// at the end of a `scoped` block, it says whether the lock has protected the whole block.
bool tenure_guard_holds_lock(const tenure_guard* guard);
// How long the guard still holds without another renewal of the lease, and without
// tenure_guard_extend. 0 if it does not hold. It leaves an attempt's deadline out.
int64_t tenure_guard_remaining_ms(const tenure_guard* guard);
// Says that the work makes progress: the guard's `hold_limit_ms` begins again. Before a long step,
// pass `at_least_ms`, which replaces a shorter limit until the next call. Otherwise pass 0. Returns
// what tenure_guard_check would, so a late call fails. Without a limit, it changes nothing.
tenure_code tenure_guard_extend(const tenure_guard* guard, int64_t at_least_ms,
                                tenure_error** error);
// Fires when the guard is lost, but not when you release it.
const tenure_signal* tenure_guard_lost(const tenure_guard* guard);
// Fires when the work should end. A term or a partition may still be held then, so the work can
// finish its last write. For a lock or an attempt, it fires at the loss.
const tenure_signal* tenure_guard_stop(const tenure_guard* guard);
// Sleeps between two rounds of work, for `timeout_ms` at most. Returns true if the work should end.
bool tenure_guard_await_stop(const tenure_guard* guard, int64_t timeout_ms);
// Releases the lock in the background, unless it is released already.
void tenure_guard_free(tenure_guard* guard);

// ---- Locks (mutex.h)

typedef struct tenure_lock_options {
  size_t size;
  bool shared;                  // many can share the lock; false
  int64_t wait_ms;              // 0 tries once; TENURE_FOREVER
  const tenure_signal* cancel;  // ends the wait with TENURE_CANCELLED
  tenure_slice value;           // text for people who inspect the lock
  // Names one user of the coordinator, such as a thread. An owner that shares a lock cannot also
  // ask for it exclusively.
  tenure_slice owner;
  int64_t lock_delay_ms;  // how long the lock stays closed after this holder has lost it; 0
  // tenure_lock_start waits this long for the call's end, before it returns; 0. That costs less
  // than a wait for the call's signal.
  int64_t block_ms;
  // Ends the lock of a holder that hangs. If this much time passes after the grant, or after the
  // last tenure_guard_extend, the guard is lost, and the library releases the lock. It is refused
  // together with `lock_delay_ms`. The default is 0, for no limit
  // (docs/use/sessions.md, A holder that hangs).
  int64_t hold_limit_ms;
  // The lock covers one block of the calling thread's code, as in C++'s WithLock; false.
  // tenure_shutdown then waits until you have released it.
  bool scoped;
  // The id for tenure_guard_reserve. If the lock is reserved under it already, this call goes ahead
  // of the queue. For exclusive locks only.
  tenure_slice reservation;
  // Fails with TENURE_NOT_FOUND unless the lock is still reserved under that id; false.
  bool must_be_reserved;
} tenure_lock_options;
void tenure_lock_options_init(tenure_lock_options* options, size_t size);

// Takes the lock, and blocks meanwhile. Costs one round trip if the lock is free. After an error,
// the caller holds nothing.
//   TENURE_ABORTED      The wait is over, and the message says who holds the lock
//   TENURE_UNAVAILABLE  No cluster answered within the wait
tenure_code tenure_lock(tenure_coordinator* coordinator, tenure_slice name,
                        const tenure_lock_options* options, tenure_guard** guard,
                        tenure_error** error);
// Releases the lock, and waits for the cluster's answer. Free the guard afterwards.
//   TENURE_NOT_FOUND          The lock had been lost
//   TENURE_DEADLINE_EXCEEDED  No answer came. The release goes on in the background
tenure_code tenure_unlock(tenure_guard* guard, int64_t timeout_ms, tenure_error** error);
// For the next `lasts_ms`, at most 24 hours, the lock is granted only to calls that name the
// guard's `reservation`, or to nobody if it has none. That outlives the guard and its process. Zero
// ends the reservation (docs/use/locks.md, Reservations). Cost and errors are those of
// tenure_unlock.
//   TENURE_UNIMPLEMENTED  The backend has no reservations, or the machine version is below 7
tenure_code tenure_guard_reserve(tenure_guard* guard, int64_t lasts_ms, int64_t timeout_ms,
                                 tenure_error** error);

// The holders of a lock: none, one, or the first 100 readers by token.
typedef struct tenure_holders tenure_holders;
size_t tenure_holders_count(const tenure_holders* holders);
// Each returns zero or an empty slice unless `index` is below the count.
uint64_t tenure_holders_token(const tenure_holders* holders, size_t index);
tenure_slice tenure_holders_value(const tenure_holders* holders, size_t index);
tenure_slice tenure_holders_label(const tenure_holders* holders, size_t index);
void tenure_holders_free(tenure_holders* holders);

// Reads who holds the lock. Costs one round trip. The answer can be out of date when it arrives, so
// let only a guard decide whether to act.
tenure_code tenure_get_holders(tenure_coordinator* coordinator, tenure_slice name,
                               int64_t timeout_ms, tenure_holders** holders, tenure_error** error);

// ---- Elections (elector.h, election.h)

typedef struct tenure_leader tenure_leader;
tenure_slice tenure_leader_value(const tenure_leader* leader);
tenure_slice tenure_leader_label(const tenure_leader* leader);
uint64_t tenure_leader_term(const tenure_leader* leader);
void tenure_leader_free(tenure_leader* leader);

// Reads who leads. `*leader` is NULL if nobody does. Costs one round trip.
tenure_code tenure_get_leader(tenure_coordinator* coordinator, tenure_slice election,
                              int64_t timeout_ms, tenure_leader** leader, tenure_error** error);

// Follows the leader of an election, without being a candidate.
typedef struct tenure_observer tenure_observer;
tenure_code tenure_observer_new(tenure_coordinator* coordinator, tenure_slice election,
                                tenure_observer** observer, tenure_error** error);
// The first call gives the present leader. Each later call waits for the next change. `*leader` is
// NULL if nobody leads. `cancel` may be NULL. A new call cancels a pending one. A change that you
// have not taken from its tenure_call comes again.
//   TENURE_ABORTED  Nothing changed within `wait_ms`
tenure_code tenure_observer_next(tenure_observer* observer, int64_t wait_ms,
                                 const tenure_signal* cancel, tenure_leader** leader,
                                 tenure_error** error);
// Whether changes before the last result were missed. The cluster keeps the last 32, and none after
// a recovery or a restore.
bool tenure_observer_gap(const tenure_observer* observer);
void tenure_observer_free(tenure_observer* observer);

// Each callback may be NULL. Each runs on a thread of the elector, and may block.
typedef struct tenure_elector_options {
  size_t size;
  tenure_slice value;        // what observers see of the leader, such as its address
  uint32_t priority;         // from 0 to 255; the highest candidate is elected first
  int64_t drain_timeout_ms;  // how long the term stays valid after its stop signal; 10 s
  int64_t restart_delay_ms;  // the least time between the beginnings of two terms; 1 s
  // Runs for each term, and should return soon after the guard's stop signal. Then the elector
  // resigns, and campaigns again. An error goes to `on_error`. Without `lead`, a term lasts until
  // its stop signal. An elector without `lead`, `on_start` and `on_stop` ignores the grace.
  tenure_code (*lead)(void* context, const tenure_guard* term, tenure_error** error);
  // Gets each new leader, and NULL when a term ends. It gets this elector only while that leads.
  // The elector resigns without waiting for it, so stop your work in `on_stop`.
  void (*on_leader)(void* context, const tenure_leader* leader);
  // Gets each error, such as an unreachable cluster. Errors are dropped while 1,024 wait. If it is
  // NULL, they go to the log (docs/reference/logs.md).
  void (*on_error)(void* context, const tenure_error* error);
  void* context;
  // Runs once, after the last of the other callbacks, if tenure_elector_new has succeeded.
  void (*free_context)(void* context);
  // In place of `lead`, for work that runs on threads of your own. `on_start` runs when a term
  // begins, and should return once it has started the work. `on_stop` follows on the same thread,
  // when the guard's stop signal has fired. An error of `on_start` fires that signal. `on_stop`
  // should return once the work has ended, because the elector then resigns. The guard lives until
  // then. Errors go to `on_error`.
  tenure_code (*on_start)(void* context, const tenure_guard* term, tenure_error** error);
  tenure_code (*on_stop)(void* context, tenure_error** error);
  // As in tenure_lock_options, for each term. The elector campaigns again only when `lead` or
  // `on_stop` has returned.
  int64_t hold_limit_ms;
  int64_t ttl_ms;  // of a session that only this elector uses; 0, for the coordinator's session
} tenure_elector_options;
void tenure_elector_options_init(tenure_elector_options* options, size_t size);

// Campaigns until it is stopped or freed.
typedef struct tenure_elector tenure_elector;
// Returns at once, and starts up to three threads. The callbacks may use `*elector` until
// tenure_elector_free returns.
tenure_code tenure_elector_new(tenure_coordinator* coordinator, tenure_slice election,
                               const tenure_elector_options* options, tenure_elector** elector,
                               tenure_error** error);
// The fencing token of this process's term, while it certainly leads. Otherwise 0. Does not use the
// network.
uint64_t tenure_elector_term(const tenure_elector* elector);
// tenure_guard_remaining_ms and tenure_guard_extend for this process's term. Between terms, they
// give 0 and TENURE_FAILED_PRECONDITION.
int64_t tenure_elector_remaining_ms(const tenure_elector* elector);
tenure_code tenure_elector_extend(const tenure_elector* elector, int64_t at_least_ms,
                                  tenure_error** error);
// The leader that the elector has last heard of, or NULL. Use it to redirect clients, not to decide
// whether to act.
tenure_code tenure_elector_leader(const tenure_elector* elector, tenure_leader** leader,
                                  tenure_error** error);
// Ends this process's term or campaign, and returns at once. The elector campaigns again
// `stay_out_ms` after it has resigned.
void tenure_elector_step_down(tenure_elector* elector, int64_t stay_out_ms);
// TENURE_OK while the elector works, also in an outage. Otherwise the error says why it has ended:
// a stop, a shutdown, or a name or an option that is not allowed.
tenure_code tenure_elector_check(const tenure_elector* elector, tenure_error** error);
// Ends the elector for good. Fires the term's stop signal, waits for the callbacks to return, and
// resigns. The term stays valid meanwhile. Other threads may go on using the handle.
//
// Inside one of its own callbacks, or in that of a signal, it returns at once. A later call from
// elsewhere waits for the callbacks.
void tenure_elector_stop(tenure_elector* elector);
// Stops the elector, and frees it. Meanwhile the term's guard stays valid, but the elector itself
// reports no term, and extends none.
//
// Inside one of its own callbacks, or in that of a signal, it returns at once. Its callbacks then
// end in the background, and `free_context` says when.
void tenure_elector_free(tenure_elector* elector);

// ---- Idempotent operations (idempotency.h)

typedef struct tenure_begin_options {
  size_t size;
  int64_t wait_ms;              // how long to wait for another caller's attempt; 30 s
  const tenure_signal* cancel;  // ends the wait with TENURE_CANCELLED
  int64_t deadline_ms;          // after this time another caller may take over; TENURE_FOREVER
  int64_t retention_ms;         // how long the cluster keeps the outcome; 24 hours
  tenure_slice lock;            // the name of a lock to hold during the attempt; none
} tenure_begin_options;
void tenure_begin_options_init(tenure_begin_options* options, size_t size);

// The right to carry out an operation.
typedef struct tenure_attempt tenure_attempt;
// Begins the operation, or waits for its outcome. Costs one round trip. On success, you get one of
// two things, and the other is NULL:
// - `*response`: the operation is done, and this is its stored response.
// - `*attempt`: carry the operation out, and call tenure_finish.
//
// The operation runs again if its process dies before tenure_finish. So record its unique key with
// your write (docs/use/idempotency.md). A stored failure comes as this call's error. Other errors:
//   TENURE_ALREADY_EXISTS  The key was begun with another fingerprint
//   TENURE_ABORTED         The wait is over, and another caller still runs the operation
tenure_code tenure_begin(tenure_coordinator* coordinator, tenure_slice scope, tenure_slice key,
                         tenure_slice fingerprint, const tenure_begin_options* options,
                         tenure_attempt** attempt, tenure_bytes** response, tenure_error** error);
const tenure_guard* tenure_attempt_guard(const tenure_attempt* attempt);
// The key to store with your write, or to pass on to another service: 32 hexadecimal digits, which
// depend on the scope and the key.
tenure_slice tenure_attempt_unique_key(const tenure_attempt* attempt);
// 1 for the first attempt at this key, 2 for the second, and so on.
uint64_t tenure_attempt_number(const tenure_attempt* attempt);
// The last checkpoint of an earlier attempt. Empty if there is none.
tenure_slice tenure_attempt_recovery_point(const tenure_attempt* attempt);
// Stores the attempt's progress for a caller that may take over. Costs one round trip.
//   TENURE_ABORTED  Another caller has taken over, so stop
tenure_code tenure_checkpoint(tenure_attempt* attempt, tenure_slice point, int64_t timeout_ms,
                              tenure_error** error);
// Ends the attempt with `response`, or with `failure` if that is not NULL. Costs one round trip.
// Returns what your caller should get: TENURE_OK, or that failure. Free the attempt afterwards.
//
// A failure is stored if a retry would repeat it: INVALID_ARGUMENT, NOT_FOUND, ALREADY_EXISTS,
// PERMISSION_DENIED, FAILED_PRECONDITION, OUT_OF_RANGE, UNIMPLEMENTED. After any other failure, the
// next caller may try.
//   TENURE_DEADLINE_EXCEEDED, TENURE_UNKNOWN  The outcome may not be stored. Begin again to learn
//                                             it
//   TENURE_INTERNAL                           The outcome is above 64 KiB. This failure is stored
//                                             in its place, so the operation does not run again
tenure_code tenure_finish(tenure_attempt* attempt, tenure_slice response,
                          const tenure_error* failure, tenure_error** error);
// Abandons the attempt in the background, unless it is finished.
void tenure_attempt_free(tenure_attempt* attempt);

// The SHA-256 of `request` in 64 hexadecimal digits. A fingerprint has at most 512 bytes, so use
// this for longer requests.
tenure_code tenure_fingerprint(tenure_slice request, tenure_bytes** fingerprint,
                               tenure_error** error);

// ---- Shared values (shared_value.h)
//
// On "k8s://", and below machine version 6, each call gives TENURE_UNIMPLEMENTED.

typedef struct tenure_value tenure_value;
tenure_slice tenure_value_bytes(const tenure_value* value);
uint64_t tenure_value_revision(const tenure_value* value);   // of the last write; 0: it is absent
tenure_slice tenure_value_label(const tenure_value* value);  // of the writer's coordinator
void tenure_value_free(tenure_value* value);

// Reads the present value, which is not NULL even if it is absent. Costs one linearizable read.
tenure_code tenure_get_value(tenure_coordinator* coordinator, tenure_slice name, int64_t timeout_ms,
                             tenure_value** value, tenure_error** error);

#define TENURE_ANY_REVISION UINT64_MAX
typedef struct tenure_write_options {
  size_t size;
  // Writes only if the value has this revision, or with 0 if it is absent; TENURE_ANY_REVISION.
  uint64_t if_revision;
  // Writes only while this exclusive lock, term or partition is held; NULL, for no such condition.
  const tenure_guard* if_held;
  int64_t timeout_ms;  // 5 s
} tenure_write_options;
void tenure_write_options_init(tenure_write_options* options, size_t size);

// Checks the conditions and writes, in one step. Costs one round trip. `revision` gets the value's
// new revision, and may be NULL.
//   TENURE_FAILED_PRECONDITION  `if_held` has ended, or is shared
//   TENURE_ABORTED              The value's revision is not `if_revision`
//   TENURE_UNAVAILABLE          The write has timed out behind earlier calls, and is dropped
//   TENURE_DEADLINE_EXCEEDED    No answer came. The write goes on in the background
tenure_code tenure_set_value(tenure_coordinator* coordinator, tenure_slice name, tenure_slice bytes,
                             const tenure_write_options* options, uint64_t* revision,
                             tenure_error** error);
// Makes the value absent, if it is not already. Cost and errors are those of tenure_set_value.
tenure_code tenure_erase_value(tenure_coordinator* coordinator, tenure_slice name,
                               const tenure_write_options* options, tenure_error** error);

// Like tenure_observer_new and tenure_observer_next, for a value. The cluster keeps only its last
// change.
tenure_code tenure_observer_new_value(tenure_coordinator* coordinator, tenure_slice name,
                                      tenure_observer** observer, tenure_error** error);
tenure_code tenure_observer_next_value(tenure_observer* observer, int64_t wait_ms,
                                       const tenure_signal* cancel, tenure_value** value,
                                       tenure_error** error);

// ---- Work groups (work_group.h)

typedef struct tenure_group_options {
  size_t size;
  uint32_t partitions;      // from 1 to 65,536, the same for all members; no default
  uint32_t weight;          // members get partitions in proportion to this; 1
  uint32_t partitions_max;  // the most that this member takes; all
  tenure_slice id;          // names this member across restarts, such as its host
  tenure_slice value;       // what observers see of this member
  int64_t ttl_ms;           // of the member's own session, not the coordinator's; 10 s
  // How long a partition stays valid after its stop signal; 10 s. It moves when its work has ended.
  int64_t drain_timeout_ms;
  int64_t restart_delay_ms;     // the pause after work that ends before its stop signal; 1 s
  const tenure_signal* cancel;  // makes the member leave
  // Runs for each partition that this member gets, each time on a new thread. It should return soon
  // after the guard's stop signal. An error goes to `on_error`. After three in a row, another
  // member tries. Give either this or `on_start`.
  tenure_code (*work)(void* context, uint32_t number, const tenure_guard* partition,
                      tenure_error** error);
  // Gets each error that does not end the call, as in tenure_elector_options. May be NULL.
  void (*on_error)(void* context, const tenure_error* error);
  void* context;
  // As in tenure_lock_options, for each partition. This member takes a lost partition again only
  // when its `work` has returned.
  int64_t hold_limit_ms;
  int64_t grace_ms;  // as in tenure_open_options, for each partition; 5 s
  // In place of `work`, for work that needs no thread of its own. It gets each partition on the
  // thread of tenure_group_run, and should return at once. The guard is yours: pass it to
  // tenure_partition_end when the work has ended.
  void (*on_start)(void* context, uint32_t number, tenure_guard* partition);
} tenure_group_options;
void tenure_group_options_init(tenure_group_options* options, size_t size);

// Joins the group, and blocks until the member has left and all callbacks have returned. Returns
// TENURE_OK if `cancel` made it leave. It joins again after a lost session or an outage. With
// `on_start`, each partition has then been ended or lost. You must still end a lost one.
//   TENURE_FAILED_PRECONDITION  The group has another number of partitions
//   TENURE_CANCELLED            The coordinator was shut down
tenure_code tenure_group_run(tenure_coordinator* coordinator, tenure_slice group,
                             const tenure_group_options* options, tenure_error** error);
// Says that the work on a partition from `on_start` has ended, and frees the guard. `failure`
// counts as an error of `work`, and may be NULL. `on_error` gets it only while tenure_group_run
// runs. It waits for a callback on the partition's signals, so hold no mutex that such a one takes.
void tenure_partition_end(tenure_guard* partition, const tenure_error* failure);
// The partition of `key`. It is the same in every language and every release.
tenure_code tenure_partition_of(tenure_slice key, uint32_t partitions, uint32_t* number,
                                tenure_error** error);

// ---- For administrators and tests (admin.h)
//
// Each blocks for one round trip.

// Takes a lock from the holder with `token`. That holder's guard is lost, and names `reason`.
//   TENURE_NOT_FOUND  No holder has that token
tenure_code tenure_break_lock(tenure_coordinator* coordinator, tenure_slice name, uint64_t token,
                              tenure_slice reason, int64_t timeout_ms, tenure_error** error);
// The same for the leader of an election.
tenure_code tenure_break_term(tenure_coordinator* coordinator, tenure_slice election, uint64_t term,
                              tenure_slice reason, int64_t timeout_ms, tenure_error** error);
// Deletes the outcome of a key, if it has one. The operation can then run again.
//   TENURE_FAILED_PRECONDITION  A caller runs the operation, or waits for it
tenure_code tenure_forget(tenure_coordinator* coordinator, tenure_slice scope, tenure_slice key,
                          int64_t timeout_ms, tenure_error** error);

// ---- Calls that do not block
//
// Each function with `_start` begins the call of that name, and returns at once. It needs no
// thread. When the call's signal has fired, check the call, and take its result.

// A call that is under way, or its result.
typedef struct tenure_call tenure_call;
tenure_code tenure_lock_start(tenure_coordinator* coordinator, tenure_slice name,
                              const tenure_lock_options* options, tenure_call** call,
                              tenure_error** error);
tenure_code tenure_unlock_start(tenure_guard* guard, int64_t timeout_ms, tenure_call** call,
                                tenure_error** error);
tenure_code tenure_guard_reserve_start(tenure_guard* guard, int64_t lasts_ms, int64_t timeout_ms,
                                       tenure_call** call, tenure_error** error);
tenure_code tenure_get_holders_start(tenure_coordinator* coordinator, tenure_slice name,
                                     int64_t timeout_ms, tenure_call** call, tenure_error** error);
tenure_code tenure_get_leader_start(tenure_coordinator* coordinator, tenure_slice election,
                                    int64_t timeout_ms, tenure_call** call, tenure_error** error);
// Also for the observer of a value.
tenure_code tenure_observer_next_start(tenure_observer* observer, int64_t wait_ms,
                                       const tenure_signal* cancel, tenure_call** call,
                                       tenure_error** error);
tenure_code tenure_begin_start(tenure_coordinator* coordinator, tenure_slice scope,
                               tenure_slice key, tenure_slice fingerprint,
                               const tenure_begin_options* options, tenure_call** call,
                               tenure_error** error);
tenure_code tenure_checkpoint_start(tenure_attempt* attempt, tenure_slice point, int64_t timeout_ms,
                                    tenure_call** call, tenure_error** error);
tenure_code tenure_finish_start(tenure_attempt* attempt, tenure_slice response,
                                const tenure_error* failure, tenure_call** call,
                                tenure_error** error);
tenure_code tenure_get_value_start(tenure_coordinator* coordinator, tenure_slice name,
                                   int64_t timeout_ms, tenure_call** call, tenure_error** error);
// Its result is a tenure_value with only the new revision.
tenure_code tenure_set_value_start(tenure_coordinator* coordinator, tenure_slice name,
                                   tenure_slice bytes, const tenure_write_options* options,
                                   tenure_call** call, tenure_error** error);
tenure_code tenure_erase_value_start(tenure_coordinator* coordinator, tenure_slice name,
                                     const tenure_write_options* options, tenure_call** call,
                                     tenure_error** error);
// Asks only whether the cluster could grant a lock, also on a replica.
tenure_code tenure_check_ready_start(tenure_coordinator* coordinator, int64_t timeout_ms,
                                     tenure_call** call, tenure_error** error);

const tenure_signal* tenure_call_done(const tenure_call* call);
// What the blocking form would have returned. TENURE_FAILED_PRECONDITION before the call is done.
tenure_code tenure_call_check(const tenure_call* call, tenure_error** error);
// Each gives its part of the result once. Otherwise it returns NULL.
tenure_guard* tenure_call_take_guard(tenure_call* call);
tenure_holders* tenure_call_take_holders(tenure_call* call);
tenure_leader* tenure_call_take_leader(tenure_call* call);
tenure_attempt* tenure_call_take_attempt(tenure_call* call);
tenure_bytes* tenure_call_take_response(tenure_call* call);
tenure_value* tenure_call_take_value(tenure_call* call);
// Cancels a wait, and releases a lock or an attempt that you have not taken. An unlock, a
// checkpoint, a finish or a write goes on in the background.
void tenure_call_free(tenure_call* call);

#ifdef __cplusplus
}  // extern "C"
#endif

#endif  // TENURE_C_H_
