#include "member/access/audit_log.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/digest.h"
#include "base/escape.h"
#include "base/text.h"
#include "machine/codec.h"

namespace tenure::member {
namespace {

// The most refusal lines and distinct clients for one kind of event (such as "denied") in one
// second. A repeat is any line after a client's first line.
constexpr std::uint64_t kLinesPerClient = 100;
constexpr std::uint64_t kRepeatsMax = 1000;
constexpr std::size_t kClientsMax = 1000;
// Unauthenticated clients on one host share that host's limit. So that one client cannot hide
// another, the first line for each of this many distinct reasons is exempt from the limit.
constexpr std::size_t kReasonsPerHost = 16;
constexpr std::size_t kUnansweredMax = 1024;

// Cuts out the middle of a long text, because a client can choose parts of it, such as a lock's
// name.
std::string Shortened(absl::string_view text) {
  constexpr std::size_t kHalfBytes = 1024;
  if (text.size() <= 2 * kHalfBytes) return std::string(text);
  return absl::StrCat(text.substr(0, kHalfBytes), "...", text.substr(text.size() - kHalfBytes));
}

std::string Field(absl::string_view text) { return JsonString(Shortened(text)); }

// The host part of a client's address, which a transport gives as "HOST PORT" or "HOST:PORT". The
// port is dropped, because it differs for each connection.
absl::string_view HostOf(absl::string_view address) {
  return address.substr(0, address.find_last_of(" :"));
}

}  // namespace

void AuditLog::WriteRequest(Source source, std::uint64_t id, const Line& line) {
  Write(line);
  if (unanswered_.size() == kUnansweredMax)
    WriteResult(unanswered_.begin(), "unknown", "too many requests are unanswered");
  unanswered_[{source, id}] = {std::string(line.who), std::string(line.from), Shortened(line.what)};
}

void AuditLog::OnReplies(Source source, absl::Span<const ClientReply> replies) {
  if (unanswered_.empty()) return;
  for (const ClientReply& answer : replies) {
    const auto request = unanswered_.find({source, answer.id});
    if (request == unanswered_.end()) continue;
    if (answer.refusal != Refusal::kNone) {
      WriteResult(request, answer.refusal == Refusal::kUncertain ? "unknown" : "failed",
                  answer.message);
    } else if (const absl::StatusOr<Reply> reply =
                   answer.answer != nullptr ? *answer.answer : machine::DecodeReply(answer.reply);
               reply.ok()) {
      WriteResult(request, reply->code == ReplyCode::kOk ? "ok" : "failed", reply->message);
    } else {
      WriteResult(request, "unknown", reply.status().message());
    }
  }
}

void AuditLog::OnClosed(Source source) {
  auto request = unanswered_.lower_bound({source, 0});
  while (request != unanswered_.end() && request->first.first == source)
    request = WriteResult(request, "unknown", "the client left before the answer");
}

void AuditLog::Flush() {
  while (!unanswered_.empty()) WriteResult(unanswered_.begin(), "unknown", "the member stopped");
  WriteCounts();
}

AuditLog::Requests::iterator AuditLog::WriteResult(Requests::iterator request,
                                                   absl::string_view result,
                                                   absl::string_view why) {
  const auto& [who, from, what] = request->second;
  Write({"result", who, from, what, why, result});
  return unanswered_.erase(request);
}

void AuditLog::WriteRefusal(const Line& line, bool proved) {
  if (!enabled()) return;
  WriteCountsIfDue();
  if (events_.empty()) until_ = Now() + absl::Seconds(1);
  if (Admit(events_[std::string(line.event)], line, proved)) return Write(line);
  left_out_ = true;
}

bool AuditLog::Admit(Event& event, const Line& line, bool proved) {
  std::pair<std::string, std::string> key(line.who, proved ? "" : HostOf(line.from));
  if (event.clients.size() == kClientsMax && !event.clients.contains(key)) {
    ++event.others;
    return false;
  }
  Client& client = event.clients[std::move(key)];
  bool new_reason = false;
  if (!proved && client.reasons.size() < kReasonsPerHost) {
    Digest reason;
    reason.Add(line.why);
    new_reason = !std::ranges::contains(client.reasons, reason.value());
    if (new_reason) client.reasons.push_back(reason.value());
  }
  if (client.written > 0) {
    if (event.repeats == kRepeatsMax || (client.written >= kLinesPerClient && !new_reason)) {
      ++client.left_out;
      return false;
    }
    ++event.repeats;
  }
  ++client.written;
  return true;
}

void AuditLog::WriteCountsIfDue() {
  if (!events_.empty() && Now().Reached(until_)) WriteCounts();
}

void AuditLog::WriteCounts() {
  left_out_ = false;
  for (const auto& [name, event] : std::exchange(events_, {})) {
    for (const auto& [key, client] : event.clients) {
      if (client.left_out == 0) continue;
      Write({name, key.first, key.second, "", "too many refusals in a second"}, client.left_out);
    }
    if (event.others == 0) continue;
    Write({name, "others", "", "", "too many clients were refused in a second"}, event.others);
  }
}

void AuditLog::Write(const Line& line, std::uint64_t left_out) {
  if (!enabled()) return;
  std::string json =
      absl::StrCat("{\"time\":\"",
                   absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", host_.WallClock(), absl::UTCTimeZone()),
                   "\",\"member\":", JsonString(self().name), ",\"event\":", JsonString(line.event),
                   ",\"who\":", Field(line.who), ",\"from\":", JsonString(line.from),
                   ",\"what\":", Field(line.what), ",\"why\":", Field(line.why));
  if (!line.result.empty()) absl::StrAppend(&json, ",\"result\":", JsonString(line.result));
  if (left_out > 0) absl::StrAppend(&json, ",\"refusals_left_out\":", left_out);
  sink_(WithControlsEscaped(absl::StrCat(json, "}")));
}

}  // namespace tenure::member
