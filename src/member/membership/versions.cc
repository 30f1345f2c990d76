#include "member/membership/versions.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "machine/codec.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {
namespace {

template <typename Visit>
void ForEachServer(const raft::Configuration& configuration, Visit visit) {
  for (const auto* servers : {&configuration.voters, &configuration.learners}) {
    for (const raft::Server& server : *servers) visit(server.id);
  }
}

}  // namespace

void Versions::Publish() { required_ = std::max(active(), proposed_); }

absl::Status Versions::Apply(const raft::Entry& entry, machine::Machine& machine) {
  if (entry.payload == nullptr) return absl::DataLossError("it raises no version");
  const absl::StatusOr<std::uint32_t> version =
      machine::DecodeVersionRaise(*entry.payload, newest_);
  if (!version.ok()) return version.status();
  if (*version > active())
    Log(LogLevel::kInfo,
        absl::StrCat("machine version ", *version, " is active: all members' programs have it"),
        {{"event", "version_raised"}, {"version", absl::StrCat(*version)}});
  machine.RaiseVersion(*version);
  Publish();
  return absl::OkStatus();
}

// A member may restart with another program. So the leader repeats the question, each time with a
// new number. A Hello that answers no recent question may come from an earlier program.
void Versions::Ask() {
  const bool rules = gate_.digest() != 0 || !WithOtherPermissions().empty();
  if (!leading()) return;
  const bool holds = Hold() != 0;  // the status must show when it ends
  std::vector<std::string> names;
  ForEachServer(core().configuration(), [&](const MemberId& id) {
    // One Hello of each incarnation tells whether it has a disk.
    const bool unheard = peers().HeardIncarnation(id.name) != id.incarnation;
    if (id != self() && (active() < newest_ || rules || holds || unheard)) names.push_back(id.name);
  });
  if (names.empty()) return;
  const std::uint64_t question = host_.hellos().NewQuestion();
  for (const std::string& name : names) host_.hellos().Ask(name, question);
}

std::vector<std::string> Versions::WithOtherPermissions() const {
  std::vector<std::string> others;
  ForEachServer(core().configuration(), [&](const MemberId& id) {
    const Statement* const hello = peers().Last(id.name);
    if (hello != nullptr && hello->says.permissions_digest != gate_.digest())
      others.push_back(id.name);
  });
  return others;
}

bool Versions::IsTooOld(const std::string& name, Instant now) const {
  const Statement* const hello = peers().Recent(name, now);
  return hello != nullptr && hello->says.machine_version < required_;
}

std::uint32_t Versions::VersionOf(const MemberId& id) const {
  return id == self() ? newest_ : peers().MachineVersionOf(id, Now());
}

std::uint32_t Versions::Hold() const {
  std::uint32_t hold = host_.options().machine_version_hold;
  if (!leading()) return hold;
  ForEachServer(core().configuration(), [&](const MemberId& id) {
    if (const Statement* const hello = peers().Last(id.name))
      hold = LowerVersion(hold, hello->says.machine_version_hold);
    // The last Hello can be a late one of an earlier process. VersionOf() relies on this answer.
    if (const std::optional<Statement> answer = peers().AnswerOf(id.name, Now()))
      hold = LowerVersion(hold, answer->says.machine_version_hold);
  });
  return hold;
}

// A log entry raises the version, and never during a change of members. So a member that joins
// later is checked against the new version.
void Versions::MaybePropose() {
  if (active() == 0 || active() >= newest_) return;
  std::uint32_t least = LowerVersion(newest_, Hold());
  ForEachServer(core().configuration(),
                [&](const MemberId& id) { least = std::min(least, VersionOf(id)); });
  // After a canary's rollback, only replicas with the older program could become voters.
  least = std::min(least, recruiter_.VersionBound().value_or(least));
  if (least <= active()) return;
  proposed_ = least;
  Publish();
  raft::Propose propose;
  propose.kind = raft::EntryKind::kVersion;
  propose.payload = std::make_shared<const std::string>(machine::EncodeVersionRaise(least));
  propose.stamp_ns = core().last_stamp_ns();
  host_.Step(std::move(propose));
}

std::optional<Condition> Versions::HeldBack() const {
  const std::uint32_t wanted = LowerVersion(newest_, Hold());
  if (!leading() || active() == 0 || active() >= wanted) return std::nullopt;
  std::vector<std::string> older = recruiter_.OlderThan(wanted);
  ForEachServer(core().configuration(), [&](const MemberId& id) {
    if (VersionOf(id) < wanted) older.push_back(id.name);
  });
  if (older.empty()) return std::nullopt;
  return conditions::UpgradeUnfinished(older, active(), wanted);
}

}  // namespace tenure::member
