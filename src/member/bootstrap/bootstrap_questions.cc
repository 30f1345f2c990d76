// Numbered questions between members: which incarnation runs under a name, what data it holds, and
// whether it agrees to a recovery.
#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "member/bootstrap/bootstrap.h"

namespace tenure::member {
namespace {

// A Hello, a question or an answer counts as recent for this many times BootstrapOptions::step.
constexpr int kFreshSteps = 40;

}  // namespace

bool Bootstrap::IsRecent(Instant then, Instant now) const {
  return now.HolderElapsedNs(then) <= kFreshSteps * step_ns_;
}
bool Bootstrap::Fresh(const Heard& known, Instant now) const { return IsRecent(known.heard, now); }

Hello Bootstrap::OwnHello() const {
  Hello hello;
  hello.in = state_ == State::kIn;
  hello.asserts_new = options_.assert_new;
  hello.accepted_number = accepted_number();
  hello.config_digest = options_.config_digest;
  hello.machine_version = options_.machine_version;
  hello.has_log = hello.in && configuration_ != nullptr && !configuration_->voters.empty();
  hello.holds_commands = holds_commands_;
  hello.led = log_end_.led;
  hello.last_term = log_end_.term;
  hello.last_index = log_end_.index;
  hello.address = address_;
  hello.permissions_digest = permissions_digest_;
  hello.storage = storage_;
  hello.abstains = abstains_;
  hello.floor_term = options_.floor_term;
  return hello;
}

void Bootstrap::SendHello(MemberId to, bool answer_wanted, std::uint64_t number, bool recovers) {
  Hello hello = OwnHello();
  hello.answer_wanted = answer_wanted;
  hello.number = number;
  hello.recovers = answer_wanted ? recovers : recovers_;
  Send(std::move(to), hello);
}

Bootstrap::Output Bootstrap::Greet(Instant now, const std::string& name, std::uint64_t number) {
  now_ = now;
  Ask(number);
  if (state_ == State::kIn) SendHello({name, 0}, /*answer_wanted=*/true, number);
  return Finish();
}

Bootstrap::Output Bootstrap::Tell(Instant now, const MemberId& to) {
  now_ = now;
  SendHello(to, /*answer_wanted=*/false);
  return Finish();
}

void Bootstrap::Ask(std::uint64_t number) {
  std::erase_if(questions_, [this](const auto& each) { return !IsRecent(each.second, now_); });
  if (number != 0) questions_.try_emplace(number, now_);
}

// Only answers to a numbered question count, because any other Hello may be stale.
Bootstrap::Output Bootstrap::AskWhoHolds(Instant now, std::uint64_t number,
                                         const std::set<std::string>& names) {
  now_ = now;
  Ask(number);
  for (const std::string& name : OthersAnd(names))
    SendHello({name, 0}, /*answer_wanted=*/true, number);
  return Finish();
}

bool Bootstrap::NobodyHolds(What what, std::uint64_t number,
                            const std::set<std::string>& names) const {
  const std::set<std::string> others = OthersAnd(names);
  return std::all_of(others.begin(), others.end(), [&](const std::string& name) {
    const auto it = known_.find(name);
    if (it == known_.end() || it->second.answered != number) return false;
    return what == What::kALog ? !it->second.answer.has_log : !it->second.answer.holds_commands;
  });
}

void Bootstrap::HandleAnswer(Heard& known, Instant asked, const Hello& hello) {
  if (hello.number == agreement_) {
    known.agreement = hello;
    known.agreement_cluster = known.cluster;
  }
  if (hello.number < known.answered) return;
  known.answered = hello.number;
  known.asked = asked;
  known.answer = hello;
  known.answered_cluster = known.cluster;
}

std::optional<Bootstrap::Answer> Bootstrap::AnswerOf(const std::string& name, Instant now,
                                                     std::uint64_t since) const {
  const auto it = known_.find(name);
  if (it == known_.end()) return std::nullopt;
  const Heard& known = it->second;
  if (known.answered == 0 || known.answered < since || !IsRecent(known.asked, now))
    return std::nullopt;
  return Answer{{name, known.incarnation}, known.answered_cluster, known.answer};
}

std::optional<Bootstrap::Answer> Bootstrap::AnswerOfLivingCluster(Instant now) const {
  for (const auto& [name, known] : known_) {
    std::optional<Answer> answer = AnswerOf(name, now);
    if (!answer.has_value() || !answer->says.in || answer->cluster == cluster_) continue;
    // The first release does not say whether it has a leader.
    if (answer->says.led || known.machine_version == 1) return answer;
  }
  return std::nullopt;
}

bool Bootstrap::IsTooOld(const std::string& name, Instant now) const {
  const auto it = known_.find(name);
  return it != known_.end() && Fresh(it->second, now) && it->second.machine_version != 0 &&
         it->second.machine_version < required_version_;
}

// ---- Agreement to a recovery

Bootstrap::Output Bootstrap::AskToAgree(Instant now, std::uint64_t number,
                                        const std::vector<MemberId>& all) {
  now_ = now;
  agreement_ = number;
  Ask(number);
  for (const MemberId& id : all) SendHello(id, /*answer_wanted=*/true, number, /*recovers=*/true);
  return Finish();
}

std::optional<Bootstrap::Answer> Bootstrap::AgreementOf(const MemberId& id,
                                                        std::uint64_t number) const {
  const auto it = known_.find(id.name);
  if (it == known_.end() || it->second.incarnation != id.incarnation) return std::nullopt;
  const Heard& known = it->second;
  if (number == 0 || known.agreement.number != number) return std::nullopt;
  return Answer{id, known.agreement_cluster, known.agreement};
}

// Handles another member's request to agree to its recovery. A free member forgets the proposal
// that it accepted, which voids any Start still in flight. If this member is being recovered too,
// the member with the older log gives way. With equal logs, the member with the greater name gives
// way.
void Bootstrap::Agree(const MemberId& from, const Hello& question) {
  accepted_.reset();
  proposing_.reset();
  if (!recovers_) return;
  const auto theirs = std::tie(question.last_term, question.last_index);
  const auto ours = std::tie(log_end_.term, log_end_.index);
  if (theirs < ours || (theirs == ours && options_.self.name < from.name)) return;
  recovers_ = false;
  out_.yields_to = from.name;
}

// ---- What the other members last reported

std::uint64_t Bootstrap::HeardIncarnation(const std::string& name) const {
  const auto it = known_.find(name);
  return it == known_.end() ? 0 : it->second.incarnation;
}

bool Bootstrap::Present(const std::string& name, Instant now) const {
  const auto it = known_.find(name);
  return it != known_.end() && Fresh(it->second, now);
}

bool Bootstrap::LacksLeader(const std::string& name, Instant now) const {
  return Present(name, now) && !known_.at(name).led;
}

bool Bootstrap::Abstains(const std::string& name, Instant now) const {
  return Present(name, now) && known_.at(name).abstains;
}

ClusterId Bootstrap::OtherClusterOf(const std::string& name, Instant now) const {
  const auto it = known_.find(name);
  const bool elsewhere = it != known_.end() && Fresh(it->second, now) && it->second.in &&
                         it->second.cluster != cluster_ && !CameFrom(it->second.cluster);
  return elsewhere ? it->second.cluster : ClusterId();
}

bool Bootstrap::IsElsewhere(const std::string& name, Instant now) const {
  const std::optional<Answer> answer = AnswerOf(name, now);
  return answer.has_value() && (!answer->says.in || answer->cluster != cluster_);
}

std::uint64_t Bootstrap::PermissionsDigestOf(const std::string& name) const {
  const auto it = known_.find(name);
  return it == known_.end() ? 0 : it->second.permissions_digest;
}

Term Bootstrap::FloorTermOf(const MemberId& id) const {
  const auto it = known_.find(id.name);
  const bool heard = it != known_.end() && it->second.incarnation == id.incarnation;
  return heard ? it->second.floor_term : 0;
}

StorageStatus Bootstrap::StorageOf(const MemberId& id, Instant now) const {
  const auto it = known_.find(id.name);
  if (it == known_.end() || it->second.incarnation != id.incarnation) return {};
  const StorageStatus& storage = it->second.storage;
  if (Fresh(it->second, now)) return storage;
  return {.medium = storage.disk_bytes == 0 ? storage.medium : ""};
}

raft::Server::Medium Bootstrap::MediumOf(const MemberId& id) const {
  using Medium = raft::Server::Medium;
  const bool own = id == options_.self;
  const auto it = known_.find(id.name);
  if (!own && (it == known_.end() || it->second.incarnation != id.incarnation))
    return Medium::kUnknown;
  const std::string& medium = (own ? storage_ : it->second.storage).medium;
  return medium == "disk" ? Medium::kDisk : medium == "memory" ? Medium::kMemory : Medium::kUnknown;
}

std::uint32_t Bootstrap::MachineVersionOf(const MemberId& id, Instant now) const {
  const std::optional<Answer> answer = AnswerOf(id.name, now);
  return answer.has_value() && answer->who == id
             ? std::max(answer->says.machine_version, std::uint32_t{1})
             : 0;
}

}  // namespace tenure::member
