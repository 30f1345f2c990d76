// The subcommands of the program. Each function is in the file of its subcommand (RunLock in
// lock.cc), and returns the exit status.
#ifndef CLI_COMMANDS_COMMANDS_H_
#define CLI_COMMANDS_COMMANDS_H_

#include "cli/flags/flags.h"

namespace tenure::cli {

// Runs a member until SIGINT or SIGTERM arrives, or the member stops by itself.
int RunServe(const ServeFlags& flags);
int RunShowConfig(const ServeFlags& flags);

// These run COMMAND, the user's program after `--`, while they hold a lock, a leadership, an
// idempotency key or a partition. They fork, so call them before the process has threads.
int RunLock(const LockFlags& flags);
int RunElect(const ElectFlags& flags);
int RunOnce(const OnceFlags& flags);
int RunWork(const WorkFlags& flags);

// These read the cluster's state.
int RunStatus(const StatusFlags& flags);
int RunInspect(const InspectFlags& flags);
int RunHistory(const HistoryFlags& flags);
int RunWatch(const WatchFlags& flags);

int RunValue(const ValueFlags& flags);

// These are for administrators. RunForget is in break.cc.
int RunBreak(const BreakFlags& flags);
int RunForget(const ForgetFlags& flags);
int RunMember(const MemberFlags& flags);
int RunQuota(const QuotaFlags& flags);
int RunInit(const InitFlags& flags);
int RunLimit(const LimitFlags& flags);
int RunBench(const BenchFlags& flags);

// Both are in backup.cc.
int RunBackup(const BackupFlags& flags);
int RunRestore(const RestoreFlags& flags);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_COMMANDS_H_
