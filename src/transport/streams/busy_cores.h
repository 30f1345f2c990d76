// Tells whether this machine's threads queue for its cores.
#ifndef TENURE_TRANSPORT_STREAMS_BUSY_CORES_H_
#define TENURE_TRANSPORT_STREAMS_BUSY_CORES_H_

#include <fcntl.h>
#include <unistd.h>

#include <cstddef>

#include "absl/strings/numbers.h"
#include "absl/strings/string_view.h"
#include "base/descriptor.h"

namespace tenure::net {

// The number before the slash in the text of /proc/loadavg (proc_loadavg(5)). 0 if there is none.
inline long RunnableThreads(absl::string_view loadavg) {
  const absl::string_view before = loadavg.substr(0, loadavg.find('/'));
  long runnable = 0;
  return absl::SimpleAtoi(before.substr(before.rfind(' ') + 1), &runnable) ? runnable : 0;
}

// Takes some microseconds. False without /proc. In a container, both numbers are the host's.
inline bool CoresAreBusy() {
  constexpr long kPollers = 4;  // three members and a client on one machine gain from polling
  static const long cores = sysconf(_SC_NPROCESSORS_ONLN);
  const Descriptor file(OpenDescriptor("/proc/loadavg", O_RDONLY));
  char text[128];
  const ssize_t size = file.open() ? read(file.get(), text, sizeof text) : 0;
  return size > 0 && RunnableThreads({text, static_cast<std::size_t>(size)}) > cores + kPollers;
}

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_BUSY_CORES_H_
