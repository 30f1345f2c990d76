// Finds and runs outside programs, and waits for their effects.
#ifndef TENURE_TESTS_PLATFORM_PROGRAMS_H_
#define TENURE_TESTS_PLATFORM_PROGRAMS_H_

#include <functional>
#include <string>
#include <vector>

namespace tenure::platform {

// As process::Eventually, for a condition that costs much processor time. Asks ten times a second.
[[nodiscard]] bool Poll(const std::function<bool()>& condition);

// The path of a program in build/tools/bin or in PATH. Empty if it is missing.
std::string FindProgram(const std::string& name);

// Runs a program, and returns its standard output. Throws, which fails the test, unless it exits
// with 0.
std::string Output(const std::vector<std::string>& command,
                   const std::vector<std::string>& environment = {});

}  // namespace tenure::platform

#endif  // TENURE_TESTS_PLATFORM_PROGRAMS_H_
