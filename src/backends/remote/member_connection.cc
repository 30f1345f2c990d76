#include "backends/remote/member_connection.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/status/statusor.h"
#include "base/require_thread.h"
#include "machine/codec.h"

namespace tenure::backends {
namespace {

constexpr absl::Duration kGreetingTimeout = absl::Seconds(5);
// While a long message arrives, at least this many new bytes count as a sign of life. Fewer may be
// HTTP/2 keep-alive frames, which even a stuck member sends.
constexpr std::uint64_t kSignOfLifeBytes = 1024;

// Builds a ClusterView from the status reply of a member that is too old to know greetings. Null if
// the member refused the status request.
std::shared_ptr<const ClusterView> ViewFromStatus(const ClientReply& reply) {
  if (reply.refusal != Refusal::kNone) return nullptr;
  const absl::StatusOr<Reply> answer = machine::DecodeReply(reply.reply);
  const auto* const status = answer.ok() ? std::get_if<ClusterStatus>(&answer->result) : nullptr;
  if (status == nullptr) return nullptr;
  ClusterView view{.member = status->answered_by.name,
                   .leader = status->leader.name,
                   .cluster = status->cluster};
  for (const MemberStatus& member : status->members) {
    view.members.push_back({member.id, member.address});
    if (member.id == status->leader) view.leader_address = member.address;
  }
  return std::make_shared<const ClusterView>(std::move(view));
}

}  // namespace

MemberConnection::MemberConnection(Loop* loop, const LinkFactory& factory, std::string address,
                                   Owner* owner, const Options& options)
    : loop_(loop),
      address_(std::move(address)),
      owner_(*owner),
      options_(options),
      started_(loop->Now()),
      link_(factory(address_, this)) {
  RequireOnLoop(*loop_);
  greeting_timeout_ = loop_->At(started_ + options_.timeout_factor * kGreetingTimeout, [this] {
    owner_.OnClosed(*this, absl::UnavailableError("it does not answer"));
  });
  link_->Send({{.id = kGreetingId, .kind = RequestKind::kGreet}});
}

void MemberConnection::Ping() {
  RequireOnLoop(*loop_);
  if (pinged_.has_value()) return;
  pinged_ = loop_->Now();
  link_->Send({{.id = kGreetingId, .kind = RequestKind::kGreet}});
}

absl::Duration MemberConnection::Silence(Instant now) {
  RequireOnLoop(*loop_);
  if (link_->bytes_received() >= heard_bytes_ + kSignOfLifeBytes) {
    heard_bytes_ = link_->bytes_received();
    heard_ = now;
  }
  return absl::Nanoseconds(now.HolderElapsedNs(heard_)) - round_trip_;
}

void MemberConnection::NoteHeard(Instant now) {
  last_silence_ = absl::Nanoseconds(now.HolderElapsedNs(heard_)) - round_trip_;
  heard_ = now;
}

void MemberConnection::OnMessage(ServerMessage message) {
  RequireOnLoop(*loop_);
  const auto is_own = [](const ClientReply& reply) { return reply.id == kGreetingId; };
  std::vector<ClientReply>& replies = message.replies;
  const auto first_own = std::find_if(replies.begin(), replies.end(), is_own);
  if (state_ != State::kGreeted) {
    if (first_own != replies.end()) OnFirstAnswer(*first_own);
    return;
  }
  const Instant now = loop_->Now();
  bool view_changed = false;
  if (first_own != replies.end()) {
    for (auto reply = first_own; reply != replies.end(); ++reply) {
      if (!is_own(*reply) || reply->view == nullptr) continue;
      view_ = reply->view;
      view_changed = true;
    }
    std::erase_if(replies, is_own);
    if (const std::optional<Instant> pinged = std::exchange(pinged_, std::nullopt)) {
      round_trip_ = std::min(round_trip_, absl::Nanoseconds(now.HolderElapsedNs(*pinged)));
    }
  }
  const bool alive = !message.empty() || (view_ != nullptr && view_->leads());
  if (alive) NoteHeard(now);
  if (alive || view_changed) owner_.OnMessage(*this, std::move(message), view_changed);
}

void MemberConnection::OnFirstAnswer(const ClientReply& reply) {
  if (state_ == State::kAskingStatus) {
    view_ = ViewFromStatus(reply);
  } else if (reply.view != nullptr) {
    view_ = reply.view;
  } else if (options_.needs_view) {
    state_ = State::kAskingStatus;
    return link_->Send({{.id = kGreetingId,
                         .kind = RequestKind::kStatus,
                         .command = machine::EncodeCommand({.operation = GetStatus{}})}});
  }
  state_ = State::kGreeted;
  greeting_timeout_.Cancel();
  heard_ = loop_->Now();
  // The first estimate of the round trip is half the time for connecting and greeting. That time is
  // capped at a second, because a member that was paused answers late.
  round_trip_ = std::min(absl::Nanoseconds(heard_.HolderElapsedNs(started_)), absl::Seconds(1)) / 2;
  owner_.OnGreeted(*this);
}

}  // namespace tenure::backends
