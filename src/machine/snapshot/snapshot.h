// Encodes a machine's state as a snapshot, and restores a machine from it. A snapshot is taken
// while the machine runs, in chunks of any size. A restored machine behaves exactly like the
// original: both have the same StateHash after any further log.
#ifndef TENURE_MACHINE_SNAPSHOT_SNAPSHOT_H_
#define TENURE_MACHINE_SNAPSHOT_SNAPSHOT_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "machine/machine.h"
#include "machine/snapshot/shared_chunk.h"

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

  // Like Next(), but returns the chunk in a second form too. The chunk ends with a whole record, so
  // it has at least `bytes_min` bytes unless it is the last. Use only one of the two functions.
  virtual bool NextShared(std::size_t bytes_min, std::string* chunk, SharedChunk* shared) = 0;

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
  //
  // If the new machine is to replace `replaced`, the keys that both have share their memory.
  // `replaced` may keep running, but must outlive the decoder, and must not be used after Finish().
  explicit SnapshotDecoder(std::uint32_t newest = kNewestMachineVersion,
                           const Machine* replaced = nullptr);
  ~SnapshotDecoder();
  SnapshotDecoder(SnapshotDecoder&&) noexcept;
  SnapshotDecoder& operator=(SnapshotDecoder&&) noexcept;

  absl::Status Add(absl::string_view chunk);
  // Call once, after the last chunk. The cost grows with the sessions, holds and waits.
  absl::StatusOr<Machine> Finish();
  // Call instead of Finish(). Returns what was decoded so far, only for Machine::Dismantle().
  Machine Abandon();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_SNAPSHOT_SNAPSHOT_H_
