#include "client/elections/leader_term.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/elections/lead_state.h"
#include "client/session/grant.h"
#include "protocol/grace.h"

namespace tenure::client_internal {

std::shared_ptr<LeaderTerm> LeaderTerm::Watch(const Leadership& leadership, Work work,
                                              const std::stop_token& stop,
                                              absl::Duration drain_timeout,
                                              std::shared_ptr<ErrorReporter> reporter) {
  std::shared_ptr<LeaderTerm> term(new LeaderTerm());
  term->grant_ = leadership.grant_;
  term->state_ = leadership.state_;
  term->reporter_ = std::move(reporter);
  if (work == Work::kNone) {
    term->state_->expiring = {};
  } else {
    term->work_.emplace(*term->grant_, work == Work::kOnThisThread ? ThisThreadNumber() : 0);
  }
  term->on_lost_ = {leadership.lost(), [weak = term->weak_from_this()] {
                      if (const auto self = weak.lock()) self->ReportLoss();
                    }};
  term->on_expiring_ = {term->state_->expiring, [weak = term->weak_from_this(), drain_timeout] {
                          if (const auto self = weak.lock()) self->OnGrace(drain_timeout);
                        }};
  term->on_stop_ = {stop, [weak = term->weak_from_this(), drain_timeout] {
                      const auto self = weak.lock();
                      if (self == nullptr || self->grant_->core()->InForkedChild()) return;
                      self->drained_after_stop_ = self->BeginDrain(drain_timeout);
                      self->state_->Stop();
                    }};
  return term;
}

ElectedLeader LeaderTerm::Describe(const Leadership& leadership) {
  const SessionCore& session = *leadership.grant_->core();
  return {leadership.value(), leadership.term(), session.id(), session.label()};
}

void LeaderTerm::ReportLoss() {
  if (grant_->core()->InForkedChild()) return;
  const absl::Status status = grant_->status();
  if (!status.ok() && !reported_.exchange(true)) reporter_->Report(status);
}

// A term that is lost already gets only the report of its loss. Without the drain timeout, a late
// renewal would keep a term valid whose work has stopped.
void LeaderTerm::OnGrace(absl::Duration drain_timeout) {
  if (!grant_->Valid() || grant_->released()) return;
  drained_after_grace_ = BeginDrain(std::max(drain_timeout, grant_->core()->remaining()));
  reporter_->Report(GraceStatus(absl::StrCat("the leader of '", grant_->name(), "'")));
}

TimerHandle LeaderTerm::BeginDrain(absl::Duration timeout) {
  Loop& loop = grant_->core()->loop();
  const Instant now = loop.Now();
  state_->NoteDrain(now, timeout);
  return loop.At(now + timeout, [weak = weak_from_this(), timeout] {
    if (const auto self = weak.lock()) {
      self->grant_->Disown(absl::StrCat(
          "made invalid, because its work went on for ", absl::FormatDuration(timeout),
          " after it was told to stop. That work blocks the handover: the next leader begins only "
          "when it has ended, or at the hold_limit"));
    }
  });
}

}  // namespace tenure::client_internal
