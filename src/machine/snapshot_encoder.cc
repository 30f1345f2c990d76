#include <algorithm>
#include <deque>
#include <limits>
#include <optional>
#include <utility>
#include <variant>

#include "codec/encoder.h"
#include "machine/codec.h"
#include "machine/fields.h"
#include "machine/impl.h"
#include "machine/snapshot.h"
#include "machine/state_hash.h"

namespace tenure::machine {
namespace {

// Walks all that the machine has, in the order of keys that stay what they are while it changes.
// What the walk meets is written unless it was saved before; what was saved is written instead, one
// for one, and whatever of it is left at the end.
class Walk final : public SnapshotEncoder, public BeforeImages {
 public:
  explicit Walk(Machine::Impl* machine) : machine_(machine) {
    Core& core = machine_->core;
    core.frozen = this;
    ++core.epoch;
    Append(codec::EncodeAlternative(StoredHeader{core, core.hash.value()}));
  }
  ~Walk() override { Detach(); }

  void Save(SessionState& session) override { saved_.emplace_back(session); }
  void Save(KeptEvent& event) override { saved_.emplace_back(Encode(event)); }
  void Save(Lock& lock) override { saved_.emplace_back(Encode(lock)); }
  void Save(Wait& wait) override { saved_.emplace_back(Encode(wait)); }

  void Abandon() override {
    machine_ = nullptr;
    broken_ = true;
  }

  absl::Status status() const override {
    if (!broken_) return absl::OkStatus();
    return absl::AbortedError("the state machine went before its snapshot was read to the end");
  }

  bool Next(std::size_t bytes_max, std::string* chunk) override {
    chunk->clear();
    if (broken_) return false;
    while (buffer_.size() - taken_ < bytes_max && !done_) Step();
    const std::size_t size = std::min(bytes_max, buffer_.size() - taken_);
    chunk->assign(buffer_, taken_, size);
    taken_ += size;
    if (taken_ * 2 >= buffer_.size()) {
      buffer_.erase(0, taken_);
      taken_ = 0;
    }
    return size > 0;
  }

 private:
  static constexpr std::size_t kSlotBytesPerRecord = 16'384;
  static constexpr WaitOrder::Place kFirst{std::numeric_limits<int>::min(), 0};

  void Detach() {
    if (machine_ == nullptr) return;
    machine_->core.frozen = nullptr;
    machine_ = nullptr;
  }

  // Takes one thing into the buffer, or passes one.
  void Step() {
    if (writing_.has_value()) return GoOnWithWindow();
    if (machine_ != nullptr && (StepSession() || StepLock())) return;
    Detach();  // all that is left was saved
    if (!saved_.empty()) return TakeSaved();
    Append(codec::EncodeAlternative(StoredTrailer{records_, hash_.value()}));
    done_ = true;
  }

  // False after the last session.
  bool StepSession() {
    if (!sessions_) return false;
    // Null at first, and if it was forgotten since the last step; then all of it was saved.
    if (Session* const session = machine_->sessions.Find(session_)) {
      const auto event = session->events.upper_bound(event_);
      if (event != session->events.end()) {
        event_ = event->first;
        Take(event->second);
        return true;
      }
    }
    Session* const next = machine_->sessions.NextAfter(session_);
    sessions_ = next != nullptr;
    if (!sessions_) return false;
    session_ = next->id;
    event_ = 0;
    Take<SessionState>(*next);
    return true;
  }

  // False after the last lock.
  bool StepLock() {
    const LockTable& table = machine_->locks.table();
    if (Lock* const lock = table.Find({kind_, name_})) {
      if (Wait* const wait = NextWait(*lock)) {
        Take(*wait);
        return true;
      }
    }
    Lock* const next = table.NextAfter({kind_, name_});
    if (next == nullptr) return false;
    kind_ = next->kind;
    name_ = next->name;
    waits_ = 0;
    wait_ = kFirst;
    Take(*next);
    return true;
  }
  // The next of the lock's queue, then of its observers, then of its shares.
  Wait* NextWait(const Lock& lock) {
    for (; waits_ < 2; ++waits_, wait_ = kFirst) {
      if (waits_ == 1 && lock.history == nullptr) continue;
      const Waits& waits = waits_ == 0 ? lock.queue : lock.history->observers;
      const auto next = waits.upper_bound(wait_);
      if (next == waits.end()) continue;
      wait_ = WaitOrder::Of(*next);
      return next->get();
    }
    if (lock.shares == nullptr) return nullptr;
    const auto next = lock.shares->holders.upper_bound(wait_.second);
    if (next == lock.shares->holders.end()) return nullptr;
    wait_.second = next->first;
    return next->second.get();
  }

  // Encodes a thing, or, if it was saved already or came to be later, something that was saved.
  template <typename T>
  void Take(T& thing) {
    if (thing.epoch == machine_->core.epoch) return TakeSaved();
    thing.epoch = machine_->core.epoch;
    if constexpr (std::is_same_v<T, SessionState>) {
      Begin(thing);
    } else {
      Append(Encode(thing));
    }
  }
  void TakeSaved() {
    if (saved_.empty()) return;
    auto first = std::move(saved_.front());
    saved_.pop_front();
    if (auto* const session = std::get_if<SessionState>(&first)) {
      Begin(std::move(*session));
    } else {
      Append(std::get<std::string>(first));
    }
  }
  void Begin(SessionState state) {
    Append(codec::EncodeAlternative(StoredSession{state, state.window.floor()}));
    writing_ = std::move(state);
    slot_ = 0;
  }
  void GoOnWithWindow() {
    StoredWindow window{writing_->id, {}};
    std::size_t bytes = 0;
    std::unique_ptr<const Reply> reply;
    while (bytes < kSlotBytesPerRecord) {
      if (!writing_->window.Next(slot_, &slot_, &reply)) {
        writing_.reset();
        break;
      }
      window.slots.push_back({slot_, reply == nullptr ? "" : EncodeReply(*reply)});
      bytes += window.slots.back().reply.size() + 16;
    }
    if (bytes > 0) Append(codec::EncodeAlternative(window));
  }

  static std::string Encode(const KeptEvent& event) {
    return codec::EncodeAlternative(event.event, kStoredEvent);
  }
  static std::string Encode(Lock& lock) {
    StoredLock stored{lock, lock.held.session == nullptr ? 0 : lock.held.session->id};
    if (lock.key() != nullptr && lock.key()->with != nullptr) stored.with = lock.key()->with->name;
    return codec::EncodeAlternative(stored);
  }
  static std::string Encode(Wait& wait) {
    return codec::EncodeAlternative(
        StoredWait{wait, wait.session->id, wait.lock->kind, wait.lock->name,
                   wait.set == nullptr ? 0 : static_cast<std::uint32_t>(wait.set->size())});
  }
  void Append(absl::string_view record) {
    codec::AppendField(kRecordTag >> 3, record, &buffer_);
    hash_.AddBytes(record);
    ++records_;
  }

  Machine::Impl* machine_;  // null once the walk is over
  bool broken_ = false;
  bool done_ = false;
  bool sessions_ = true;                 // the walk is at them
  SessionId session_ = 0;                // the last one
  Revision event_ = 0;                   // of its events
  ObjectKind kind_ = ObjectKind::kLock;  // of the last lock, and its name
  std::string name_;
  int waits_ = 0;  // 0: its queue; 1: its observers; 2: its shares, by their tokens
  WaitOrder::Place wait_ = kFirst;
  std::deque<std::variant<SessionState, std::string>> saved_;
  // The session whose window is being written, and how far.
  std::optional<SessionState> writing_;
  Sequence slot_ = 0;

  std::string buffer_;
  std::size_t taken_ = 0;  // of the buffer
  std::uint64_t records_ = 0;
  StateHash hash_;
};

}  // namespace

std::unique_ptr<SnapshotEncoder> Machine::Freeze() {
  if (impl_->core.frozen != nullptr) return nullptr;
  return std::make_unique<Walk>(impl_.get());
}

}  // namespace tenure::machine
