#include "tests/stress/actor.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace tenure::stress {

namespace {

// The part of a name that marks it as rarely contended. Locks with such names are held for long, so
// that other actions have time to pick their handles.
constexpr char kQuiet[] = "/quiet";

}  // namespace

Actor::Actor(std::shared_ptr<Round> round, std::uint64_t seed, bool may_block)
    : round_(std::move(round)),
      random_(seed),
      may_block_(may_block),
      form_(may_block && OneIn(2) ? Form::kBlocking : OneOf({Form::kCallback, Form::kCoroutine})),
      callback_keeps_client_(OneIn(3)) {}

Actor Actor::Fork(std::string name) {
  Actor fork(round_, Random(), may_block_);
  fork.name_ = std::move(name);
  fork.client_ = client_;
  fork.own_names_ = own_names_;
  if (blocks_only_) fork.BlockOnly();
  return fork;
}

Actor Actor::ForCallback() {
  Actor fork(round_, Random(), /*may_block=*/false);
  fork.name_ = name_;
  fork.own_names_ = own_names_;
  // Only the first callback inherits the detail; in a chain of callbacks it would keep growing.
  if (may_block_) fork.detail_ = detail_;
  if (callback_keeps_client_) fork.client_ = client_;
  return fork;
}

void Actor::BlockOnly() {
  blocks_only_ = true;
  form_ = Form::kBlocking;
}

std::string Actor::Detail() const {
  return absl::StrCat("(", kFormNames[static_cast<int>(form_)], detail_,
                      has_client() ? ", client " + client_->label : "", ")");
}

void Actor::set_client(std::shared_ptr<const Client> client) {
  client_ = std::move(client);
  if (has_client()) own_names_ = client_->own_names;
}

std::uint64_t Actor::Random() { return random_.Next(); }

std::string Actor::Name(const std::string& name) const {
  return (own_names_.empty() ? round_->prefix : own_names_) + name;
}

std::string Actor::QuietName(const std::string& stem) {
  return Name(absl::StrCat(stem, kQuiet, Below(10'000)));
}

std::string Actor::Name(const std::string& stem, int count) {
  return OneIn(3) ? QuietName(stem) : Name(absl::StrCat(stem, Below(count)));
}

absl::Duration Actor::Within(int commands) {
  return round_->pace() * commands * Below(1000) / 1000;
}

absl::Duration Actor::Timeout() {
  const absl::Duration timeout =
      OneIn(3) ? OneOf({-absl::InfiniteDuration(), absl::Milliseconds(-1), absl::ZeroDuration(),
                        absl::Microseconds(50), Within(2), absl::Hours(3'000'000),
                        absl::InfiniteDuration()})
               : absl::Seconds(5);
  absl::StrAppend(&detail_, ", timeout ", absl::FormatDuration(timeout));
  return timeout;
}

WaitLimits Actor::Wait() {
  WaitLimits limits;
  limits.wait = OneIn(20) ? absl::Milliseconds(-1)
                          : OneOf({absl::ZeroDuration(), absl::Microseconds(50), Within(2),
                                   Within(16), absl::Hours(3'000'000), absl::InfiniteDuration()});
  // A wait that might never end gets a stop token. Sometimes a callback that owns no handle goes
  // without one, because destroying the last handle must end its wait.
  const bool ends = limits.wait < absl::Seconds(1) ||
                    (form_ == Form::kCallback && !callback_keeps_client_ && OneIn(4));
  if (!ends || OneIn(4)) limits.cancel = Cancel();
  absl::StrAppend(&detail_, ", wait ", absl::FormatDuration(limits.wait),
                  limits.cancel.stop_possible() ? " with a cancel" : "");
  return limits;
}

std::stop_token Actor::Cancel() {
  std::stop_source source;
  if (OneIn(20)) source.request_stop();
  round_->agenda.After(Within(OneOf({1, 4, 16})), [source]() mutable { source.request_stop(); });
  return source.get_token();
}

void Actor::Expect(bool holds, const std::string& rule) const {
  if (!holds) round_->stage.verdict.Violated(rule, absl::StrCat(name_, " ", Detail()));
}

void Actor::Later(std::function<void()> task) {
  round_->agenda.After(Within(OneOf({1, 3})), std::move(task));
}

void Actor::Keep(std::shared_ptr<void> handle, const std::string& name) {
  if (OneIn(4)) return;
  if (!absl::StrContains(name, kQuiet)) return Later([handle = std::move(handle)] {});
  round_->agenda.After(absl::Milliseconds(Below(OneOf({100, 2000}))),
                       [handle = std::move(handle)] {});
}

void Actor::Interfere() {
  // The chances are low, so that a chain of callbacks that start further actions ends soon.
  if (OneIn(8)) round_->agenda.RunNext();
  if (OneIn(6)) round_->Act(*this);
}

void Actor::OnLost(const std::stop_token& lost, std::function<bool()> valid) {
  Actor actor = ForCallback();
  actor.set_client(nullptr);
  round_->OnStop(lost, [actor, valid = std::move(valid)]() mutable {
    const Calls::Span span(actor.round().stage.calls, "a callback on lost()");
    actor.Expect(!valid(), "lost() fired, and Valid() is true");
    actor.Interfere();
  });
}

}  // namespace tenure::stress
