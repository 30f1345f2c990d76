// Declares the fuzz targets. Each has a function that feeds one input to a parser, and a function
// that returns valid seed inputs.
#ifndef TENURE_TESTS_FUZZ_TARGET_H_
#define TENURE_TESTS_FUZZ_TARGET_H_

#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace tenure::fuzz {

struct Target {
  const char* name;
  std::vector<std::string> (*seeds)();
  // Feeds one input to the parser. Aborts the process if the result violates one of the target's
  // checks.
  void (*run)(absl::string_view input);
};

extern const Target kBackups, kGroupLocks, kGroupChanges, kRedisReplies;
extern const Target kFirstBytes, kTlsFiles, kFrames, kCalls, kCommands, kEntries, kSnapshots, kRows;
extern const Target kClusterLists, kUris, kRules, kCommandLines, kOutputs, kCgroups, kSessionFiles,
    kAnswers;
extern const Target kStorageImages, kServerSessions, kClientSessions, kConfigFiles, kProbes,
    kCronExpressions;
// Defined only in builds with TENURE_BUILD_ETCD.
extern const Target kEtcdUris, kEtcdKeys, kEtcdMessages, kEtcdRules;
extern const Target kLeases;  // only with TENURE_BUILD_K8S

inline void Require(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "expectation failed: %s\n", what);
  std::abort();
}

}  // namespace tenure::fuzz

#endif  // TENURE_TESTS_FUZZ_TARGET_H_
