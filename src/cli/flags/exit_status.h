// The program's exit statuses besides COMMAND's own. Most are those of sysexits.h.
#ifndef CLI_FLAGS_EXIT_STATUS_H_
#define CLI_FLAGS_EXIT_STATUS_H_

namespace tenure::cli {

inline constexpr int kExitOk = 0;
inline constexpr int kExitUsage = 64;      // invalid flags, names or configuration
inline constexpr int kExitBadBackup = 65;  // `restore`: the file is damaged, or of a later release
inline constexpr int kExitUnavailable = 69;  // no cluster answered, or a member cannot run
inline constexpr int kExitMismatch = 73;     // `once`: the key has another COMMAND or fingerprint
inline constexpr int kExitNotPrinted = 74;   // standard output or a file cannot be written
inline constexpr int kExitNotAcquired = 75;  // not granted, refused for now, or nothing to break
inline constexpr int kExitLost = 76;      // the lock, leadership or key was lost while COMMAND ran
inline constexpr int kExitOutlived = 77;  // like kExitLost, but COMMAND's processes may still run
inline constexpr int kExitForeignData = 78;  // a member's data belongs to another cluster
inline constexpr int kExitCannotRun = 126;   // COMMAND cannot be run
inline constexpr int kExitNotFound = 127;    // COMMAND was not found
// If signal n ends COMMAND, or interrupts `tenure` while it waits for the grant, the exit status is
// kExitSignalBase + n, as in a shell.
inline constexpr int kExitSignalBase = 128;
// No exit status: main() ends the process by SIGINT, which a shell shows as 130.
inline constexpr int kEndBySigint = -1;

}  // namespace tenure::cli

#endif  // CLI_FLAGS_EXIT_STATUS_H_
