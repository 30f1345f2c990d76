// Runs the fuzz target that the environment variable TENURE_FUZZ names. If that variable is unset,
// prints all target names. The last argument is a file to run once, or libFuzzer's corpus
// directory, into which the target's seeds are written first.
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/fuzz/target.h"

namespace tenure::fuzz {
namespace {

const Target* target = nullptr;

void Choose() {
  const char* const wanted = std::getenv("TENURE_FUZZ");
  std::vector<const Target*> all = {
      &kFirstBytes,     &kTlsFiles,     &kFrames,        &kCalls,          &kCommands,
      &kEntries,        &kSnapshots,    &kRows,          &kClusterLists,   &kUris,
      &kRules,          &kCommandLines, &kOutputs,       &kCgroups,        &kSessionFiles,
      &kConfigFiles,    &kAnswers,      &kStorageImages, &kServerSessions, &kClientSessions,
      &kProbes,         &kBackups,      &kGroupLocks,    &kGroupChanges,   &kRedisReplies,
      &kCronExpressions};
#ifdef TENURE_WITH_K8S
  all.push_back(&kLeases);
#endif
#ifdef TENURE_FUZZ_ETCD
  all.insert(all.end(), {&kEtcdUris, &kEtcdKeys, &kEtcdMessages, &kEtcdRules});
#endif
  for (const Target* const each : all) {
    if (wanted == nullptr) {
      std::puts(each->name);
    } else if (absl::string_view(each->name) == wanted) {
      target = each;
    }
  }
  if (target == nullptr) std::exit(wanted == nullptr ? 0 : 64);
}

}  // namespace
}  // namespace tenure::fuzz

extern "C" int LLVMFuzzerInitialize(int* count, char*** arguments) {
  using tenure::fuzz::target;
  tenure::fuzz::Choose();
  const std::filesystem::path corpus = (*arguments)[*count - 1];
  if (!std::filesystem::is_directory(corpus)) return 0;
  const std::vector<std::string> seeds = target->seeds();
  for (std::size_t i = 0; i < seeds.size(); ++i) {
    std::ofstream(corpus / absl::StrCat("seed-", i), std::ios::binary) << seeds[i];
  }
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  tenure::fuzz::target->run({reinterpret_cast<const char*>(data), size});
  return 0;
}
