// `tenure quota`.
#ifndef CLI_COMMANDS_QUOTA_H_
#define CLI_COMMANDS_QUOTA_H_

#include "cli/flags/flags.h"

namespace tenure::cli {

int RunQuota(const QuotaFlags& flags);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_QUOTA_H_
