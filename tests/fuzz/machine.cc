// Fuzzes the state machine's input: commands, log entries and snapshots.
#include "machine/machine.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "codec/decoder.h"
#include "codec/encoder.h"
#include "machine/codec.h"
#include "machine/fields.h"
#include "machine/snapshot/snapshot.h"
#include "machine/state_hash.h"
#include "tenure/v1/command.pb.h"
#include "tenure/v1/log.pb.h"
#include "tenure/v1/snapshot.pb.h"
#include "tests/fuzz/messages.h"
#include "tests/fuzz/target.h"
#include "tests/machine/payload.h"
#include "tests/machine/workload.h"

namespace tenure::fuzz {
namespace {

using machine::Machine;

// If the codec accepts the bytes, protobuf must accept them too and decode the same message. The
// codec may reject bytes that protobuf accepts: those with protobuf's deprecated groups, which no
// version of the schema has.
template <typename Schema, typename Record>
void ExpectSameAsProtobuf(absl::string_view bytes) {
  Schema message;
  const bool parsed = message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  Record record;
  const codec::Decoded decoded = codec::Decode(bytes, record);
  Require(parsed || !decoded.well_formed, "the codec rejects all bytes that protobuf rejects");
  if (!decoded.well_formed || decoded.unknown) return;
  Record same;
  codec::Decode(message.SerializeAsString(), same);
  Require(codec::Encode(same) == codec::Encode(record),
          "the codec and protobuf decode the same message");
}

std::vector<std::string> CommandSeeds() {
  std::vector<std::string> seeds;
  AddSeeds<v1::Command>(100, &seeds);
  AddSeeds<v1::Reply>(50, &seeds);
  AddSeeds<v1::SessionEvent>(50, &seeds);
  AddSeeds<v1::Hint>(5, &seeds);
  return seeds;
}

void ReadCommand(absl::string_view bytes) {
  ExpectSameAsProtobuf<v1::Command, Command>(bytes);
  ExpectSameAsProtobuf<v1::Reply, Reply>(bytes);
  ExpectSameAsProtobuf<v1::SessionEvent, SessionEvent>(bytes);
  ExpectSameAsProtobuf<v1::Hint, machine::Hint>(bytes);
  if (const auto command = machine::DecodeCommand(bytes); command.ok()) {
    const std::string again = machine::EncodeCommand(*command);
    const auto back = machine::DecodeCommand(again);
    Require(back.ok() && machine::EncodeCommand(*back) == again, "a command round-trips");
  }
  (void)machine::DecodeReply(bytes);
  (void)machine::DecodeEvent(bytes);
  (void)machine::DecodeHint(bytes);
}

// Even seeds use the newest machine version, so their logs also observe prefixes and reserve.
machine::Genesis GenesisOfSeed(int seed) {
  machine::Genesis genesis = machine::TightGenesis(3);
  if (seed % 2 == 0) genesis.machine_version = kNewestMachineVersion;
  return genesis;
}

std::vector<machine::Entry> Log(int seed, int entries) {
  std::vector<machine::Applied> applied;
  std::vector<std::uint64_t> hashes;
  return machine::RandomLog(seed, GenesisOfSeed(seed), entries, &applied, &hashes);
}

std::vector<std::string> EntrySeeds() {
  std::vector<std::string> seeds;
  for (int seed = 1; seed <= 30; ++seed) {
    std::vector<std::string> commands;
    for (const machine::Entry& entry : Log(seed, 10)) {
      for (const Command& command : entry.commands) {
        commands.push_back(machine::EncodeCommand(command));
      }
    }
    const Command list{.machine_version = 3, .operation = ListHolders{{"sh", true, "sh0", 1, 2}}};
    commands.push_back(machine::EncodeCommand(list));
    seeds.push_back(
        machine::EncodePayload(std::vector<absl::string_view>(commands.begin(), commands.end())));
  }
  AddSeeds<v1::Genesis>(20, &seeds);
  AddSeeds<v1::VersionRaise>(3, &seeds);
  AddSeeds<v1::WallClockReading>(3, &seeds);
  AddSeeds<v1::KeyRoom>(3, &seeds);
  return seeds;
}

// The machine must be able to apply any payload that decodes.
void ReadEntry(absl::string_view bytes) {
  (void)machine::DecodeVersionRaise(bytes);
  (void)machine::DecodeKeyRoom(bytes);
  if (const auto reading = machine::DecodeWallClockReading(bytes); reading.ok()) {
    Machine machine;
    Require(machine.Start({.machine_version = kNewestMachineVersion}, 0).ok(), "a machine starts");
    machine.SetWallClock(*reading);
    machine.EndEntry();
    Require(!std::get<HistoryPage>(machine.Query(ReadHistory{}).result).records.empty(),
            "any reading dates the records");
  }
  if (const auto genesis = machine::DecodeGenesis(bytes); genesis.ok()) {
    Machine machine;
    Require(machine.Start(*genesis, 0).ok() == machine::CheckGenesis(*genesis).ok(),
            "Start() and CheckGenesis() accept the same genesis");
  }
  const auto commands = machine::DecodePayload(bytes);
  if (!commands.ok()) return;
  for (const int seed : {1, 2}) {
    Machine machine;
    Require(machine.Start(GenesisOfSeed(seed), 0).ok(), "the machine starts");
    std::int64_t stamp_ns = 0;
    for (const Command& command : *commands) {
      stamp_ns += 100 * machine::kMillisecond;
      const machine::Applied applied = machine.Apply(stamp_ns, {&command, 1});
      Require(applied.replies.size() == 1, "each command has a reply");
      if (!IsWrite(command.operation)) (void)machine.Query(command.operation);
    }
  }
}

std::string Snapshot(Machine& machine) {
  std::string bytes, chunk;
  const std::unique_ptr<machine::SnapshotEncoder> encoder = machine.Freeze();
  while (encoder->Next(100'000, &chunk)) bytes += chunk;
  return bytes;
}

absl::StatusOr<Machine> Restore(absl::string_view bytes) {
  machine::SnapshotDecoder decoder;
  if (absl::Status status = decoder.Add(bytes); !status.ok()) return status;
  return decoder.Finish();
}

std::vector<std::string> SnapshotSeeds() {
  std::vector<std::string> seeds;
  for (int seed = 1; seed <= 20; ++seed) {
    Machine machine;
    Require(machine.Start(machine::TightGenesis(3), 0).ok(), "the machine starts");
    if (seed % 2 == 0) machine.RaiseVersion(kNewestMachineVersion);
    if (seed % 4 == 0) machine.SetWallClock({.unix_ns = 1'800'000'000'000'000'000});
    for (const machine::Entry& entry : Log(seed, 5 * seed)) {
      machine.Apply(entry.stamp, entry.commands);
    }
    seeds.push_back(Snapshot(machine));
  }
  return seeds;
}

// Gives damaged records a valid trailer, so that the decoder's other checks are reached.
std::string WithTrailer(v1::Snapshot snapshot) {
  machine::StateHash hash;
  std::uint64_t count = 0;
  v1::Snapshot result;
  for (v1::SnapshotRecord& record : *snapshot.mutable_records()) {
    if (record.has_trailer()) continue;
    hash.AddBytes(record.SerializeAsString());
    *result.add_records() = std::move(record);
    ++count;
  }
  v1::SnapshotTrailer* const trailer = result.add_records()->mutable_trailer();
  trailer->set_records(count);
  trailer->set_hash(hash.value());
  return result.SerializeAsString();
}

void ReadSnapshot(absl::string_view bytes) {
  (void)Restore(bytes);
  v1::Snapshot snapshot;
  if (!snapshot.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return;
  absl::StatusOr<Machine> machine = Restore(WithTrailer(std::move(snapshot)));
  if (!machine.ok()) return;
  const std::string again = Snapshot(*machine);
  absl::StatusOr<Machine> restored = Restore(again);
  Require(restored.ok() && Snapshot(*restored) == again,
          "the snapshot of a restored machine round-trips");
  (void)machine->Query(ListHolders{{.by_prefix = true}});
  machine->Apply(machine->now_ns(), {});
}

}  // namespace

const Target kCommands = {"commands", CommandSeeds, ReadCommand};
const Target kEntries = {"entries", EntrySeeds, ReadEntry};
const Target kSnapshots = {"snapshots", SnapshotSeeds, ReadSnapshot};

}  // namespace tenure::fuzz
