// The phase `backup`: a backup under load, a restore, and a replay of every outcome.
#include <filesystem>
#include <future>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "bench/scale/phases.h"
#include "tenure/backup.h"

namespace tenure::bench {

void Phases::Backup() {
  const std::string file = cluster_.servers().directory() + "/backup";
  Measure("backup", [&] {
    Load load(coordinator_.idempotency("during-backup"),
              {.keys = workload_.keys, .in_flight = workload_.in_flight, .retention = [] {
                 return absl::Seconds(1);
               }});
    load.RunUpTo(workload_.count);
    std::future<BackupInfo> taken =
        std::async(std::launch::async,
                   [&, client = cluster_.Connect()] { return ValueOf(TakeBackup(client, file)); });
    Load::Counts counts;
    cluster_.Await("the backup", [&] {
      counts = load.RunUpTo(workload_.count);
      return taken.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
    });
    const BackupInfo info = taken.get();
    return absl::StrFormat("%d keys in %d MiB; %d other operations ran meanwhile", info.keys,
                           info.bytes >> 20, counts.done);
  });

  const ClusterStatus old = cluster_.AwaitHealthy();
  for (const char* const member : Cluster::kMembers) cluster_.servers().Kill(member);
  for (const char* const member : Cluster::kMembers) cluster_.EmptyDirectory(member);
  const auto restore = [&] {
    const Clock::time_point begun = Clock::now();
    cluster_.Restore(file, old);
    const double restored = SecondsSince(begun);
    for (const char* const member : Cluster::kMembers) cluster_.servers().StartAgain(member);
    const ClusterStatus status = cluster_.AwaitHealthy();
    if (status.cluster == old.cluster || status.revision <= old.revision)
      Abort("the restored cluster has the old id, or no higher revision");
    if (const absl::Status begins = coordinator_.InitCluster(); !begins.ok())
      Abort(begins.ToString());
    return absl::StrFormat("`tenure restore` took %.1f s, and then three members started",
                           restored);
  };
  Measure("restore", restore, /*calm=*/false);
  std::filesystem::remove(file);

  Measure("replay of all", [this] {
    Load load(coordinator_.idempotency(kFillScope),
              {.keys = workload_.keys, .in_flight = workload_.in_flight});
    return absl::StrCat(Run(load, workload_.count, [](std::uint64_t) { return true; }).done,
                        " outcomes are right");
  });
}

}  // namespace tenure::bench
