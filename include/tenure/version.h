// SPDX-License-Identifier: Apache-2.0
// The version of these headers, and of the formats that this version reads and writes.
// docs/reference/compatibility.md says which versions work together.
#ifndef TENURE_VERSION_H_
#define TENURE_VERSION_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>

// The build reads the project's version from these three lines.
#define TENURE_VERSION_MAJOR 0
#define TENURE_VERSION_MINOR 8
#define TENURE_VERSION_PATCH 0
#define TENURE_VERSION_STRING "0.8.0"

// One number for comparisons: 800 for 0.8.0, 10203 for 1.2.3. tenure.h and types.h include it.
#define TENURE_VERSION \
  (TENURE_VERSION_MAJOR * 10000 + TENURE_VERSION_MINOR * 100 + TENURE_VERSION_PATCH)

namespace tenure {

// The version of the messages between members, and between a client and a member.
inline constexpr std::uint32_t kWireProtocolVersion = 1;

// The newest format of a data directory that this program reads. A directory gets a newer format
// with the first write that older programs cannot use (docs/operate/storage.md).
inline constexpr std::uint32_t kDataFormatVersion = 3;

// The machine version is kNewestMachineVersion in command.h.

}  // namespace tenure

#endif  // TENURE_VERSION_H_
