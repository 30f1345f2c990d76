#include "tests/sim/clients.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/sim/process.h"

namespace tenure::sim {

Clients::Clients(Scene& scene, Members& members, checker::LockHistory& history)
    : scene_(scene), members_(members), history_(history) {
  for (int i = 0; i < scene.plan.clients; ++i) {
    Slot slot;
    slot.name = absl::StrCat("c", i);
    slot.machine = &scene.world.AddNode(slot.name);
    slots_.push_back(std::move(slot));
  }
}

Clients::~Clients() {
  for (int i = 0; i < size(); ++i) Kill(i);
}

const std::string& Clients::name(int i) const { return slots_[i].name; }

namespace {

// After an outage, all calls on a value overlap. The checker's budget has room for each subset of
// so many calls, with each value.
constexpr std::uint64_t kCallsPerValue = 16;

std::string ValueName(std::uint64_t call) { return absl::StrCat("value-", call / kCallsPerValue); }

}  // namespace

std::string Clients::NextValueName() { return ValueName(value_calls_++); }

void Clients::ExcuseValues() {
  for (std::uint64_t call = 0; call <= value_calls_; call += kCallsPerValue)
    values_.Excuse(ValueName(call));
  value_calls_ += kCallsPerValue;
}

void Clients::NoteGrant(const Hold& hold) {
  values_.Granted(hold.lock, hold.token);
  last_grants_.push_back({ObjectKind::kLock, hold.lock, hold.token});
  if (last_grants_.size() > 3) last_grants_.pop_front();
}

void Clients::Start(int i) {
  slots_[i].machine->Restart();
  slots_[i].process = std::make_unique<Process>(*this, i);
}

void Clients::SetDistance(int i, absl::Duration round_trip, int set_up_trips) {
  testing::LinkOptions link = scene_.plan.link;
  link.latency_min = std::max<absl::Duration>(link.latency_min, 0.45 * round_trip);
  link.latency_max = std::max<absl::Duration>(link.latency_max, 0.5 * round_trip);
  for (int member = 0; member < members_.size(); ++member) {
    scene_.world.network().SetLinkOptions(name(i), members_.address(member), link);
    scene_.world.network().SetLinkOptions(members_.address(member), name(i), link);
  }
  slots_[i].set_up = (set_up_trips - 1) * round_trip;
}

void Clients::RecordDeadlines(int i) {
  if (running(i)) slots_[i].process->RecordDeadlines();
}

void Clients::Kill(int i) {
  if (slots_[i].process == nullptr) return;
  slots_[i].machine->Resume();
  slots_[i].machine->Kill();
  slots_[i].process = nullptr;
}

void Clients::Quiesce() {
  quiescent_ = true;
  for (Slot& slot : slots_) {
    if (slot.process != nullptr) slot.process->Quiesce();
  }
}

bool Clients::Idle() const {
  for (const Slot& slot : slots_) {
    if (slot.process != nullptr && !slot.process->Idle()) return false;
  }
  return true;
}

void Clients::Resume() {
  quiescent_ = false;
  for (Slot& slot : slots_) {
    if (slot.process != nullptr) slot.process->Resume();
  }
}

void Clients::ReleaseKept(int i) {
  if (running(i)) slots_[i].process->ReleaseKept();
}
void Clients::BeginRound() {
  for (int i = 0; i < size(); ++i) {
    if (running(i)) slots_[i].process->ResetProgress();
    ReleaseKept(i);
  }
}

bool Clients::AllMadeProgress() const {
  for (const Slot& slot : slots_) {
    if (slot.process != nullptr && !slot.process->progressed()) return false;
  }
  return true;
}

std::string Clients::DescribeProcesses() const {
  std::string text;
  for (const Slot& slot : slots_) {
    if (slot.process != nullptr)
      absl::StrAppend(&text, text.empty() ? "" : "; ", slot.process->Describe());
  }
  return text;
}

void Clients::AcquireAndKeep(int i, const std::string& lock, absl::Duration ttl,
                             absl::AnyInvocable<void(Revision)> done) {
  slots_[i].process->AcquireAndKeep(lock, ttl, std::move(done));
}

void Clients::SendVersionedCommand(int i, std::uint32_t machine_version,
                                   absl::AnyInvocable<void(std::optional<bool> taken)> done) {
  slots_[i].process->SendVersionedCommand(machine_version, std::move(done));
}

void Clients::List(int i, absl::AnyInvocable<void(absl::StatusOr<LockList>)> done) {
  slots_[i].process->List(std::move(done));
}

std::vector<const Hold*> Clients::Holds() const {
  std::vector<const Hold*> holds;
  for (const Slot& slot : slots_) {
    if (slot.process != nullptr) slot.process->AddHolds(&holds);
  }
  return holds;
}

std::vector<const Share*> Clients::Shares() const {
  std::vector<const Share*> all;
  for (const Slot& slot : slots_) {
    if (slot.process != nullptr) slot.process->AddShares(&all);
  }
  return all;
}

}  // namespace tenure::sim
