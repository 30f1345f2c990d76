#include "tests/sim/succession/server.h"

#include <utility>

#include "tenure/backup.h"

namespace tenure::sim::succession {

Server::Server(Scene& scene, Judge& judge, std::string name, bool has_disk)
    : scene_(scene),
      judge_(judge),
      name_(std::move(name)),
      has_disk_(has_disk),
      on_disk_(has_disk),
      disk_(scene.world.AddNode(name_ + "-disk", {.disk = {.durable = true}})),
      memory_(scene.world.AddNode(name_ + "-memory")) {}

void Server::Start(bool assert_new) {
  if (running()) return;
  scene_.Say(absl::StrCat(name_, " starts", on_disk_ ? "" : " in memory",
                          assert_new ? " --new" : "", wait_if_removed ? " --wait-if-removed" : ""));
  restart_at = absl::InfiniteDuration();
  last_words_.clear();
  node().Restart();
  disk_.disk().SetLatency(absl::ZeroDuration(), scene_.Seconds(0, 0.01));
  MemberOptions options = {.id = name_,
                           .cluster = scene_.list,
                           .assert_new = assert_new,
                           .ttl_max = kTtlMax,
                           .on_stopped = [this](absl::Status why) { stopped_ = std::move(why); },
                           .wait_if_removed = wait_if_removed};
  if (scene_.options.verbose)
    options.log = [this](absl::string_view line) { scene_.Say(absl::StrCat("    ", line)); };
  absl::StatusOr<std::unique_ptr<Member>> member = node().StartMember(std::move(options));
  if (!member.ok()) return scene_.Violate("repair", member.status().ToString(), scene_.now());
  member_ = *std::move(member);
  leadership_ = member_->leadership();
  Poll();
}

void Server::Stop(bool gracefully) {
  restart_at = absl::InfiniteDuration();
  if (!running()) return;
  gracefully = gracefully && answers();
  scene_.Mark(!gracefully ? "kill" : on_disk_ ? "stop" : "leave", name_);
  if (gracefully) member_->Shutdown(absl::Seconds(3)).IgnoreError();
  Kill();
}

void Server::Kill() {
  node().Kill();
  leadership_ = {};
  member_ = nullptr;
  stopped_ = absl::OkStatus();
  polled_term_ = 0;
  if (!on_disk_) status_ = {};
}

void Server::Wipe() {
  Stop(/*gracefully=*/false);
  if (on_disk_) scene_.Say(name_ + " loses its directory");
  disk_.disk().Wipe();
  status_ = {};
  on_disk_ = has_disk_;
  restored_ = false;
}

void Server::Unmount() {
  Stop(/*gracefully=*/false);
  disk_.disk().Copy();
  Wipe();
}

void Server::Mount() {
  Wipe();
  scene_.Say(name_ + " has its volume again");
  disk_.disk().GoBack();
}

void Server::Restore(const std::string& file) {
  Wipe();
  scene_.Mark("restored member", name_);
  on_disk_ = restored_ = true;
  disk_.Restart();
  disk_.disk().SetLatency(absl::ZeroDuration(), absl::ZeroDuration());
  RestoreOptions options = {.id = name_, .cluster = scene_.list};
  options.now = absl::FromCivil(absl::CivilYear(2030), absl::UTCTimeZone()) + scene_.now();
  options.seed = 1 + scene_.world.RandomBelow(std::uint64_t{1} << 62);
  const absl::Status status = RestoreBackup(file, *disk_.NewStorage(), options).status();
  if (!status.ok()) scene_.Violate("repair", status.ToString(), scene_.now());
  disk_.Kill();
}

void Server::ReturnToMemory() {
  if (on_disk_ == has_disk_) return;
  scene_.Mark("return to memory", name_);
  Stop(/*gracefully=*/true);
  Wipe();
  Start();
}

void Server::Supervise() {
  if (!stopped_.ok()) {
    const absl::Status why = stopped_;
    scene_.Mark("exit with " + absl::StatusCodeToString(why.code()),
                name_ + ": " + std::string(why.message()));
    last_words_ = std::string(why.message());
    Kill();
    if (absl::IsAborted(why)) restart_at = scene_.now();
  }
  if (scene_.now() >= restart_at) Start();
}

void Server::Poll() {
  if (!answers()) return;
  member_->GetStatus([this](ClusterStatus status) {
    if (status.answered_by.empty()) return;
    if (status.cluster != cluster() && !status.cluster.empty()) {
      scene_.Say(name_ + " is in " + NameOf(status.cluster));
      if (std::exchange(restored_, false)) judge_.excuses.Restored(status.cluster);
    }
    status_ = std::move(status);
    polled_term_ = leadership_.term();
    if (polled_term_ == 0) return;
    judge_.excuses.Leads(cluster());
    judge_.Reached(cluster(), status_.revision);
  });
}

Term Server::Leads() {
  const Term term = leadership_.term();
  if (term == 0 || term == polled_term_) return term;
  Poll();
  return 0;
}

}  // namespace tenure::sim::succession
