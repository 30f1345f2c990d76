// The boundary for users' code whose exception no caller could receive.
#ifndef TENURE_BASE_RUN_OR_TERMINATE_H_
#define TENURE_BASE_RUN_OR_TERMINATE_H_

#include <exception>
#include <utility>

namespace tenure {

// Runs `work`. An exception ends the process with std::terminate, whose handler prints it.
//
// `noexcept` alone can lose the exception. If GCC 16.2 inlines several cleanups into such a
// function, it may pass __cxa_call_terminate a stray pointer, and the handler then crashes.
template <typename Work>
decltype(auto) RunOrTerminate(Work&& work) noexcept {
  try {
    return std::forward<Work>(work)();
  } catch (...) {
    std::terminate();
  }
}

}  // namespace tenure

#endif  // TENURE_BASE_RUN_OR_TERMINATE_H_
