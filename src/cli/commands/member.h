// tenure member: shows and changes the members.
#ifndef CLI_COMMANDS_MEMBER_H_
#define CLI_COMMANDS_MEMBER_H_

#include "cli/flags/flags.h"

namespace tenure::cli {

// Returns the exit status.
int RunMember(const MemberFlags& flags);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_MEMBER_H_
