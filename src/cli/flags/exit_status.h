// The program's exit statuses besides COMMAND's own. Most are those of sysexits.h.
#ifndef CLI_FLAGS_EXIT_STATUS_H_
#define CLI_FLAGS_EXIT_STATUS_H_

namespace tenure::cli {

inline constexpr int kExitOk = 0;
inline constexpr int kExitUsage = 64;        // invalid flags, names or configuration
inline constexpr int kExitUnavailable = 69;  // no cluster answered, or a member cannot run
inline constexpr int kExitMismatch = 73;     // the key was begun with another fingerprint
inline constexpr int kExitNotPrinted = 74;   // standard output cannot be written
inline constexpr int kExitNotAcquired = 75;  // not acquired in time, or refused for now
inline constexpr int kExitLost = 76;         // lost while COMMAND ran, and COMMAND was ended
inline constexpr int kExitOutlived = 77;     // like kExitLost, but descendants may survive
inline constexpr int kExitForeignData = 78;  // a member's data belongs to another cluster
inline constexpr int kExitCannotRun = 126;   // COMMAND cannot be run
inline constexpr int kExitNotFound = 127;    // COMMAND was not found
inline constexpr int kExitSignalBase = 128;  // plus the number of the signal that ended COMMAND

}  // namespace tenure::cli

#endif  // CLI_FLAGS_EXIT_STATUS_H_
