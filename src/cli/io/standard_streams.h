// Handles callers that have closed standard input, output or error.
#ifndef CLI_IO_STANDARD_STREAMS_H_
#define CLI_IO_STANDARD_STREAMS_H_

namespace tenure::cli {

// Occupies the numbers 0, 1 and 2 if they are closed. Otherwise a file or socket that is opened
// later could get them, and messages would go there. Reading and writing still fail, and a program
// that is run finds them closed. Call this first in a process. It ends the process if it fails.
void ReserveStandardStreams();

}  // namespace tenure::cli

#endif  // CLI_IO_STANDARD_STREAMS_H_
