// Encodes and decodes the whole payload of a log entry.
#ifndef TENURE_TESTS_MACHINE_PAYLOAD_H_
#define TENURE_TESTS_MACHINE_PAYLOAD_H_

#include <string>
#include <vector>

#include "absl/types/span.h"
#include "machine/codec.h"

namespace tenure::machine {

inline std::string EncodePayload(absl::Span<const absl::string_view> commands) {
  std::string payload;
  for (const absl::string_view command : commands) AppendToPayload(command, &payload);
  return payload;
}

inline absl::StatusOr<std::vector<Command>> DecodePayload(absl::string_view payload) {
  std::vector<Command> commands;
  absl::Status status = ForEachCommand(
      payload, kNewestMachineVersion, [&](const Command& command) { commands.push_back(command); });
  if (!status.ok()) return status;
  return commands;
}

}  // namespace tenure::machine

#endif  // TENURE_TESTS_MACHINE_PAYLOAD_H_
