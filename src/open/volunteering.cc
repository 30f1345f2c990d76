#include "open/volunteering.h"

#include <utility>

namespace tenure {
namespace {

using client_internal::kNoticeInterval;
using client_internal::kNoticeLasts;
using client_internal::ReplicaBoard;

// A callback that calls `method` unless the object is gone.
template <typename Object, typename... Arguments>
auto WhileAlive(Object& object, void (Object::*method)(Arguments...)) {
  return [weak = object.weak_from_this(), method](Arguments... arguments) {
    if (const std::shared_ptr<Object> alive = weak.lock()) (*alive.*method)(arguments...);
  };
}

}  // namespace

std::shared_ptr<Volunteering> Volunteering::Start(std::shared_ptr<Backend> backend,
                                                  backends::NameOptions::LookUp look_up,
                                                  std::shared_ptr<ReplicaBoard> board, Self self) {
  auto made = std::make_shared<Volunteering>(std::move(backend), std::move(board), std::move(self));
  const auto on_trouble = [board = made->board_](const Condition& why, const ClusterId& seen) {
    board->Update([&](ReplicaBoard::Facts& facts) {
      facts.why_unchosen = why;
      if (!seen.empty()) facts.cluster_seen = seen;
    });
  };
  backends::UseName(*made->backend_, {.look_up = std::move(look_up),
                                      .on_view = WhileAlive(*made, &Volunteering::OnView),
                                      .on_trouble = on_trouble});
  return made;
}

Volunteering::Volunteering(std::shared_ptr<Backend> backend, std::shared_ptr<ReplicaBoard> board,
                           Self self)
    : backend_(std::move(backend)),
      loop_(backend_->loop()),
      board_(std::move(board)),
      self_(std::move(self)),
      started_(loop_.Now()) {}

void Volunteering::BeginNotices() { loop_.Post(WhileAlive(*this, &Volunteering::Send)); }

void Volunteering::BeginLeaving(absl::Duration limit) {
  board_->Update([](ReplicaBoard::Facts& facts) { facts.is_leaving = true; });
  loop_.Post([weak = weak_from_this(), leaving = Leaving{loop_.Now(), limit}] {
    const std::shared_ptr<Volunteering> self = weak.lock();
    if (self == nullptr || self->leaving_.has_value()) return;
    self->leaving_ = leaving;
    self->Send();
  });
}

void Volunteering::OnView(const ClusterView& view) {
  board_->Update([&](ReplicaBoard::Facts& facts) {
    facts.cluster = view.cluster;
    facts.ancestors.clear();
    for (const raft::Ancestor& each : view.ancestors) facts.ancestors.push_back(each.cluster);
    facts.why_unchosen.reset();
    if (view.leader_address.empty()) return;
    facts.leader_address = view.leader_address;
    facts.leader_heard_at = loop_.Now();
  });
  // A new leader has heard nobody. The caller is in the middle of a step, so the notice waits.
  if (!view.leader.empty() && std::exchange(leader_, view.leader) != view.leader)
    timer_ = loop_.At(loop_.Now(), WhileAlive(*this, &Volunteering::Send));
}

void Volunteering::Send() {
  const Instant now = loop_.Now();
  timer_ = loop_.At(now + kNoticeInterval, WhileAlive(*this, &Volunteering::Send));
  const ReplicaBoard::Facts facts = board_->Read();
  if (facts.member == ReplicaBoard::Member::kAbsent) return;
  VolunteerNotice notice = self_.notice;
  notice.is_free = facts.member == ReplicaBoard::Member::kFree;
  notice.was_reached = facts.was_reached;
  notice.uptime_ns = now.HolderElapsedNs(started_);
  if (leaving_.has_value()) {
    const absl::Duration spent = now.HolderElapsed(leaving_->since);
    notice.is_leaving = true;
    notice.shutdown_spent_ns = absl::ToInt64Nanoseconds(spent);
    notice.shutdown_left_ns = absl::ToInt64Nanoseconds(leaving_->limit - spent);
  }
  // The calls overlap, so that the client searches for a leader without a pause.
  backend_->Call({.operation = ChangeMembers{.action = MemberAction::kVolunteer,
                                             .name = self_.name,
                                             .address = self_.address,
                                             .volunteer = std::move(notice)}},
                 {.timeout = kNoticeLasts, .eager_for = absl::ZeroDuration()},
                 WhileAlive(*this, &Volunteering::OnAnswer));
}

void Volunteering::OnAnswer(const absl::StatusOr<Reply>& answer) {
  if (!answer.ok()) return;
  const bool is_left_out = answer->code == ReplyCode::kAbsent;
  board_->Update([&](ReplicaBoard::Facts& facts) {
    facts.leader_heard_at = loop_.Now();
    facts.left_out_at = is_left_out ? std::optional(loop_.Now()) : std::nullopt;
    facts.why_unfit = is_left_out ? answer->message : "";
    facts.leader_chooses_voters = answer->code != ReplyCode::kInvalid;
  });
}

}  // namespace tenure
