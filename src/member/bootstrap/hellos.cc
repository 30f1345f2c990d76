#include "member/bootstrap/hellos.h"

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace tenure::member {
namespace {

// This many first announcements are 1 to 2 steps apart, and later ones 5 to 10 steps.
constexpr int kQuickAnnouncements = 20;

}  // namespace

Hello Hellos::Own(std::uint64_t question) const {
  const BootstrapOptions& options = context_.options();
  OwnState state = context_.host().DescribeSelf();
  Hello hello;
  hello.number = question;
  hello.in = context_.has_cluster();
  hello.has_log = hello.in && directory_.has_configuration();
  hello.accepted_number = formation_.has_value() ? formation_->accepted_number() : 0;

  hello.address = context_.address();
  hello.asserts_new = options.assert_new;
  hello.config_digest = options.config_digest;
  hello.machine_version = options.machine_version;
  hello.machine_version_hold = options.machine_version_hold;
  hello.floor_term = options.floor_term;

  hello.last_term = state.log_end.term;
  hello.last_index = state.log_end.index;
  hello.led = state.led;
  hello.holds_commands = state.holds_commands;
  hello.abstains = state.abstains;
  hello.permissions_digest = state.permissions_digest;
  hello.storage = std::move(state.storage);
  hello.unlinked = std::move(state.unlinked);
  return hello;
}

void Hellos::SendQuestion(const std::string& name, std::uint64_t question) {
  Hello hello = Own(question);
  hello.answer_wanted = true;
  context_.Send({name, 0}, std::move(hello));
}

void Hellos::Ask(const std::string& name, std::uint64_t question) {
  peers_.OnAsked(question);
  SendQuestion(name, question);
}

void Hellos::AskAll(std::uint64_t question, const std::set<std::string>& names) {
  peers_.OnAsked(question);
  for (const std::string& name : directory_.OthersAnd(names)) SendQuestion(name, question);
}

void Hellos::AskToAgree(std::uint64_t question, const std::vector<MemberId>& all) {
  peers_.OnAskedToAgree(question);
  for (const MemberId& id : all) context_.Send(id, HandshakeOf(RecoveryQuestion{Own(question)}));
}

void Hellos::Tell(const MemberId& to) { context_.Send(to, Own()); }

void Hellos::Tell(const MemberId& to, const StateReport& report) {
  context_.Send(to, HandshakeOf(report, Own()));
}

void Hellos::Answer(const Statement& question, bool recovers) {
  Hello hello = Own(question.says.number);
  hello.recovers = recovers;
  // The asker may be recovered, and may not know these members.
  if (question.says.has_log && !question.says.led)
    hello.newer_logs = peers_.LogsNewerThan(question);
  context_.Send(question.who, std::move(hello));
}

// ---- Announcements

Instant Hellos::announce_at() const {
  if (directory_.admits_self() || context_.host().life().phase() == Phase::kEntering)
    return Instant::InfiniteFuture();
  return announce_at_;
}

void Hellos::AnnounceIfDue() {
  if (!context_.Now().Reached(announce_at())) return;
  announce_at_ =
      ++announcements_ < kQuickAnnouncements ? context_.After(1, 2) : context_.After(5, 10);
  std::set<std::string> voters;
  for (const raft::Server& server : directory_.configuration().voters)
    voters.insert(server.id.name);
  for (const std::string& name : directory_.OthersAnd(std::move(voters)))
    SendQuestion(name, /*question=*/0);
}

void Hellos::AnnounceAnew() {
  announce_at_ = context_.Now();
  announcements_ = 0;
}

}  // namespace tenure::member
