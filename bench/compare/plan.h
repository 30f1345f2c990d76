// What tenure_compare measures: shapes of load, and the systems that get each shape.
#ifndef TENURE_BENCH_COMPARE_PLAN_H_
#define TENURE_BENCH_COMPARE_PLAN_H_

#include <limits>
#include <string>
#include <vector>

#include "bench/compare/servers.h"

namespace tenure::bench {

struct Shape {
  // Where Tenure's members are. A peer always has servers of its own.
  enum class Members {
    kApart,     // three `tenure serve`
    kEmbedded,  // three load processes, of which the first leads; only `processes` of them work
    kReplicas,  // three load processes that call StartReplica
    kNone,      // `memory:`
  };
  std::string name;
  std::string title;
  std::string work = "own_lock";  // tenure_load's --work
  int processes = 1;              // each has one connection
  int workers = 1;                // of each process
  Members members = Members::kApart;
  int names = 0;  // this and the next are for the work `routed`
  int affinity_percent = 0;
  int per_second = 0;       // the fixed rate of all threads together; 0: as fast as they can
  bool busy_cores = false;  // beside one spinning process for each core
  int round_trip_us = 0;    // above 0: each of the three processes is in one of the Zones
  // Not empty: each system gets the one of these numbers of workers that suits it best.
  std::vector<int> depths = {};

  bool is_embedded() const {
    return members == Members::kEmbedded || members == Members::kReplicas;
  }
};

struct System {
  std::string name;
  std::string title;
  std::string client = "tenure";             // tenure_load's --system
  TenureServers::Options options = {};       // a peer uses only `bin`, `disk` and `own_groups`
  std::vector<std::string> references = {};  // the names of the systems that it is compared with
  int keep_ms = 0;                           // for the work `routed`
  bool is_other_build = false;               // the Tenure of --against
  int depth_max = std::numeric_limits<int>::max();  // the highest of Shape::depths that it tries
};

// One table of the report.
struct Comparison {
  Shape shape;
  std::vector<System> systems;
};

// tenure_compare's --help describes these. Lists are separated by commas.
struct PlanOptions {
  std::string bin;
  std::string shapes =
      "zones,zones-threads,zones-handover,zones-once,"
      "processes,one,leader,threads,members,replicas,replicas-busy,replica-threads,rate,rate-busy,"
      "handover,dropped,dropped-processes,routed-100,"
      "routed-90,routed-50,routed-0,pair,once,once-processes,callbacks,peak,peak-16,"
      "memory,memory-threads";
  std::string systems =
      "default,grpc,http2,redlock,wait,redis,default-disk,http2-disk,redlock-disk,wait-disk,"
      "on-etcd,etcd,new-etcd,zookeeper";
  std::string pacing_off;
  std::string certificates;
  std::string against;
  std::string against_name = "base";
  std::string new_grpc;
  bool own_groups = false;
  bool secret = false;
  double round_trip_ms = 10;
  int processes = 32;
  int threads = 64;
  int per_second = 1000;
};

// Skips a peer that is not installed, and says so. Calls Abort if a name is unknown.
std::vector<Comparison> Plan(const PlanOptions& options);

}  // namespace tenure::bench

#endif  // TENURE_BENCH_COMPARE_PLAN_H_
