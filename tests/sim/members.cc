#include "tests/sim/members.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/sim/member.h"

namespace tenure::sim {

Members::Members(Scene& scene) : scene_(scene), assert_new_(scene.plan.assert_new) {
  for (int i = 0; i < scene.plan.members; ++i) {
    members_.push_back(std::make_unique<Member>(scene, *this, i));
    members_.back()->out_ = i >= scene.plan.initial_members;
  }
}
Members::~Members() = default;

std::uint32_t Members::Priority(absl::string_view name) const {
  std::uint32_t priority = 0;
  for (int i = 0; i < size(); ++i) priority = name == this->name(i) ? i % 3 : priority;
  return priority;
}
std::string Members::name(int i) const { return absl::StrCat("n", i + 1); }
std::string Members::address(int i) const { return absl::StrCat(name(i), ":", members_[i]->port_); }
std::vector<std::string> Members::endpoints() const {
  std::vector<std::string> all;
  for (const int port : {1, 2}) {
    if (port == 2 && !scene_.plan.On(Fault::kMove)) break;
    for (int i = 0; i < size(); ++i) all.push_back(absl::StrCat(name(i), ":", port));
  }
  return all;
}
testing::VirtualNode& Members::machine(int i) { return members_[i]->machine(); }
const std::shared_ptr<Shortcut>& Members::shortcut(int i) const { return members_[i]->shortcut(); }

void Members::Overhear(int own, SessionId session, const InstanceKey& key) {
  for (int i = 0; i < size(); ++i) {
    if (i != own) members_[i]->Overhear(session, key);
  }
}

void Members::StartAll() {
  for (int i = 0; i < size(); ++i) {
    if (!out(i)) Start(i);
  }
}
void Members::Start(int i) {
  if (running(i)) Kill(i);
  members_[i]->Start();
}
void Members::Kill(int i) { members_[i]->Kill(); }
void Members::KillAtWrite(int i, int writes_max) {
  Member& member = *members_[i];
  member.kill_at_write_ = 1 + static_cast<int>(scene_.world.RandomBelow(writes_max));
  member.kill_once_durable_ = scene_.world.Chance(0.4);
  const std::uint64_t keep = scene_.world.RandomBelow(4);
  // On a ByteDisk, the crash leaves the first lost write half written. A smaller `keep` makes it
  // more likely that a pending write is lost, and so torn.
  member.keep_ = member.bytes() == nullptr ? keep : keep / 2;
  member.kill_pending_ = true;
}
void Members::CancelKillAtWrite(int i) {
  members_[i]->kill_at_write_ = 0;
  members_[i]->kill_pending_ = false;
}
void Members::FailNextWrite(int i, absl::Status why) {
  Member& member = *members_[i];
  member.kill_pending_ = !why.ok();
  if (member.bytes() == nullptr) return machine(i).disk().FailNextWrite(std::move(why));
  if (why.ok()) return member.bytes()->FailNothing();
  member.bytes()->FailNextWrite();
}
void Members::FailNextSync(int i) {
  if (members_[i]->bytes() == nullptr) return FailNextWrite(i, absl::UnavailableError("no sync"));
  members_[i]->kill_pending_ = true;
  members_[i]->bytes()->FailNextSync();
}
void Members::SetFull(int i, bool full) {
  Member& member = *members_[i];
  member.full_ = full;
  if (member.bytes() != nullptr) {
    member.bytes()->set_full(full);
  } else {
    FailNextWrite(i, full ? absl::UnavailableError("full") : absl::OkStatus());
  }
}

void Members::Empty(int i) {
  machine(i).disk().Wipe();
  members_[i]->on_foreign_data_ = false;
  members_[i]->emptied_ = true;
  members_[i]->rollback_unchecked_ = false;  // the wipe makes the rollback irrelevant
}
void Members::RestartEmpty(int i) {
  scene_.timeline.Log(absl::StrCat(name(i), " starts with nothing"));
  Kill(i);
  Empty(i);
  Start(i);
}
void Members::Move(int i) {
  members_[i]->port_ = 3 - members_[i]->port_;
  scene_.marks.Visit("member moved");
}
bool Members::MayRunAlone(int i) const {
  if (!running(i)) return true;  // its configuration is unknown, so assume that it may
  const std::vector<MemberStatus> all = Status(i).members;
  return std::count_if(all.begin(), all.end(), [](const MemberStatus& member) {
           return member.role != "learner" && member.role != "lost";
         }) < 3;
}
void Members::KeepForeignData(int i) {
  if (!members_[i]->has_disk()) return;
  machine(i).disk().Copy();
  members_[i]->has_foreign_copy_ = true;
}
bool Members::StartOnForeignData(int i) {
  if (!members_[i]->has_foreign_copy_) return false;
  Kill(i);
  machine(i).disk().GoBack();
  members_[i]->on_foreign_data_ = true;
  Start(i);
  return true;
}
bool Members::FindsForeignData(int i) const {
  if (!members_[i]->on_foreign_data_ || !healthy(i)) return false;
  const ClusterStatus status = Status(i);
  return status.leader.empty() && absl::StrContains(status.message, "the data of another cluster");
}
void Members::StartAfterAnother(int i) {
  members_[i]->another_first_ = true;
  Start(i);
}
std::string Members::list(int count) const {
  std::string list;
  for (int i = 0; i < count; ++i)
    absl::StrAppend(&list, i == 0 ? "" : ",", name(i), "=", address(i));
  return list;
}
bool Members::outdated(int i) const {
  if (!scene_.plan.On(Fault::kMove) || !running(i)) return false;
  if (members_[i]->list_ == list(members_[i]->listed()) || !Status(i).cluster.empty()) return false;
  // If a cluster exists, its members may already count this one as a voter. So it may be restarted
  // with the new list only if that is safe. A cluster also exists while it is only on a disk.
  for (int other = 0; other < size(); ++other) {
    const bool runs_in_cluster = running(other) && !Status(other).cluster.empty();
    if (runs_in_cluster || !members_[other]->loses_data_on_kill()) return MayKill(i);
  }
  return true;
}
void Members::Ask(int i, ChangeMembers change,
                  absl::AnyInvocable<void(const std::string& why)> done) {
  members_[i]->Ask(std::move(change), std::move(done));
}
bool Members::gone(int i) const { return !running(i) && members_[i]->loses_data_on_kill(); }

void Members::TakeOut(int i) {
  Kill(i);
  members_[i]->out_ = true;
  Empty(i);
}
void Members::BringIn(int i) {
  members_[i]->out_ = false;
  Start(i);
}
bool Members::out(int i) const { return members_[i]->out_; }

std::uint32_t Members::program(int i) const { return members_[i]->program_; }
void Members::SetProgram(int i, std::uint32_t machine_version) {
  members_[i]->program_ = machine_version;
}
std::uint32_t Members::needed_program(int i) const { return members_[i]->needed_program(); }
bool Members::Active(std::uint32_t machine_version) const {
  for (int i = 0; i < size(); ++i) {
    if (!running(i)) continue;
    const ClusterStatus status = Status(i);
    if (!status.cluster.empty() && status.machine_version != machine_version) return false;
  }
  return true;
}

bool Members::running(int i) const {
  return members_[i]->node() != nullptr && members_[i]->machine().alive();
}
bool Members::HasLeadersEntryOnDisk(int i) const { return members_[i]->HasLeadersEntryOnDisk(); }
bool Members::healthy(int i) const {
  return running(i) && !members_[i]->machine().paused() && members_[i]->stopped_.ok();
}
absl::Status Members::stopped(int i) const { return members_[i]->stopped_; }
ClusterStatus Members::Status(int i) const { return members_[i]->node()->Status(); }
MemberId Members::id(int i) const { return members_[i]->node()->id(); }

int Members::Leader() const {
  int leader = -1;
  Term term = 0;
  for (int i = 0; i < size(); ++i) {
    if (!healthy(i)) continue;
    const IncarnationFacts& facts = scene_.facts.incarnations[id(i)];
    if (!facts.leads || facts.term <= term) continue;
    leader = i;
    term = facts.term;
  }
  return leader;
}

bool Members::Converged() const {
  const int leader = Leader();
  if (leader < 0) return false;
  const ClusterStatus first = Status(leader);
  if (first.applied != first.commit || first.applied < 2) return false;
  for (const MemberStatus& member : first.members) {
    for (int i = 0; i < size(); ++i) {
      if (!running(i) || member.id != id(i)) continue;
      if (!stopped(i).ok()) return false;
      const ClusterStatus status = Status(i);
      // A follower learns of a commit only with the next message.
      if (status.leader != first.leader || status.applied + 3 < first.applied) return false;
    }
  }
  return true;
}

bool Members::AllIn() const {
  const int leader = Leader();
  if (leader < 0) return false;
  const ClusterStatus first = Status(leader);
  for (int i = 0; i < size(); ++i) {
    if (out(i)) continue;
    if (!running(i) || !stopped(i).ok()) return false;
    bool in = false;
    for (const MemberStatus& member : first.members)
      in = in || (member.id == id(i) && (member.role == "leader" || member.role == "follower"));
    if (!in) return false;
  }
  return true;
}

// Whether the cluster survives if the members in `ending` are killed together. A member that loses
// its data counts as lost until its next incarnation has replaced it in a committed configuration.
// The voters that remain must intersect every majority of each half of the configuration. With an
// even number of voters, exactly half is enough if no disk is lost. But then no other membership
// change may be in progress, because it could need one of the lost voters.
bool Members::MayKillTogether(absl::Span<const int> ending) const {
  if (rollback_pending()) return false;
  std::set<MemberId> forgotten;
  for (const int i : ending) {
    if (members_[i]->loses_data_on_kill() && running(i)) forgotten.insert(id(i));
  }
  if (forgotten.empty()) return true;
  const raft::Configuration* const now = changing_ || recovering_ ? nullptr : Committed();
  if (now == nullptr) return false;
  for (const auto* half : {&now->voters, &now->voters_outgoing}) {
    if (half->empty()) continue;
    std::size_t lost = 0;
    bool disk_lost = false;
    for (const raft::Server& voter : *half) {
      if (!forgotten.contains(voter.id) && HasItsData(voter.id) && KnowsAllMembers(voter.id))
        continue;
      ++lost;
      for (const auto& member : members_)
        disk_lost |= member->name() == voter.id.name && member->has_disk();
    }
    const bool even = half->size() % 2 == 0;
    if (even && (now->joint() || !now->learners.empty())) return false;
    if (lost > (even && !disk_lost ? half->size() / 2 : half->size() - (half->size() / 2 + 1)))
      return false;
    if (lost > 1) scene_.marks.Visit("several lost at once");
  }
  return true;
}

bool Members::MayKill(int i) const { return running(i) && MayKillTogether({i}); }

bool Members::MayKillAll() const {
  std::vector<int> all;
  for (int i = 0; i < size(); ++i) all.push_back(i);
  return MayKillTogether(all);
}

bool Members::rollback_pending() const {
  if (last_rolled_back_ >= 0 && members_[last_rolled_back_]->rollback_unchecked_) return true;
  return std::any_of(members_.begin(), members_.end(),
                     [](const auto& member) { return member->last_may_rot_; });
}

void Members::CopyDisk(int i) {
  members_[i]->has_foreign_copy_ = false;
  machine(i).disk().Copy();
  members_[i]->led_since_copy_ = false;
}

bool Members::OthersKnowWritesSinceCopy(int i) const {
  return !members_[i]->led_since_copy_ && !HasCommittedAlone(i);
}

bool Members::HasCommittedAlone(int i) const {
  const auto commit_of = [this](int member) {
    return scene_.facts.incarnations[id(member)].commit;
  };
  for (int other = 0; other < size(); ++other) {
    if (other != i && running(other) && commit_of(other) >= commit_of(i)) return false;
  }
  return true;
}

void Members::RollBackDisk(int i) {
  last_rolled_back_ = i;
  IncarnationFacts& facts = scene_.facts.incarnations[id(i)];
  facts.before_rollback = facts.durable;
  facts.ever_rolled_back = true;
  Kill(i);
  machine(i).disk().GoBack();
  members_[i]->rollback_unchecked_ = true;
  Start(i);
}

void Members::OnRolledBack(const Member& member) {
  for (int i = 0; i < size(); ++i) {
    if (members_[i].get() == &member) last_rolled_back_ = i;
  }
}

bool Members::MayDamage(int i) const {
  const Member& member = *members_[i];
  return member.bytes() != nullptr && running(i) && !rollback_pending() && AllVotersUp(i) &&
         !scene_.facts.incarnations[id(i)].leads && !member.led_at_last_durable_ &&
         member.ended_at_last_durable_ == ended_ && !HasCommittedAlone(i);
}

void Members::Damage(int i) {
  Kill(i);
  scene_.timeline.Log(absl::StrCat(name(i), " is killed: ", members_[i]->bytes()->Damage()));
  Start(i);
}

bool Members::Rot(int i) {
  if (!running(i)) return false;
  Member& member = *members_[i];
  const Index snapshot = scene_.facts.incarnations[id(i)].durable.snapshot_index();
  std::string what;
  const bool of_snapshots = member.bytes() == nullptr || scene_.world.Chance(0.3);
  if (of_snapshots && scene_.world.Chance(0.5)) {
    member.rots_when_read_ = true;
    what = "whatever snapshot it reads next";
  } else if (of_snapshots && snapshot != 0 && AllVotersUp(i)) {
    member.unreadable_ = snapshot;
    what = absl::StrCat("snapshot ", snapshot);
  } else if (MayDamage(i)) {
    member.bytes_rot_ = member.last_may_rot_ = true;
    what = member.bytes()->Damage();
  } else {
    return false;
  }
  scene_.timeline.Log(absl::StrCat("the disk of ", name(i), " rots: ", what));
  return true;
}
bool Members::rotten(int i) const { return members_[i]->rotten(); }
bool Members::bytes_rotten(int i) const { return members_[i]->bytes_rot_; }

const raft::Configuration* Members::Committed() const {
  const ClusterFacts* const newest = scene_.facts.Newest();
  return newest == nullptr || newest->configurations.empty()
             ? nullptr
             : newest->configurations.back().second.get();
}

bool Members::IsUp(const MemberId& voter) const {
  for (int i = 0; i < size(); ++i) {
    const Member& member = *members_[i];
    if (running(i) && id(i) == voter)
      return member.stopped_.ok() && !member.kill_pending_ && !member.full_ && !member.bytes_rot_;
  }
  return false;
}

// Whether the voter's log has the newest configuration. If not, the voter may not know a member
// that was added later. It could then discard its log without asking that member, so it counts as
// lost (docs/operate/operating.md, Add and remove members).
bool Members::KnowsAllMembers(const MemberId& voter) const {
  const ClusterFacts* const newest = scene_.facts.Newest();
  if (scene_.plan.initial_members == scene_.plan.members || newest == nullptr) return true;
  const auto it = scene_.facts.incarnations.find(voter);
  return it != scene_.facts.incarnations.end() &&
         it->second.written.last_index() >= newest->configurations.back().first;
}

bool Members::HasItsData(const MemberId& voter) const {
  if (IsUp(voter)) return true;
  for (const auto& member : members_) {
    if (member->name() == voter.name)
      return !member->loses_data_on_kill() && !scene_.facts.Lost(voter);
  }
  return false;
}

bool Members::AllVotersUp(int i) const {
  const raft::Configuration* const now = changing_ || recovering_ ? nullptr : Committed();
  if (now == nullptr || now->joint() || !now->learners.empty() || now->voters.size() == 1)
    return false;
  if (!running(i) || (now->voters.size() == 2 && members_[i]->has_disk())) return false;
  return std::all_of(now->voters.begin(), now->voters.end(),
                     [this](const raft::Server& voter) { return IsUp(voter.id); });
}

}  // namespace tenure::sim
