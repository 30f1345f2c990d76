// The command that writes a shared value.
#include <string>

#include "machine/locks/lock_command.h"
#include "protocol/value_rules.h"

namespace tenure::machine {

void LockCommand::Run(const WriteValue& write) {
  if (!CheckWrite(write)) return;
  if (!write.if_held.name.empty() && !CheckHeld(write.if_held)) return;
  const LockTable::Name name{ObjectKind::kValue, write.name};
  Lock* value = table_.Find(name);
  const bool is_present = value != nullptr && value->value() != nullptr;
  const Revision revision = is_present ? value->value()->revision : 0;
  if (write.compares_revision && write.if_revision != revision)
    return Refuse(ReplyCode::kMismatch, OtherRevisionText(write, revision));
  if (write.erases) {
    if (is_present) locks_.Write(*value, nullptr, session_);
    reply_.result = ValueWritten{};
    return table_.RetireIfIdle(value);
  }
  if (!is_present) {
    if (!HasRoom(value, ObjectKind::kValue)) return;
    const std::string full = core_->quotas.NoRoomForBytes(session_.client, write.name);
    if (!full.empty()) return Refuse(ReplyCode::kLimit, full);
  }
  if (value == nullptr) value = table_.Create(name);
  locks_.Write(*value, &write.bytes, session_);
  reply_.result = ValueWritten{value->value()->revision};
}

bool LockCommand::CheckWrite(const WriteValue& write) const {
  if (!CheckName(write.name, *core_, reply_) ||
      !CheckLength("the value", write.bytes, *core_, &Limits::value_bytes_max, reply_) ||
      !CheckLength("the hold's name", write.if_held.name, *core_, &Limits::name_bytes_max,
                   reply_)) {
    return false;
  }
  const absl::string_view why = WhyMalformed(write);
  return why.empty() || Fail(ReplyCode::kInvalid, why);
}

bool LockCommand::CheckHeld(const Hold& hold) const {
  Lock* const lock = table_.Find({hold.kind, hold.name});
  const Claim* const claim = lock == nullptr ? nullptr : lock->FindHold(hold.token);
  // The holds of a session that has ended linger until the clean-up reaches them.
  if (claim == nullptr || claim->session->dead)
    return Fail(ReplyCode::kNotHeld, HoldEndedText(hold));
  return claim->mode == LockMode::kExclusive || Fail(ReplyCode::kConflict, NotExclusiveText(hold));
}

}  // namespace tenure::machine
