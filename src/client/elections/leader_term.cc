#include "client/elections/leader_term.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/elections/lead_state.h"
#include "client/session/grant.h"
#include "protocol/grace.h"

namespace tenure::client_internal {

std::shared_ptr<LeaderTerm> LeaderTerm::Watch(const Leadership& leadership,
                                              const std::stop_token& stop,
                                              absl::Duration drain_timeout,
                                              std::shared_ptr<ErrorReporter> reporter) {
  std::shared_ptr<LeaderTerm> term(new LeaderTerm());
  term->grant_ = leadership.grant_;
  term->state_ = leadership.state_;
  term->reporter_ = std::move(reporter);
  term->on_lost_ = {leadership.lost(), [weak = term->weak_from_this()] {
                      if (const auto self = weak.lock()) self->ReportLoss();
                    }};
  term->on_expiring_ = {term->state_->expiring, [weak = term->weak_from_this()] {
                          if (const auto self = weak.lock()) self->ReportGrace();
                        }};
  term->on_stop_ = {stop, [weak = term->weak_from_this(), drain_timeout] {
                      if (const auto self = weak.lock()) self->BeginDrain(drain_timeout);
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

// A term that is lost already gets only the report of its loss.
void LeaderTerm::ReportGrace() {
  if (grant_->Valid() && !grant_->released())
    reporter_->Report(GraceStatus(absl::StrCat("the leader of '", grant_->name(), "'")));
}

void LeaderTerm::BeginDrain(absl::Duration timeout) {
  if (grant_->core()->InForkedChild()) return;
  Loop& loop = grant_->core()->loop();
  drained_ = loop.At(loop.Now() + timeout, [weak = weak_from_this(), timeout] {
    if (const auto self = weak.lock()) {
      self->grant_->Disown(absl::StrCat("given up, because its work went on for ",
                                        absl::FormatDuration(timeout),
                                        " after it was told to stop"));
    }
  });
  state_->Stop();
}

}  // namespace tenure::client_internal
