#include "bench/compare/plan.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "src/base/pacing_switches.h"

namespace tenure::bench {
namespace {

using absl::StrCat;

std::vector<std::string> Names(const std::string& list) {
  return absl::StrSplit(list, ',', absl::SkipEmpty());
}

// The elements of `all` that `list` names, in the order of `all`.
template <typename T>
std::vector<T> Choose(std::vector<T> all, const std::string& list) {
  const std::vector<std::string> names = Names(list);
  for (const std::string& name : names) {
    if (std::any_of(all.begin(), all.end(), [&](const T& one) { return one.name == name; }))
      continue;
    std::string known;
    for (const T& one : all) absl::StrAppend(&known, " ", one.name);
    Abort(StrCat("'", name, "' is unknown; choose from:", known));
  }
  std::erase_if(all,
                [&](const T& one) { return !std::count(names.begin(), names.end(), one.name); });
  return all;
}

std::vector<Shape> IdleShapes(const PlanOptions& options) {
  using enum Shape::Members;
  const int processes = options.processes;
  const int threads = options.threads;
  // So many threads keep a fixed rate while a cycle takes up to 12 ms.
  const int callers = std::max(4, options.per_second / 250);
  const int waiters = std::min(processes, 8);
  const auto routed = [processes](int percent) {
    return Shape{
        .name = StrCat("routed-", percent),
        .title = StrCat(processes, " client processes, 10,000 names, ", percent, " % routed"),
        .work = "routed",
        .processes = processes,
        .names = 10'000,
        .affinity_percent = percent};
  };
  const auto zones = [&options](const char* name, const char* title, const char* work,
                                int workers) {
    return Shape{
        .name = name,
        .title = StrCat("three zones, round trips of ", options.round_trip_ms, " ms: ", title),
        .work = work,
        .processes = Zones::kCount,
        .workers = workers,
        .members = kReplicas,
        .round_trip_us = static_cast<int>(1000 * options.round_trip_ms)};
  };
  const auto peak = [](const char* name, const char* title, std::vector<int> depths) {
    return Shape{.name = name,
                 .title = StrCat(title, " in flight in each of three replicas or clients"),
                 .work = "callbacks",
                 .processes = 3,
                 .members = kReplicas,
                 .depths = std::move(depths)};
  };
  return {
      zones("zones", "a thread in each, with its own lock", "own_lock", 1),
      zones("zones-threads", "16 threads in each, with their own locks", "own_lock", 16),
      zones("zones-handover", "a thread in each, with one lock for all", "shared_lock", 1),
      zones("zones-once", "a thread in each, with idempotent operations", "execute", 1),
      {"processes", StrCat(processes, " client processes, a lock each"), "own_lock", processes},
      {"one", "one client"},
      {"leader", "one thread in the leader's process; a peer has one client", "own_lock", 1, 1,
       kEmbedded},
      {"threads", StrCat(threads, " threads on one connection, a lock each"), "own_lock", 1,
       threads},
      {"members", "a thread in each of three members; a peer has three clients", "own_lock", 3, 1,
       kEmbedded},
      {"replicas", "a thread in each of three replicas; a peer has three clients", "own_lock", 3, 1,
       kReplicas},
      {"replica-threads", "16 threads in each of three replicas, or of three clients", "own_lock",
       3, 16, kReplicas},
      {.name = "rate",
       .title = StrCat(options.per_second, " cycles a second, from ", callers,
                       " threads in each of three replicas or clients"),
       .processes = 3,
       .workers = callers,
       .members = kReplicas,
       .per_second = options.per_second},
      {"handover", StrCat(waiters, " client processes hand one lock over"), "shared_lock", waiters},
      {"dropped", "one client that does not wait for its releases", "dropped_lock"},
      {"dropped-processes",
       StrCat(processes, " client processes that do not wait for their releases"), "dropped_lock",
       processes},
      routed(100),
      routed(90),
      routed(50),
      routed(0),
      {.name = "pair",
       .title = "two client processes want one lock",
       .work = "routed",
       .processes = 2,
       .names = 1},
      {"once", "idempotent operations of one client", "execute"},
      {"once-processes", StrCat("idempotent operations of ", processes, " client processes"),
       "execute", processes},
      {"callbacks", "1,024 cycles in flight on one connection", "callbacks", 1, 1024},
      peak("peak", "the best number of cycles", {64, 256, 1024, 4096}),
      peak("peak-16", "16 cycles", {16}),
      {"memory", "memory:, one thread", "own_lock", 1, 1, kNone},
      {"memory-threads", StrCat("memory:, ", threads, " threads, a lock each"), "own_lock", 1,
       threads, kNone},
  };
}

// Each shape on idle cores, and then on busy ones.
std::vector<Shape> AllShapes(const PlanOptions& options) {
  std::vector<Shape> shapes;
  for (Shape shape : IdleShapes(options)) {
    shapes.push_back(shape);
    shape.name += "-busy";
    shape.title += "; busy cores";
    shape.busy_cores = true;
    shapes.push_back(shape);
  }
  return shapes;
}

// By default, members use gRPC's library, and clients use `http2`.
System Tenure(const std::string& bin, const std::string& transport, bool disk) {
  System system{.name = StrCat(transport.empty() ? "default" : transport, disk ? "-disk" : ""),
                .title = StrCat("Tenure, 3 members, ",
                                transport.empty() ? "default transports" : "all on " + transport,
                                disk ? ", disks" : ", in memory"),
                .options = {.bin = bin, .transport = transport, .disk = disk},
                .references = {"redlock", "wait", "redis"}};
  if (disk) system.references = {"redlock-disk", "wait-disk", "etcd", "new-etcd", "zookeeper"};
  return system;
}

// With more in flight, a cycle would outlast a run.
System Etcd(const char* name, const char* title, const TenureServers::Options& options) {
  return {.name = name,
          .title = StrCat(title, ", 3 members, disks"),
          .client = "etcd",
          .options = options,
          .depth_max = 256};
}

std::vector<System> AllSystems(const std::string& bin) {
  const TenureServers::Options memory = {.bin = bin};
  const TenureServers::Options disks = {.bin = bin, .disk = true};
  return {Tenure(bin, "", false),
          Tenure(bin, "grpc", false),
          Tenure(bin, "http2", false),
          {"redlock", "Redlock, 3 servers, in memory", "redlock", memory},
          {"wait", "Redis with WAIT, 3 servers, in memory", "wait", memory},
          {"redis", "Redis, 1 server, in memory", "redis", memory},
          Tenure(bin, "", true),
          Tenure(bin, "grpc", true),
          Tenure(bin, "http2", true),
          {"redlock-disk", "Redlock, 3 servers, disks", "redlock", disks},
          {"wait-disk", "Redis with WAIT, 3 servers, disks", "wait", disks},
          {"on-etcd", "Tenure on etcd, 3 members, disks", "on-etcd", disks, {"etcd"}},
          Etcd("etcd", "etcd", disks),
          Etcd("new-etcd", "newer etcd", disks),
          {"zookeeper", "ZooKeeper, 3 servers, disks", "zookeeper", disks}};
}

bool UsesRedis(const System& system) {
  return system.client == "redis" || system.client == "redlock" || system.client == "wait";
}

// Whether the system's client can do this --work of tenure_load.
bool CanDo(const System& system, const std::string& work) {
  if (system.client == "tenure" || work == "own_lock") return true;
  if (work == "dropped_lock") return UsesRedis(system);
  if (work == "routed") return system.client == "redis";
  if (work == "execute") return system.client != "redlock";  // it stores no outcomes
  if (work == "callbacks")
    return system.client == "redis" || system.client == "redlock" || system.client == "etcd";
  return work == "shared_lock";
}

// Whether tenure_load has the system's client, and this machine its server.
bool IsInstalled(const System& system) {
#ifdef TENURE_BENCH_REDIS
  if (UsesRedis(system)) return std::filesystem::exists(RedisProgram());
#endif
#ifdef TENURE_BENCH_ETCD
  if (system.name == "new-etcd") return std::filesystem::exists(kNewEtcdProgram);
  if (system.client == "etcd") return std::filesystem::exists(kEtcdProgram);
#endif
#ifdef TENURE_BENCH_ZOOKEEPER
  if (system.client == "zookeeper") return std::filesystem::exists(kZooKeeperJar);
#endif
  if (system.client == "on-etcd") return std::filesystem::exists(kEtcdProgram);
  return system.client == "tenure";
}

// A copy of `system` that is compared with `system` alone.
System Variant(const System& system, const std::string& name, const std::string& title) {
  return {StrCat(system.name, "-", name),
          StrCat(system.title, ", ", title),
          system.client,
          system.options,
          {system.name}};
}

void AddVariants(const System& system, const PlanOptions& options, std::vector<System>& systems) {
  const char* const off_everywhere = std::getenv("TENURE_PACING_OFF");
  for (const std::string& together : Names(options.pacing_off)) {
    const std::string rules = StrCat(absl::StrReplaceAll(together, {{"+", ","}}), ",",
                                     off_everywhere ? off_everywhere : "");
    if (const absl::Status known = CheckPacingRules(rules); !known.ok())
      Abort(std::string(known.message()));
    systems.push_back(Variant(system, "no-" + together, "without " + together));
    systems.back().options.prefix = {"/usr/bin/env", "TENURE_PACING_OFF=" + rules};
  }
  if (!options.new_grpc.empty() && system.options.transport != "http2") {
    systems.push_back(Variant(system, "new", "current gRPC"));
    System& added = systems.back();
    added.options.bin = options.new_grpc;
    added.references.insert(added.references.end(), system.references.begin(),
                            system.references.end());
  }
  if (options.secret) {
    systems.push_back(Variant(system, "secret", "a secret"));
    systems.back().options.secret = true;
  }
  if (options.certificates.empty()) return;
  systems.push_back(Variant(system, "tls", "TLS"));
  systems.back().options.certificates = options.certificates;
}

// The other build of Tenure, in the place of `system`.
System Against(System system, const PlanOptions& options) {
  system.name = StrCat(options.against_name, "-", system.name);
  system.title.insert(std::string("Tenure").size(), " " + options.against_name);
  system.options.bin = options.against;
  system.is_other_build = true;
  return system;
}

// Adds Tenure and Redis once more, with a scheduling group for each server.
void AddOwnGroups(std::vector<System>& systems) {
  int enabled = 0;
  std::ifstream("/proc/sys/kernel/sched_autogroup_enabled") >> enabled;
  if (enabled != 1) Abort("--own-groups needs the sysctl kernel.sched_autogroup_enabled=1");
  for (const System& system : std::vector(systems)) {
    if (system.client != "tenure" && system.client != "redis") continue;
    systems.push_back(Variant(system, "groups", "own groups"));
    systems.back().options.own_groups = true;
    systems.back().is_other_build = system.is_other_build;
    if (system.client == "tenure") systems.back().references.emplace_back("redis-groups");
  }
}

std::vector<System> NetworkSystems(const PlanOptions& options) {
  std::vector<System> systems;
  for (System& system : Choose(AllSystems(options.bin), options.systems)) {
    if (!IsInstalled(system)) {
      std::printf(
          "Skipped %s: its server or client library is missing. `tests/setup.sh bench tools` "
          "installs "
          "both.\n",
          system.name.c_str());
      continue;
    }
    const bool is_tenure = system.client == "tenure";
    if (is_tenure && !options.against.empty()) {
      systems.push_back(Against(system, options));
      system.references.push_back(systems.back().name);
    }
    systems.push_back(system);
    if (is_tenure) AddVariants(system, options, systems);
  }
  if (options.own_groups) AddOwnGroups(systems);
  return systems;
}

// Adds each system of this build with a `keep` of 1 s and of 60 s.
void AddKeepers(std::vector<System>& systems) {
  for (const System& system : std::vector(systems)) {
    if (system.client != "tenure" || system.is_other_build) continue;
    for (const int seconds : {1, 60}) {
      systems.push_back(Variant(system, StrCat("keep-", seconds), StrCat("keep ", seconds, " s")));
      systems.back().references.emplace_back(system.options.own_groups ? "redis-groups" : "redis");
      systems.back().keep_ms = 1000 * seconds;
    }
  }
}

// A default deployment across hosts has a secret, and so TLS.
void FitToZones(const Shape& shape, std::vector<System>& systems) {
  std::erase_if(systems, [&shape](const System& system) {
    // Its client here has one batch in flight, so its threads would wait for each other.
    if (system.client == "redlock" && shape.workers > 1) return true;
    return system.options.secret || system.options.own_groups ||
           (system.client != "tenure" && system.client != "redlock" && system.client != "etcd");
  });
  for (System& system : systems) {
    if (system.client != "tenure") continue;
    system.options.secret = system.options.certificates.empty();
    if (system.options.secret) system.title += ", a secret";
    if (!system.options.disk) system.references.emplace_back("etcd");
  }
}

std::vector<System> MemorySystems(const PlanOptions& options) {
  System system{.name = "memory", .title = "Tenure, no transport", .options = {.bin = options.bin}};
  if (options.against.empty()) return {system};
  const System other = Against(system, options);
  system.references = {other.name};
  return {other, system};
}

}  // namespace

std::vector<Comparison> Plan(const PlanOptions& options) {
  const std::vector<System> network = NetworkSystems(options);
  std::vector<Comparison> plan;
  for (const Shape& shape : Choose(AllShapes(options), options.shapes)) {
    std::vector<System> systems =
        shape.members == Shape::Members::kNone ? MemorySystems(options) : network;
    std::erase_if(systems, [&](const System& system) { return !CanDo(system, shape.work); });
    if (shape.members != Shape::Members::kReplicas)
      std::erase_if(systems, [](const System& system) { return system.options.secret; });
    if (shape.round_trip_us > 0) FitToZones(shape, systems);
    if (shape.work == "routed") AddKeepers(systems);
    if (!systems.empty()) plan.push_back({shape, std::move(systems)});
  }
  return plan;
}

}  // namespace tenure::bench
