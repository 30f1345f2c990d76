#include <algorithm>
#include <deque>
#include <iterator>
#include <limits>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "codec/encoder.h"
#include "machine/codec.h"
#include "machine/fields.h"
#include "machine/machine_impl.h"
#include "machine/snapshot/snapshot.h"
#include "machine/state_hash.h"

namespace tenure::machine {
namespace {

// The SnapshotEncoder. It walks over all sessions, locks and packed keys by id or name, so its
// position stays valid while the machine changes. It encodes each object that is unchanged since
// the snapshot began. `saved_` holds copies of the others from before their first change. For each
// changed or new object, the walk writes the oldest of those copies instead. It writes the
// remaining copies at the end.
class Walk final : public SnapshotEncoder, public BeforeImages {
 public:
  Walk(Machine::Impl* machine, bool for_backup) : machine_(machine), for_backup_(for_backup) {
    Core& core = machine_->core;
    core.frozen = this;
    ++core.epoch;
    Append(codec::EncodeAlternative(StoredHeader{core, core.hash.value()}));
    if (core.version >= kHistoryVersion) BeginHistory(core.recorder);
  }
  ~Walk() override { Detach(); }

  void Save(SessionState& session) override { saved_.emplace_back(session); }
  void Save(KeptEvent& event) override {
    if (!for_backup_) saved_.emplace_back(Encode(event));
  }
  void Save(Lock& lock) override { saved_.emplace_back(Encode(lock)); }
  void Save(Wait& wait) override { saved_.emplace_back(Encode(wait)); }

  void Abandon() override {
    machine_ = nullptr;
    broken_ = true;
  }

  absl::Status status() const override {
    if (!broken_) return absl::OkStatus();
    return absl::AbortedError("the state machine was destroyed before its snapshot was complete");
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

  bool NextShared(std::size_t bytes_min, std::string* chunk, SharedChunk* shared) override {
    chunk->clear();
    *shared = {};
    if (broken_) return false;
    shared->Append(buffer_);  // what the constructor wrote, in the first call
    shared_ = shared;
    while (buffer_.size() < bytes_min && !done_) Step();
    shared_ = nullptr;
    chunk->swap(buffer_);
    return !chunk->empty();
  }

 private:
  static constexpr std::size_t kSlotBytesPerRecord = 16'384;
  // One search for the walk's position serves this many packed keys, or fewer large ones.
  static constexpr int kKeysPerStep = 64;
  static constexpr std::size_t kKeyBytesPerStep = 16'384;
  static constexpr WaitOrder::Place kFirst{std::numeric_limits<int>::min(), 0};

  void Detach() {
    if (machine_ == nullptr) return;
    machine_->core.frozen = nullptr;
    machine_ = nullptr;
  }

  void BeginHistory(const Recorder& recorder) {
    const HistoryLog& log = recorder.log();
    Append(codec::EncodeAlternative(StoredHistoryLog{
        log.state(), log.ring(false).dropped(), log.ring(true).dropped(), recorder.Awaited()}));
    for (const bool ordinary : {false, true}) {
      for (HistoryRing::Bytes& block : log.ring(ordinary).Share())
        history_.emplace_back(ordinary, std::move(block));
    }
  }
  void WriteHistoryBlock() {
    const auto& [ordinary, block] = history_.front();
    Append(codec::EncodeAlternative(StoredHistoryBlock{ordinary, *block}));
    history_.pop_front();
  }

  // Does one bounded piece of work: appends one record to the buffer, or those of a few keys.
  void Step() {
    if (!history_.empty()) return WriteHistoryBlock();
    if (writing_.has_value()) return WriteWindowSlots();
    if (machine_ != nullptr && (StepSession() || StepLock() || StepPackedKeys())) return;
    Detach();  // everything still to be written is in `saved_`
    if (!saved_.empty()) return WriteNextSaved();
    Append(codec::EncodeAlternative(StoredTrailer{records_, hash_.value()}));
    done_ = true;
  }

  // Visits the next session, or the next event of the current session. Returns false after the last
  // session.
  bool StepSession() {
    if (!sessions_) return false;
    // Find() returns null before the first session, or if the session was deleted since the last
    // step. A deleted session's events were copied to `saved_` before they were deleted.
    if (Session* const session = machine_->sessions.Find(session_)) {
      const auto event = session->events.upper_bound(event_);
      if (event != session->events.end() && !for_backup_) {
        event_ = event->first;
        Visit(event->second);
        return true;
      }
    }
    Session* const next = machine_->sessions.NextAfter(session_);
    sessions_ = next != nullptr;
    if (!sessions_) return false;
    session_ = next->id;
    event_ = 0;
    Visit<SessionState>(*next);
    return true;
  }

  // Visits the next lock, or the next Wait of the current lock. Returns false after the last lock.
  bool StepLock() {
    if (!locks_) return false;
    const LockTable& table = machine_->locks.table();
    if (Lock* const lock = table.Find({kind_, name_})) {
      if (Wait* const wait = NextWait(*lock)) {
        Visit(*wait);
        return true;
      }
    }
    Lock* const next = table.NextAfter({kind_, name_});
    locks_ = next != nullptr;
    if (!locks_) return false;
    kind_ = next->kind;
    name_ = next->name;
    waits_ = 0;
    wait_ = kFirst;
    Visit(*next);
    return true;
  }
  // Returns the lock's next Wait: first from the queue, then the observers, then the shares.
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

  // Visits the next packed keys, as Visit() does. Returns false after the last one.
  bool StepPackedKeys() {
    const PackedKeys::ByName& keys = machine_->locks.table().packed().by_name();
    auto next = key_.has_value() ? keys.upper_bound(absl::string_view(*key_)) : keys.begin();
    if (next == keys.end()) return false;
    const std::size_t full = buffer_.size() + kKeyBytesPerStep;
    // The blocks lie scattered in memory, so the processor should fetch several at once.
    auto ahead = next;
    for (int i = 0; i < kKeysPerStep && ahead != keys.end(); ++i, ++ahead) {
      __builtin_prefetch(&ahead->block());
    }
    // A saved session's window must be written before any other record.
    for (; next != ahead && buffer_.size() < full && !writing_.has_value(); ++next) {
      if (std::exchange(next->block().epoch, machine_->core.epoch) == machine_->core.epoch) {
        WriteNextSaved();
      } else {
        next->UnpackInto(*unpacked_);
        Append(Encode(*unpacked_), &*next);
      }
    }
    key_.emplace(std::prev(next)->name());
    return true;
  }

  // Encodes `object`. If the object is already saved or is newer than the snapshot, writes the
  // oldest copy in `saved_` instead, which may be of another object.
  template <typename T>
  void Visit(T& object) {
    if (object.epoch == machine_->core.epoch) return WriteNextSaved();
    object.epoch = machine_->core.epoch;
    if constexpr (std::is_same_v<T, SessionState>) {
      Begin(object);
    } else {
      Append(Encode(object));
    }
  }
  void WriteNextSaved() {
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
    if (for_backup_) {
      state.key = {0, state.id};  // the decoder needs a different key for each session
      state.window = SequenceWindow();
    }
    Append(codec::EncodeAlternative(StoredSession{state, state.window.floor()}));
    writing_ = std::move(state);
    slot_ = 0;
  }
  void WriteWindowSlots() {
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
  // `key`: the packed key that `record` encodes, if any.
  void Append(absl::string_view record, const PackedKey* key = nullptr) {
    const std::size_t before = buffer_.size();
    codec::AppendField(kRecordTag >> 3, record, &buffer_);
    if (shared_ != nullptr) {
      const absl::string_view added = absl::string_view(buffer_).substr(before);
      key == nullptr ? shared_->Append(added) : shared_->Append(*key, added.size());
    }
    hash_.AddBytes(record);
    ++records_;
  }

  Machine::Impl* machine_;  // null once the walk is over
  const bool for_backup_;
  bool broken_ = false;
  bool done_ = false;
  bool sessions_ = true;                 // the walk is still visiting sessions
  SessionId session_ = 0;                // the last session visited
  Revision event_ = 0;                   // the last event visited in that session
  bool locks_ = true;                    // the walk has not passed the last lock
  ObjectKind kind_ = ObjectKind::kLock;  // with `name_`: the last lock visited
  std::string name_;
  int waits_ = 0;  // the list being visited: 0 queue, 1 observers, 2 shares (by token)
  WaitOrder::Place wait_ = kFirst;
  std::optional<std::string> key_;  // the last packed key visited
  const std::unique_ptr<Lock> unpacked_ = PackedKey::NewLock();
  std::deque<std::pair<bool, HistoryRing::Bytes>> history_;  // unwritten blocks; true: ordinary
  std::deque<std::variant<SessionState, std::string>> saved_;
  // The session whose window is being written, and the last sequence written.
  std::optional<SessionState> writing_;
  Sequence slot_ = 0;

  std::string buffer_;
  std::size_t taken_ = 0;          // bytes of `buffer_` that Next() has returned
  SharedChunk* shared_ = nullptr;  // set during NextShared()
  std::uint64_t records_ = 0;
  StateHash hash_;
};

}  // namespace

std::unique_ptr<SnapshotEncoder> Machine::Freeze() {
  if (impl_->core.frozen != nullptr) return nullptr;
  return std::make_unique<Walk>(impl_.get(), /*for_backup=*/false);
}

std::unique_ptr<SnapshotEncoder> Machine::FreezeForBackup() {
  if (impl_->core.frozen != nullptr) return nullptr;
  return std::make_unique<Walk>(impl_.get(), /*for_backup=*/true);
}

}  // namespace tenure::machine
