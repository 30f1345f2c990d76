// Encodes a machine's state as a snapshot, and restores a machine from it. A snapshot is taken
// while the machine runs, in chunks of any size. A restored machine behaves exactly like the
// original: both have the same StateHash after any further log.
#ifndef TENURE_MACHINE_SNAPSHOT_H_
#define TENURE_MACHINE_SNAPSHOT_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "machine/machine.h"

namespace tenure::machine {

// Encodes the state as of Machine::Freeze(), while the machine keeps applying entries. Use the
// encoder on the machine's thread. It may be destroyed at any time. It may outlive its machine: see
// status().
//
// Cost: the first change to an object that is not encoded yet copies that object. The copy stays in
// memory until it is encoded. A session is copied with its window, but shares the kept replies.
class SnapshotEncoder {
 public:
  virtual ~SnapshotEncoder() = default;

  // Puts the next `bytes_max` bytes into `chunk`; only the last chunk may be shorter. `bytes_max`
  // must be above zero. Returns false, with `chunk` empty, at the end or if status() is an error.
  // The cost depends on the chunk's size, not on the state's size.
  virtual bool Next(std::size_t bytes_max, std::string* chunk) = 0;

  // kAborted if the machine was destroyed before the encoder had read all its state. The caller
  // must then discard the chunks. Otherwise OK.
  virtual absl::Status status() const = 0;
};

// Builds a machine from a snapshot's chunks, in order. Chunk boundaries may differ from the
// encoder's. Memory use is proportional to the input, even if length fields are corrupt. Errors are
// final: kDataLoss for damaged or truncated data, kUnimplemented for data of a newer version.
class SnapshotDecoder {
 public:
  // `newest` is the newest machine version that the program supports. Only tests set it.
  explicit SnapshotDecoder(std::uint32_t newest = kNewestMachineVersion);
  ~SnapshotDecoder();
  SnapshotDecoder(SnapshotDecoder&&) noexcept;
  SnapshotDecoder& operator=(SnapshotDecoder&&) noexcept;

  absl::Status Add(absl::string_view chunk);
  // Call once, after the last chunk. The cost grows with the size of the state.
  absl::StatusOr<Machine> Finish();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_SNAPSHOT_H_
