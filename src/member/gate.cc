#include "member/gate.h"

#include <algorithm>
#include <fstream>
#include <sstream>
#include <utility>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "machine/codec.h"
#include "member/text.h"

namespace tenure::member {
namespace {

constexpr absl::Duration kBetweenLooks = absl::Seconds(1);
constexpr int kRefusalsPerSecond = 100;

// Empty if the file cannot be read, as while it is being replaced.
std::string BytesOf(const std::string& file) {
  std::ostringstream bytes;
  bytes << std::ifstream(file, std::ios::binary).rdbuf();  // an iterator would throw at a directory
  return bytes.str();
}

// Clients choose parts of these texts, so the middle of a long one is left out.
std::string Field(absl::string_view text) {
  constexpr std::size_t kHalfBytes = 1024;
  if (text.size() <= 2 * kHalfBytes) return JsonString(text);
  return JsonString(
      absl::StrCat(text.substr(0, kHalfBytes), "...", text.substr(text.size() - kHalfBytes)));
}

absl::Status Wrong(const std::string& file, const absl::Status& why) {
  return absl::InvalidArgumentError(absl::StrCat("permissions: ", file, ", ", why.message()));
}

}  // namespace

absl::Status Gate::Open() {
  const std::string& file = host_.options().permissions;
  if (file.empty()) return absl::OkStatus();
  file_ = BytesOf(file);
  if (file_.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("permissions: '", file, "' cannot be read, or is empty"));
  }
  absl::StatusOr<Permissions> read = Permissions::Parse(file_);
  if (!read.ok()) return Wrong(file, read.status());
  permissions_ = *std::move(read);
  return absl::OkStatus();
}

std::vector<ConnectionId> Gate::LookAgain() {
  if (!permissions_.has_value() || !Now().Reached(look_at_)) return {};
  look_at_ = Now() + kBetweenLooks;
  const std::string& file = host_.options().permissions;
  std::string bytes = BytesOf(file);
  if (bytes == file_) return {};
  file_ = std::move(bytes);
  absl::StatusOr<Permissions> read = Permissions::Parse(file_);
  if (file_.empty()) read = absl::NotFoundError("it cannot be read, or is empty");
  if (!read.ok()) {
    Log(absl::StrCat(Wrong(file, read.status()).message(), "; the earlier rules stay in force"));
    return {};
  }
  permissions_ = *std::move(read);
  Log(absl::StrCat("permissions: ", file, " has changed, and its rules are in force"));
  std::vector<ConnectionId> unknown;
  for (const auto& [connection, who] : clients_) {
    if (!who.token_digest.empty() && !KnowsToken(who.token_digest)) unknown.push_back(connection);
  }
  std::sort(unknown.begin(), unknown.end());  // a fixed order keeps simulations repeatable
  return unknown;
}

void Gate::OnClientOpened(ConnectionId connection, ClientIdentity who) {
  clients_.insert_or_assign(connection, std::move(who));
}

std::string Gate::ClientBehind(ConnectionId connection) const {
  const auto found = clients_.find(connection);
  const bool known = found != clients_.end() &&
                     !(found->second.names.empty() && found->second.token_digest.empty());
  return known ? NameOf(found->second) : "";
}

Gate::Verdict Gate::Judge(ConnectionId connection, const ClientRequest& request) {
  if (!judges() || request.kind == RequestKind::kUnlisten) return {};
  if (request.kind == RequestKind::kGreet) return {};  // also a client without a rule has to renew
  Operation operation = OpenSession{};  // stands for any request about the client's own session
  if (request.kind == RequestKind::kStatus) {
    operation = GetStatus{};
  } else if (request.kind == RequestKind::kListen) {
    // The leader compares the key with the session's. Without one, the session may be anybody's.
    if (request.key == InstanceKey()) operation = ListSessions{};
  } else {
    absl::StatusOr<Command> command = machine::DecodeCommand(request.command);
    if (!command.ok() && !permissions_.has_value()) return {};
    // An undecodable command is refused, because a newer leader might run it unchecked.
    if (!command.ok()) {
      return {absl::IsUnimplemented(command.status()) ? Refusal::kVersion : Refusal::kInvalid,
              std::string(command.status().message())};
    }
    operation = std::move(command->operation);
  }
  const auto found = clients_.find(connection);
  const ClientIdentity nobody;
  const ClientIdentity& who = found == clients_.end() ? nobody : found->second;
  if (permissions_.has_value()) {
    if (absl::Status allowed = permissions_->Check(who, operation); !allowed.ok()) {
      NoteRefusal("denied", NameOf(who), who.address, Describe(operation), allowed.message());
      return {Refusal::kDenied, std::string(allowed.message())};
    }
  }
  if (audit_) Note(NameOf(who), who.address, operation);
  return {};
}

// ---- For the audit log

void Gate::NoteOwn(const ClientRequest& request) {
  if (!audit_ || request.command.empty()) return;
  const absl::StatusOr<Command> command = machine::DecodeCommand(request.command);
  if (command.ok()) Note(absl::StrCat("member ", self().name), "", command->operation);
}

void Gate::OnRefused(absl::string_view address, const absl::Status& why) {
  const char* const event = absl::IsUnavailable(why) ? "unfinished" : "refused";
  NoteRefusal(event, "unknown", address, "connect", why.message());
}

void Gate::Note(const std::string& who, absl::string_view address, const Operation& operation) {
  const machine::Role role = RoleFor(operation);
  if (role == machine::Role::kBreak) {
    const auto* const broken = std::get_if<BreakLock>(&operation);
    Write("break", who, address, Describe(operation), broken == nullptr ? "" : broken->reason);
  } else if (role == machine::Role::kOperate) {
    const char* const event = std::holds_alternative<SetQuota>(operation) ? "quota"
                              : IsForMember(operation)                    ? "recovery"
                                                                          : "members";
    Write(event, who, address, Describe(operation), "");
  }
}

void Gate::NoteRefusal(absl::string_view event, const std::string& who, absl::string_view address,
                       const std::string& what, absl::string_view why) {
  if (!audit_) return;
  if (Now().Reached(refusals_until_)) {
    refusals_until_ = Now() + absl::Seconds(1);
    refusals_.clear();
  }
  if (++refusals_[event] > kRefusalsPerSecond) {
    ++left_out_;
    return;
  }
  Write(event, who, address, what, why);
}

void Gate::Write(absl::string_view event, const std::string& who, absl::string_view address,
                 const std::string& what, absl::string_view why) {
  std::string line =
      absl::StrCat("{\"time\":\"",
                   absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", host_.WallClock(), absl::UTCTimeZone()),
                   "\",\"member\":", JsonString(self().name), ",\"event\":", JsonString(event),
                   ",\"who\":", Field(who), ",\"from\":", JsonString(address),
                   ",\"what\":", Field(what), ",\"why\":", Field(why));
  if (left_out_ > 0) absl::StrAppend(&line, ",\"refusals_left_out\":", std::exchange(left_out_, 0));
  audit_(absl::StrCat(line, "}"));
}

}  // namespace tenure::member
