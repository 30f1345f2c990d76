// Protects the program if it was started with standard input, output or error closed.
#ifndef CLI_IO_STANDARD_STREAMS_H_
#define CLI_IO_STANDARD_STREAMS_H_

namespace tenure::cli {

// Opens /dev/null for each of the descriptors 0, 1 and 2 that is closed. Otherwise a file or socket
// that is opened later could get that number, and messages would go there. Reading and writing
// still fail, and the descriptors are closed on exec. Call this first in a process. Exits the
// process on failure.
void ReserveStandardStreams();

}  // namespace tenure::cli

#endif  // CLI_IO_STANDARD_STREAMS_H_
