#include "backends/remote/name_search.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "absl/time/time.h"
#include "base/require.h"
#include "protocol/conditions/texts.h"

namespace tenure::backends {
namespace {

// Once a leader is found, a round waits this long for silent addresses. DNS keeps dead ones.
constexpr absl::Duration kSilentAddressWait = absl::Seconds(1);
// The pause between rounds grows with their size, because each greeting costs a handshake.
constexpr absl::Duration kPausePerAddress = absl::Milliseconds(100);
constexpr absl::Duration kRoundPauseMin = absl::Milliseconds(250);

bool ShowsLeader(const absl::StatusOr<ClusterView>& view) {
  return view.ok() && !view->leader.empty() && !view->members.empty() &&
         !view->restored_and_waiting;
}

}  // namespace

NameVerdict JudgeGreetings(const std::string& name, const Greetings& greetings) {
  Require(!greetings.empty(), "a round greets some address");
  const ClusterView* chosen = nullptr;
  for (const auto& [address, view] : greetings) {
    if (!ShowsLeader(view)) continue;
    if (chosen != nullptr && chosen->cluster != view->cluster) {
      return {.why_not = conditions::NameLeadsToTwoClusters(name, chosen->cluster, view->cluster),
              .seen = view->cluster};
    }
    if (chosen == nullptr || view->leads()) chosen = &*view;
  }
  if (chosen != nullptr) return {.chosen = *chosen};
  for (const auto& [address, view] : greetings) {
    if (view.ok() && !view->cluster.empty())
      return {.why_not = conditions::NameLeadsToNoLeader(name, view->cluster),
              .seen = view->cluster};
  }
  const auto refuses = [](const auto& each) {
    return absl::IsPermissionDenied(each.second.status());
  };
  const auto answers = [](const auto& each) { return each.second.ok(); };
  // A replica with a wrong secret still gets the answer of its own member.
  auto failed = std::ranges::find_if(greetings, refuses);
  if (failed == greetings.end()) {
    if (std::ranges::any_of(greetings, answers))
      return {.why_not = conditions::ReplicasAwaitOrder("")};
    failed = greetings.begin();
  }
  const absl::Status& why = failed->second.status();
  return {.why_not = conditions::ReplicaFails(name, failed->first, why),
          .refusal = std::ranges::all_of(greetings, refuses) ? why : absl::OkStatus()};
}

NameSearch::NameSearch(Loop* loop, const LinkFactory* links, std::string name,
                       NameOptions::LookUp look_up, std::uint64_t seed,
                       absl::AnyInvocable<void(NameVerdict)> on_verdict)
    : loop_(*loop),
      links_(*links),
      name_(std::move(name)),
      look_up_(std::move(look_up)),
      on_verdict_(std::move(on_verdict)),
      turn_(seed) {}

void NameSearch::Stop() {
  EndRound();
  look_up_ = nullptr;
}

// ---- The addresses

std::string NameSearch::NextAddress() {
  LookUp();
  return addresses_.empty() ? name_ : addresses_[turn_++ % addresses_.size()];
}

void NameSearch::LookUp() {
  if (std::exchange(looks_up_, true)) return;
  look_up_(
      [this](absl::StatusOr<std::vector<std::string>> found) { OnAddresses(std::move(found)); });
}

void NameSearch::OnAddresses(absl::StatusOr<std::vector<std::string>> addresses) {
  looks_up_ = false;
  lookup_error_ = addresses.status();
  addresses_ = std::move(addresses).value_or(std::vector<std::string>());
  std::ranges::sort(addresses_);
  if (round_ != Round::kAwaitsAddresses) return;
  round_ = Round::kGreets;
  for (const std::string& address : addresses_) Greet(address);
  Greet(included_);
  if (unanswered_.empty()) timer_ = loop_.At(loop_.Now(), [this] { Conclude(); });
}

// ---- A round

void NameSearch::BeginRound(absl::AnyInvocable<void() &&> retry) {
  if (round_ != Round::kNone) return;
  if (!loop_.Now().Reached(next_round_at_)) {
    timer_ = loop_.At(next_round_at_, std::move(retry));
    return;
  }
  timer_.Cancel();
  round_ = Round::kAwaitsAddresses;
  LookUp();
}

void NameSearch::EndRound() {
  round_ = Round::kNone;
  timer_.Cancel();
  unanswered_.clear();
  greetings_.clear();
}

void NameSearch::Greet(const std::string& address) {
  if (address.empty() || greetings_.contains(address) || unanswered_.contains(address)) return;
  last_dial_ = loop_.Now();
  MemberConnection::Owner* const owner = this;
  unanswered_[address] = std::make_unique<MemberConnection>(&loop_, links_, address, owner,
                                                            MemberConnection::Options{});
}

void NameSearch::OnGreeted(MemberConnection& connection) {
  const ClusterView& view = *connection.view();
  if (view.cluster.empty()) Greet(view.leader_address);
  Record(connection.address(), view);
}

void NameSearch::OnClosed(MemberConnection& connection, absl::Status why) {
  Record(connection.address(), std::move(why));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the erased connection owns the argument
void NameSearch::Record(std::string address, absl::StatusOr<ClusterView> answer) {
  greetings_.emplace(address, std::move(answer));
  unanswered_.erase(address);
  if (unanswered_.empty()) {
    timer_ = loop_.At(loop_.Now(), [this] { Conclude(); });
  } else if (std::ranges::any_of(greetings_ | std::views::values, ShowsLeader)) {
    timer_ = loop_.At(last_dial_ + kSilentAddressWait, [this] { Conclude(); });
  }
}

void NameSearch::Conclude() {
  NameVerdict verdict =
      greetings_.empty()
          ? NameVerdict{.why_not = conditions::NameHasNoAddress(name_, lookup_error_)}
          : JudgeGreetings(name_, greetings_);
  next_round_at_ =
      loop_.Now() + std::max(kPausePerAddress * std::ssize(greetings_), kRoundPauseMin);
  EndRound();
  on_verdict_(std::move(verdict));
}

}  // namespace tenure::backends
