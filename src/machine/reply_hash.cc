// Adds replies and events to the state hash.
#include <string>
#include <variant>
#include <vector>

#include "machine/core.h"

namespace tenure::machine {
namespace {

class Hasher {
 public:
  explicit Hasher(StateHash& hash) : hash_(hash) {}

  template <typename... Fields>
  void operator()(const Fields&... fields) const {
    (Add(fields), ...);
  }
  // Hashes `field` unless it equals `usual`, its default. Used for fields that later versions
  // added, so that the hashes of older logs stay unchanged.
  template <typename T>
  void Unless(const T& usual, const T& field) const {
    if (field != usual) Add(field);
  }

 private:
  template <typename T>
  void Add(const T& field) const {
    hash_.Add(static_cast<std::uint64_t>(field));
  }
  void Add(const std::string& field) const { hash_.AddBytes(field); }
  void Add(const SeatRange& seats) const { (*this)(seats.first, seats.count); }
  void Add(const WaitingOwner& waiting) const {
    (*this)(waiting.session, waiting.owner, waiting.lock);
  }
  void Add(const Hindrance& hindrance) const {
    if (hindrance.kind != Hindrance::Kind::kNone) (*this)(hindrance.kind, hindrance.lock);
  }
  void Add(const Change& change) const {
    (*this)(change.revision, change.kind, change.token, change.session, change.value);
    for (const LockHolder& holder : change.shared_by) Add(holder.token);
    if (!change.lock.empty()) (*this)(change.lock, change.permits, change.seat, change.owner);
  }
  template <typename T>
  void Add(const std::vector<T>& fields) const {
    for (const T& field : fields) Add(field);
  }

  StateHash& hash_;
};

// Hashes a reply's result. The last overload ignores the results that are not listed here, such as
// those of reads, which bypass the log and the hash.
struct ResultHasher {
  Hasher add;

  void operator()(const SessionOpened& r) const { add(r.session, r.ttl_ns); }
  void operator()(const SessionRenewed& r) const { add(r.attempt, r.ttl_ns); }
  void operator()(const LockGranted& r) const {
    add(r.token);
    if (r.fence != 0 || r.seat != 0) add(r.fence, r.seat);
    add.Unless(std::uint64_t{1}, r.holds);
    add(r.fences, r.seats);
  }
  void operator()(const LockReleased& r) const { add.Unless(std::uint64_t{0}, r.holds); }
  void operator()(const LockQueued& r) const {
    add(r.ahead, r.holder.token, r.held_back_ns);
    add.Unless(std::string(), r.name);
    add.Unless(Revision{0}, r.delay);
    add(r.hindrance);
  }
  void operator()(const LockHeld& r) const {
    add(r.waiting, r.holder.token, r.held_back_ns);
    add.Unless(std::string(), r.name);
    add.Unless(Revision{0}, r.delay);
    add(r.hindrance);
  }
  void operator()(const WaitCancelled& r) const { add(r.hindrance); }
  void operator()(const Deadlock& r) const { add(r.cycle); }
  void operator()(const AttemptStarted& r) const { add(r.token, r.attempts, r.point); }
  void operator()(const AttemptInProgress& r) const {
    add(r.holder.token, r.ends_in_ns, r.ahead, r.held_back_ns);
    add.Unless(Revision{0}, r.delay);
    add(r.hindrance);
  }
  void operator()(const OperationDone& r) const { add(r.failed, r.expires_in_ns, r.response); }
  void operator()(const AttemptExtended& r) const { add(r.ends_in_ns); }
  void operator()(const Observed& r) const { add(r.holder.token, r.gap, r.changes); }
  void operator()(const ValueWritten& r) const { add(r.revision); }
  template <typename T>
  void operator()(const T&) const {}
};

struct BodyHasher {
  Hasher add;

  void operator()(const LockGrantedEvent& e) const {
    add(e.acquire, e.token, e.name, e.fences, e.seats);
  }
  void operator()(const WaitEndedEvent& e) const { add(e.acquire, e.reason, e.name, e.hindrance); }
  // Does not hash the event's `by` text. After a break, BreakLock has already hashed that text.
  void operator()(const LockLostEvent& e) const { add(e.acquire, e.token, e.name); }
  void operator()(const ChangedEvent& e) const { add(e.observe, e.gap, e.name, e.change); }
  void operator()(const AttemptStartedEvent& e) const { add(e.begin, e.token, e.key, e.point); }
  void operator()(const OperationEndedEvent& e) const { add(e.begin, e.key); }
  void operator()(const SessionEndedEvent& e) const { add(e.reason); }
};

}  // namespace

void AddSeats(const std::vector<SeatRange>& seats, StateHash& hash) { Hasher{hash}(seats); }

void AddReply(const Reply& reply, bool with_message, StateHash& hash) {
  hash.Add(static_cast<std::uint64_t>(reply.code) << 32 | reply.result.index());
  hash.Add(reply.revision);
  if (with_message && !reply.message.empty()) hash.AddBytes(reply.message);
  std::visit(ResultHasher{Hasher(hash)}, reply.result);
}

void AddEvent(const SessionEvent& event, StateHash& hash) {
  hash.Add(event.session);
  hash.Add(event.revision);
  hash.Add(event.body.index());
  std::visit(BodyHasher{Hasher(hash)}, event.body);
}

}  // namespace tenure::machine
