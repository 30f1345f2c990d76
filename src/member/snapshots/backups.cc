#include "member/snapshots/backups.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/require.h"

namespace tenure::member {
namespace {

constexpr std::size_t kCopiesMax = 4;
// A copy is dropped when its client has been silent for this long. It gives way to a new copy
// sooner, if there is no other room.
constexpr absl::Duration kCopyKept = absl::Minutes(1);
constexpr absl::Duration kCopyKeptIfCrowded = absl::Seconds(10);

// A turn encodes one chunk. Raft's next snapshot must wait meanwhile. So while the log grows fast,
// a turn encodes kCopiedPerLog times that growth, to finish before the log is full.
constexpr std::size_t kCopyChunkBytes = 512 << 10;
constexpr std::size_t kCopyChunksPerTurnMax = 4;
constexpr std::size_t kCopiedPerLog = 32;

// A chunk ends with a whole record, which can have megabytes.
constexpr std::size_t kPartBytesMax = 1 << 20;
constexpr int kPartsPerTurnMax = 4;

Reply CopyIsGone() {
  return {.code = ReplyCode::kAbsent,
          .message = "the leader has changed, or has dropped the copy because nobody read it"};
}

}  // namespace

void Backups::Serve(const RequestRef& asked, const ReadBackup& read) {
  if (!leading()) return responder_.Refuse(asked, Refusal::kNotLeader, host_.NotLeaderMessage());
  if (state_check_.Disputed())
    return responder_.Answer(asked,
                             {.code = ReplyCode::kLimit,
                              .message = state_check_.Advice().value_or(Condition()).message});
  host_.Schedule();
  if (read.backup == 0) return Begin(asked);
  const auto copy = std::ranges::find_if(
      copies_, [&read](const Copy& each) { return each.about.backup == read.backup; });
  if (copy == copies_.end()) return responder_.Answer(asked, CopyIsGone());
  copy->asked_at = Now();
  if (!copy->complete()) {
    AnswerWaiting(*copy);
    copy->waiting = asked;
    return;
  }
  if (read.offset > copy->about.bytes) {
    return responder_.Refuse(asked, Refusal::kInvalid,
                             absl::StrCat("the copy has only ", copy->about.bytes, " bytes"));
  }
  BackupPart part = copy->about;
  if (read.offset == part.bytes) {
    Drop(copy);
  } else if (parts_in_turn_ == kPartsPerTurnMax) {
    return responder_.Refuse(asked, Busy::kOtherLimit, "too many parts of backups at once");
  } else {
    ++parts_in_turn_;
    const absl::StatusOr<raft::Payload> data = copy->chunks.Read(part.backup, read.offset);
    Require(data.ok(), "a complete copy has all its bytes");
    part.data.assign(**data, 0, kPartBytesMax);
  }
  responder_.Answer(asked, {.revision = state().revision(), .result = std::move(part)});
}

void Backups::Begin(const RequestRef& asked) {
  if (copies_.size() == kCopiesMax) {
    const auto idle = std::ranges::find_if(copies_, [this](const Copy& each) {
      return Now().Reached(each.asked_at + kCopyKeptIfCrowded);
    });
    if (idle == copies_.end()) {
      return responder_.Answer(
          asked, {.code = ReplyCode::kLimit,
                  .message = absl::StrCat(kCopiesMax, " backups are under way; try again later")});
    }
    Drop(idle);
  }
  // The number differs from those of other members and of earlier processes. So a client never
  // combines parts of two copies.
  copies_.push_back({.about = {.backup = host_.hellos().NewQuestion(), .cluster = host_.cluster()},
                     .asked_at = Now(),
                     .waiting = asked});
}

void Backups::Work(machine::Machine& machine) {
  parts_in_turn_ = 0;
  if (!dropped_.empty()) {
    dropped_.front().chunks.FreeSome();
    if (!dropped_.front().chunks.has_garbage()) dropped_.pop_front();
  }
  Encode(machine);
  for (auto next = copies_.begin(); next != copies_.end();) {
    const auto copy = next++;
    if (copy->encoded && !copy->complete() && state_check_.MaySendSnapshot(copy->index, {}))
      copy->about.bytes = copy->encoded_bytes;
    if (copy->complete() || Now().Reached(copy->asked_at + heartbeat())) AnswerWaiting(*copy);
    if (Now().Reached(copy->asked_at + kCopyKept)) Drop(copy);
  }
}

// The call that finishes a copy begins no other one, so that Raft's snapshot comes next.
void Backups::Encode(machine::Machine& machine) {
  if (encoder_ == nullptr) {
    const auto copy = std::ranges::find_if(copies_, [](const Copy& each) { return !each.encoded; });
    if (copy == copies_.end()) return;
    encoder_ = machine.FreezeForBackup();
    if (encoder_ == nullptr) return;  // Raft's snapshot is under way
    encoding_ = &*copy;
    copy->index = host_.applied();
    log_bytes_ = core().log_bytes();
    copy->about.revision = machine.revision();
    copy->about.time_unix_ms = absl::ToUnixMillis(host_.WallClock());
    copy->about.keys = machine.key_count();
  }
  const std::size_t before = std::exchange(log_bytes_, core().log_bytes());
  const std::size_t grown = log_bytes_ - std::min(before, log_bytes_);
  std::string bytes;
  for (std::size_t left = std::clamp<std::size_t>(kCopiedPerLog * grown / kCopyChunkBytes, 1,
                                                  kCopyChunksPerTurnMax);
       left > 0; --left) {
    machine::SharedChunk chunk;
    if (encoder_->NextShared(kCopyChunkBytes, &bytes, &chunk)) {
      encoding_->chunks.Add(encoding_->encoded_bytes, std::move(chunk));
      encoding_->encoded_bytes += bytes.size();
      continue;
    }
    Require(encoder_->status().ok(), "the copies are dropped before their machine");
    encoder_.reset();
    Copy& copy = *std::exchange(encoding_, nullptr);
    copy.chunks.Complete(copy.about.backup);
    copy.encoded = true;
    host_.ScheduleNext();
    return Log(LogLevel::kInfo,
               absl::StrCat("copied ", copy.encoded_bytes, " bytes for a backup, at revision ",
                            copy.about.revision),
               {{"event", "backup_copied"}, {"bytes", absl::StrCat(copy.encoded_bytes)}});
  }
}

void Backups::AnswerWaiting(Copy& copy) {
  if (!copy.waiting.has_value()) return;
  responder_.Answer(*std::exchange(copy.waiting, std::nullopt),
                    {.revision = state().revision(), .result = copy.about});
}

void Backups::Drop(Copies::iterator copy) {
  if (copy->waiting.has_value()) responder_.Answer(*copy->waiting, CopyIsGone());
  if (&*copy == encoding_) {
    encoder_.reset();
    encoding_ = nullptr;
  }
  copy->chunks.DropUnfinished();
  copy->chunks.DropComplete();
  dropped_.splice(dropped_.end(), copies_, copy);
}

void Backups::DropAll() {
  while (!copies_.empty()) Drop(copies_.begin());
}

}  // namespace tenure::member
