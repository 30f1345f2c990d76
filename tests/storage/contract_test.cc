// Runs the contract suite on Tenure's storages, and on storages with planted faults.
#include <filesystem>
#include <memory>
#include <ostream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/storage.h"
#include "tenure/testing/storage_contract.h"
#include "tenure/testing/world.h"
#include "tests/storage/fixture.h"
#include "tests/storage/flawed_storage.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#ifdef TENURE_WITH_SQLITE
#include "tenure/sqlite/storage.h"
#endif

namespace tenure {
namespace {

using testing::CheckStorage;
using testing::CheckStorageRule;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using testing::RuleResult;
using testing::StorageContractOptions;

using Results = std::vector<RuleResult>;

std::vector<std::string> BrokenRules(const Results& results) {
  std::vector<std::string> rules;
  for (const RuleResult& result : results) {
    if (!result.status.ok() && !absl::IsUnimplemented(result.status)) rules.push_back(result.rule);
  }
  return rules;
}

std::vector<std::string> UncheckedRules(const Results& results) {
  std::vector<std::string> rules;
  for (const RuleResult& result : results) {
    if (absl::IsUnimplemented(result.status)) rules.push_back(result.rule);
  }
  return rules;
}

void ExpectKeepsAllRules(StorageContractOptions options) {
  options.timeout = kPatience;
  const Results results = CheckStorage(options);
  EXPECT_EQ(results.size(), 19);
  EXPECT_EQ(testing::Summary(results), absl::OkStatus());
  EXPECT_THAT(UncheckedRules(results), IsEmpty());
}

void ExpectKeepsRulesOfMemory(StorageContractOptions options) {
  options.timeout = kPatience;
  const Results results = CheckStorage(options);
  EXPECT_EQ(testing::Summary(results), absl::OkStatus());
  EXPECT_THAT(UncheckedRules(results), ElementsAre("S14", "S16", "S17", "S18", "S19"));
}

void ExpectReadSharesPayload(Storage& storage) {
  ASSERT_OK(storage.Open({"n1", 7}));
  const raft::Entry entry = EntryAt(1, 1);
  ASSERT_OK(WriteTo(storage, Append({entry})));
  EXPECT_EQ(storage.Read(1, 1, 100).value().at(0).payload, entry.payload);
}

// ---- Tenure's storages

TEST(StorageContractTest, MemoryStorageKeepsAllRulesThatApply) {
  ExpectKeepsRulesOfMemory({.create = [](const std::string&) { return NewMemoryStorage(); }});
}

TEST(StorageContractTest, MemoryStorageReturnsWrittenPayloadWithoutCopy) {
  ExpectReadSharesPayload(*NewMemoryStorage());
}

// Each storage belongs to a new process of one simulated machine.
StorageContractOptions OnVirtualDisk(testing::World& world, bool durable) {
  testing::VirtualNode& node = world.AddNode("n1", {.disk = {.durable = durable}});
  return {.create = [&node](const std::string&) {
    node.Kill();
    node.Restart();
    return node.NewStorage();
  }};
}

TEST(StorageContractTest, VirtualDiskKeepsAllRulesThatApply) {
  testing::World world(1);
  ExpectKeepsRulesOfMemory(OnVirtualDisk(world, /*durable=*/false));
}

// A simulated disk without latency completes inside Write, and does not outlive the real process.
TEST(StorageContractTest, DurableVirtualDiskBreaksOnlyTheRulesOfRealDisks) {
  testing::World world(1);
  const StorageContractOptions options = OnVirtualDisk(world, /*durable=*/true);
  EXPECT_THAT(BrokenRules(CheckStorage(options)), ElementsAre("S14"));
  EXPECT_THAT(BrokenRules({CheckStorageRule(options, "S16")}), ElementsAre("S16"));
}

#ifdef TENURE_WITH_SQLITE
// The suite makes writes fail by a limit on a file's growth, so the log must grow.
TEST(StorageContractTest, SqliteStorageKeepsAllRules) {
  ExpectKeepsAllRules({.create = [](const std::string& directory) {
    return sqlite::NewStorage({.directory = directory + "/data", .fill_log = false});
  }});
}

TEST(StorageContractTest, SqliteStorageReturnsWrittenPayloadWithoutCopy) {
  const ScratchDirectory scratch;
  ExpectReadSharesPayload(*sqlite::NewStorage({.directory = scratch / "data"}));
}

// The suite opens each durable storage only once.
TEST(StorageContractTest, SqliteStorageCanBeOpenedAgain) {
  const ScratchDirectory scratch;
  const std::unique_ptr<Storage> storage = sqlite::NewStorage({.directory = scratch / "data"});
  ASSERT_OK(storage->Open({"n1", 7}));
  ASSERT_OK(WriteTo(*storage, Entering(2)));
  EXPECT_THAT(Indexes(storage->Open({"n1", 8}).value().entries), ElementsAre(1, 2));
  ASSERT_OK(WriteTo(*storage, Append({EntryAt(3, 1)})));
  EXPECT_THAT(Indexes(storage->Open({"n1", 9}).value().entries), ElementsAre(1, 2, 3));
}
#endif

// ---- Planted faults

StorageContractOptions WithFlaw(Flaw flaw) {
  return {
      .create = [flaw](const std::string& directory) { return NewFlawedStorage(directory, flaw); }};
}

// The limit that storage_contract.h names. This also shows that each fault below is the only one.
TEST(StorageContractTest, StorageThatNeverSyncsPasses) {
  ExpectKeepsAllRules(WithFlaw(Flaw::kNone));
}

struct Planted {
  const char* name;
  Flaw flaw;
  const char* rule;
  const char* message;

  friend void PrintTo(const Planted& planted, std::ostream* out) { *out << planted.name; }
};

constexpr Planted kPlanted[] = {
    {"CompletesOutOfOrder", Flaw::kCompletesOutOfOrder, "S1", "was called as number"},
    {"WritesNothing", Flaw::kWritesNothing, "S2", "cluster is"},
    {"CrashesInOpen", Flaw::kCrashesInOpen, "S2", "signal 9; its last step was Open"},
    {"AcceptsAnotherMember", Flaw::kAcceptsAnotherMember, "S3", "not FAILED_PRECONDITION"},
    {"KeepsDataWithoutCluster", Flaw::kKeepsDataWithoutCluster, "S4", "number of entries"},
    {"IgnoresEmptyAttestations", Flaw::kIgnoresEmptyAttestations, "S5", "number of attestations"},
    {"IgnoresSnapshotWithoutChunk", Flaw::kIgnoresSnapshotWithoutChunk, "S6", "snapshot is"},
    {"IgnoresTermOfSnapshot", Flaw::kIgnoresTermOfSnapshot, "S7", "another term"},
    {"IgnoresTruncation", Flaw::kIgnoresTruncation, "S8", "entries is {6}, not {5}"},
    {"IgnoresTrim", Flaw::kIgnoresTrim, "S9", "last trimmed entry"},
    {"IgnoresForget", Flaw::kIgnoresForget, "S10", "after `forget`"},
    {"GoesOnAfterRefusal", Flaw::kGoesOnAfterRefusal, "S11", "a write succeeded"},
    {"IgnoresReadLimit", Flaw::kIgnoresReadLimit, "S12", "Read(2, 4, 5)"},
    {"JoinsWholeSnapshot", Flaw::kJoinsWholeSnapshot, "S13", "more than 1 MiB"},
    {"CompletesInsideWrite", Flaw::kCompletesInsideWrite, "S14", "inside Write"},
    {"KeepsCallbacksAfterDestructor", Flaw::kKeepsCallbacksAfterDestructor, "S15", "destructor"},
    {"KeepsDataInStaticVariable", Flaw::kKeepsDataInStaticVariable, "S16", "the first batch"},
    {"WritesInDestructor", Flaw::kWritesInDestructor, "S16", "the first batch"},
    {"WritesAfterDone", Flaw::kWritesAfterDone, "S16", "the first batch"},
    {"WritesVoteAfterDone", Flaw::kWritesVoteAfterDone, "S16", "a vote"},
    {"WritesBatchInTwoParts", Flaw::kWritesBatchInTwoParts, "S17", "number of entries"},
    {"RefusesTornTail", Flaw::kRefusesTornTail, "S17", "a record is torn"},
    {"IgnoresDiskError", Flaw::kIgnoresDiskError, "S18", "full disk"},
    {"IgnoresChecksum", Flaw::kIgnoresChecksum, "S19", "an entry is"},
    {"TakesDamageForTornTail", Flaw::kTakesDamageForTornTail, "S19", "accepted damaged data"}};

class FlawedStorageTest : public ::testing::TestWithParam<Planted> {};

INSTANTIATE_TEST_SUITE_P(All, FlawedStorageTest, ::testing::ValuesIn(kPlanted),
                         ::testing::PrintToStringParamName());

TEST_P(FlawedStorageTest, BreaksExactlyItsRule) {
  const Results results = CheckStorage(WithFlaw(GetParam().flaw));
  const std::string summary(testing::Summary(results).message());
  EXPECT_THAT(BrokenRules(results), ElementsAre(GetParam().rule)) << summary;
  EXPECT_THAT(summary, HasSubstr(GetParam().message));
}

TEST(StorageContractTest, StorageThatHangsBreaksItsRuleAfterTheTimeout) {
  for (const auto& [flaw, rule] :
       {std::pair(Flaw::kNeverCompletes, "S1"), {Flaw::kWaitsInsideWrite, "S14"}}) {
    StorageContractOptions options = WithFlaw(flaw);
    options.timeout = absl::Milliseconds(300);
    const absl::Status status = CheckStorageRule(options, rule).status;
    EXPECT_TRUE(absl::IsDeadlineExceeded(status)) << rule << ": " << status;
  }
}

// ---- The suite's own arguments

TEST(StorageContractTest, RulesAfterABrokenFoundationAreReportedAsNotChecked) {
  const Results results = CheckStorage(WithFlaw(Flaw::kWritesNothing));
  EXPECT_EQ(UncheckedRules(results).size(), 17);
  EXPECT_EQ(results.back().status.message(), "not checked while S2 is broken");
}

TEST(StorageContractTest, EveryRuleHasAPlantedFault) {
  std::set<std::string> planted;
  for (const Planted& each : kPlanted) planted.insert(each.rule);
  EXPECT_THAT(testing::StorageRules(), ::testing::UnorderedElementsAreArray(planted));
}

TEST(StorageContractTest, SuiteRemovesItsDirectories) {
  const ScratchDirectory scratch;
  StorageContractOptions options = WithFlaw(Flaw::kWritesVoteAfterDone);
  options.parent_directory = scratch.path();
  EXPECT_TRUE(absl::IsFailedPrecondition(CheckStorageRule(options, "S16").status));
  EXPECT_TRUE(std::filesystem::is_empty(scratch.path()));
}

TEST(StorageContractTest, TimeoutBelowOneMillisecondIsRefusedAndInfiniteOneWorks) {
  StorageContractOptions options = WithFlaw(Flaw::kNone);
  for (const absl::Duration timeout :
       {-absl::InfiniteDuration(), absl::ZeroDuration(), absl::Nanoseconds(1)}) {
    options.timeout = timeout;
    EXPECT_TRUE(absl::IsInvalidArgument(CheckStorageRule(options, "S1").status)) << timeout;
  }
  options.timeout = absl::InfiniteDuration();
  EXPECT_EQ(CheckStorageRule(options, "S1").status, absl::OkStatus());
}

TEST(StorageContractTest, WrongArgumentsAreErrors) {
  const ScratchDirectory scratch;
  StorageContractOptions options = WithFlaw(Flaw::kNone);
  EXPECT_TRUE(absl::IsInvalidArgument(CheckStorageRule(options, "S20").status));
  EXPECT_TRUE(absl::IsInvalidArgument(CheckStorageRule({}, "S1").status));
  options.parent_directory = scratch / "missing";
  EXPECT_TRUE(absl::IsInvalidArgument(CheckStorageRule(options, "S1").status));
}

}  // namespace
}  // namespace tenure
