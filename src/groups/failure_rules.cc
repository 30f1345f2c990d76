#include "groups/failure_rules.h"

#include <algorithm>

namespace tenure::groups_internal {
namespace {

constexpr int kFailuresMax = 3;
constexpr absl::Duration kProbationMin = absl::Seconds(4);
constexpr absl::Duration kProbationMax = absl::Seconds(512);
constexpr absl::Duration kLongRun = absl::Minutes(1);  // no shorter run ends a series
constexpr absl::Duration kFailureBackoffMin = absl::Seconds(30);
constexpr absl::Duration kFailureBackoffMax = absl::Minutes(16);
// After this time, a member without room tries the partitions again that no other member takes.
constexpr absl::Duration kRoomRetry = absl::Seconds(30);
// After a shared outage, hosts may recover this far apart.
constexpr absl::Duration kRecoverySpread = absl::Seconds(30);
constexpr absl::Duration kReportInterval = absl::Minutes(5);
// A failure is forgotten at the first check after kMemory, and so within an hour.
constexpr absl::Duration kMemory = absl::Minutes(50);
constexpr absl::Duration kForgetInterval = absl::Minutes(5);

bool IsDue(const std::optional<absl::Duration>& end, absl::Duration now) {
  return end.has_value() && *end <= now;
}

bool HasWish(const MemberNote& note) { return note.wish < kPartitionsMax; }

}  // namespace

FailureRules::FailureRules(const WorkOptions& options)
    : partitions_(options.partitions),
      weight_(options.weight),
      limit_(std::min(options.partitions_max, kPartitionsMax)),
      restart_delay_(options.restart_delay),
      tie_delay_(options.tie_delay),
      note_{.limit = limit_, .steady = tie_delay_ == absl::ZeroDuration()},
      probation_(kProbationMin) {}

void FailureRules::OnGroup(absl::Duration now, std::uint32_t share,
                           std::vector<OtherMember> others) {
  others_ = std::move(others);
  if (std::exchange(share_, share) > 0) return;
  sound_since_ = now;
  recent_.clear();
  recent_by_number_.clear();
}

// Rule 1.
bool FailureRules::OnRunEnded(absl::Duration now, std::uint32_t number, absl::StatusCode result,
                              absl::Duration lasted) {
  if (result == absl::StatusCode::kOk) {
    series_.erase(number);
    return false;
  }
  CountAgainstSoundness(now, number);
  if (!forget_at_.has_value()) forget_at_ = now + kMemory;
  Series& series = series_[number];
  if (lasted >= std::clamp(series.probation, kLongRun, kFailureBackoffMax)) series.count = 0;
  series.count = std::min(series.count + 1, kFailuresMax);
  // The first run of a series may have done good work, so its length is soon forgotten.
  series.probation = std::max(2 * (lasted + restart_delay_),
                              series.count == kFailuresMax ? series.probation / 2 : kProbationMin);
  series.last = now;
  const bool lacks_room = result == absl::StatusCode::kResourceExhausted;
  if (series.count < kFailuresMax && !lacks_room) return false;

  probation_ = std::clamp(series.probation, kProbationMin, kProbationMax);
  given_up_.insert(number);
  if (lacks_room && !lack_of_room_ends_.has_value()) lack_of_room_ends_ = now + kRoomRetry;
  if (!backoff_ends_.has_value()) BeginBackoff(now);
  if (now < quiet_until_) return false;
  quiet_until_ = now + kReportInterval;
  return true;
}

// Rule 2.
void FailureRules::BeginBackoff(absl::Duration now) {
  const auto standbys = std::ranges::count(others_, 0U, &OtherMember::share);
  const absl::Duration doubled = now < doubles_until_ ? 2 * backoff_ : absl::ZeroDuration();
  had_healthy_peer_ &= doubled > absl::ZeroDuration();
  backoff_ = std::clamp(std::max(doubled, (4 + 2 * standbys) * probation_), kFailureBackoffMin,
                        kFailureBackoffMax);
  backoff_ends_ = now + backoff_;
  doubles_until_ = now + backoff_ + kFailureBackoffMax;
}

// Rule 3.
void FailureRules::CountAgainstSoundness(absl::Duration now, std::uint32_t number) {
  if (const auto earlier = recent_by_number_.find(number); earlier != recent_by_number_.end())
    recent_.erase(earlier->second);
  recent_by_number_[number] = recent_.insert(recent_.end(), {number, now});
  for (; recent_.size() > share_ / 2; recent_.pop_front()) {
    sound_since_ = recent_.front().second;
    proves_from_ = sound_since_ + kRecoverySpread;
    recent_by_number_.erase(recent_.front().first);
  }
}

// Each note goes to all members. So the time is rounded down to a power of two, and grows only
// while somebody needs it.
FailureRules::End FailureRules::UpdateSoundness(absl::Duration now) {
  const bool needed = std::ranges::any_of(
      others_, [](const OtherMember& other) { return other.note.failed || HasWish(other.note); });
  const absl::Duration most = needed ? kProbationMax : absl::Seconds(note_.sound_s);
  note_.sound_s = 0;
  if (share_ == 0) return std::nullopt;
  if (now < proves_from_) return proves_from_;
  for (absl::Duration step = kProbationMin; step <= most; step *= 2) {
    if (now < sound_since_ + step) return sound_since_ + step;
    note_.sound_s = static_cast<std::uint32_t>(absl::ToInt64Seconds(step));
  }
  return std::nullopt;
}

bool FailureRules::IsSound(const OtherMember& other) const {
  return absl::Seconds(other.note.sound_s) >= probation_;
}

// Rule 4.
bool FailureRules::HasHealthyPeer() const {
  return std::ranges::any_of(
      others_, [this](const OtherMember& other) { return IsSound(other) && !HasWish(other.note); });
}

// A member that is too light to have a share can prove nothing until it gets a partition.
bool FailureRules::HasUntriedMember() const {
  std::uint64_t weights = weight_;
  for (const OtherMember& other : others_) weights += other.weight;
  return std::ranges::any_of(others_, [&](const OtherMember& other) {
    return other.weight < weight_ && std::uint64_t{partitions_} * other.weight < weights &&
           other.note.limit > 0 && !other.note.failed;
  });
}

// Rule 5.
bool FailureRules::LosesTies(absl::Duration now) const {
  if (backoff_ends_.has_value()) {
    const bool sound = share_ > 0 && now - sound_since_ >= probation_;
    return !sound || !(HasWish(note_) || std::ranges::any_of(others_, HasWish, &OtherMember::note));
  }
  const auto does_well = [this](const OtherMember& other) {
    return other.share == 0 || IsSound(other);
  };
  return note_.failed && share_ == 0 && !series_.empty() && std::ranges::all_of(others_, does_well);
}

// Rule 6.
void FailureRules::ForgetOldFailures(absl::Duration now) {
  std::erase_if(series_, [now](const auto& each) { return each.second.last + kMemory <= now; });
  forget_at_ = series_.empty() ? End() : now + kForgetInterval;
}

absl::Duration FailureRules::Update(absl::Duration now,
                                    absl::FunctionRef<bool(std::uint32_t)> is_idle) {
  const bool has_healthy_peer = backoff_ends_.has_value() && HasHealthyPeer();
  const bool may_wish = has_healthy_peer || (backoff_ends_.has_value() && HasUntriedMember());
  had_healthy_peer_ |= has_healthy_peer;
  if (IsDue(backoff_ends_, now) || (HasWish(note_) && !may_wish)) {
    if (!may_wish) backoff_ = absl::ZeroDuration();
    backoff_ends_.reset();
    given_up_.clear();
    note_.wish = kPartitionsMax;
  }
  if (IsDue(lack_of_room_ends_, now)) {
    lack_of_room_ends_.reset();
    note_.limit = limit_;
  }
  if (IsDue(forget_at_, now)) ForgetOldFailures(now);

  // Counts down from the share, because a sound partition may be between two runs just now.
  if (const auto failed = static_cast<std::uint32_t>(std::ranges::count_if(given_up_, is_idle))) {
    const std::uint32_t rest = share_ - std::min(share_, failed);
    if (may_wish && had_healthy_peer_) note_.wish = std::min(note_.wish, rest);
    if (may_wish && !HasWish(note_)) note_.wish = std::max(share_, 1U) - 1;
    if (lack_of_room_ends_.has_value()) note_.limit = std::min(note_.limit, rest);
  }
  note_.failed = LosesTies(now);
  note_.steady = now >= tie_delay_;

  absl::Duration next = note_.steady ? absl::InfiniteDuration() : tie_delay_;
  for (const End& end : {UpdateSoundness(now), backoff_ends_, lack_of_room_ends_, forget_at_})
    next = std::min(next, end.value_or(next));
  return next;
}

}  // namespace tenure::groups_internal
