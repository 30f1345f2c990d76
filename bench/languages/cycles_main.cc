// Takes and releases one lock through one of Tenure's interfaces, and prints the microseconds of a
// cycle. run.py calls it.
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>

#include "tenure/c.h"
#include "tenure/cxx17.h"
#include "tenure/tenure.h"

namespace {

// `cycle` returns whether it has succeeded.
int Measure(int cycles, const auto& cycle) {
  bool ok = true;
  for (int i = 0; i < cycles / 10; ++i) ok &= cycle();
  const auto start = std::chrono::steady_clock::now();
  for (int i = 0; i < cycles; ++i) ok &= cycle();
  const std::chrono::duration<double, std::micro> took = std::chrono::steady_clock::now() - start;
  std::cout << took.count() / cycles << "\n";
  return ok ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::cerr << "usage: tenure_cycles C++|C|C++17 URI CYCLES\n";
    return 64;
  }
  const std::string language = argv[1];
  const int cycles = std::atoi(argv[3]);
  if (language == "C++") {
    const tenure::Coordinator coordinator = tenure::Open(argv[2]).value();
    return Measure(cycles, [&] {
      absl::StatusOr<tenure::LockGuard> guard = coordinator.mutex("bench").Lock();
      return guard.ok() && guard->Unlock().ok();
    });
  }
  const tenure::cxx17::Coordinator coordinator = *tenure::cxx17::Open(argv[2]);
  if (language == "C++17") {
    return Measure(cycles, [&] {
      tenure::cxx17::Result<tenure::cxx17::LockGuard> guard = coordinator.Lock("bench");
      return guard.ok() && guard->Unlock().ok();
    });
  }
  return Measure(cycles, [&] {
    tenure_guard* guard = nullptr;
    tenure_lock(coordinator.get(), tenure_text("bench"), nullptr, &guard, nullptr);
    const bool ok = tenure_unlock(guard, 5000, nullptr) == TENURE_OK;
    tenure_guard_free(guard);
    return ok;
  });
}
