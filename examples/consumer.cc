// A consumer of messages that are delivered at least once. All consumers together store one
// outcome for each message.
//
//   consumer tenure://127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403 NAME < MESSAGES
//
// A message is a line with its id, a blank and its body. If a consumer dies, the next delivery of
// its message continues from the recovery point. For the tests, the body "crash" ends the process
// right after the recovery point, in the first attempt only.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <string>

#include "absl/strings/str_cat.h"
#include "tenure/tenure.h"

namespace {

// Processes a message in two steps: reserve, then ship. The recovery point after the first one lets
// the next attempt skip it. A step still runs twice if the process dies right after it. So a real
// warehouse has to recognise the message's id in each step (docs/use/idempotency.md).
absl::StatusOr<std::string> Work(const std::string& name, const std::string& id,
                                 const std::string& body, tenure::Attempt& attempt) {
  if (attempt.recovery_point().empty()) {
    std::printf("%s reserves for %s\n", name.c_str(), id.c_str());
    std::fflush(stdout);
    if (absl::Status kept = attempt.Checkpoint("reserved"); !kept.ok()) return kept;
    if (body == "crash") std::_Exit(1);
  }
  std::printf("%s ships %s\n", name.c_str(), id.c_str());
  std::fflush(stdout);
  return absl::StrCat("shipped by ", name);
}

}  // namespace

int main(int argc, char** argv) {
  absl::StatusOr<tenure::Coordinator> coordinator =
      tenure::Open(argc > 1 ? argv[1] : "memory:", {.session = {.ttl = absl::Seconds(2)}});
  if (!coordinator.ok()) {
    std::fprintf(stderr, "%s\n", coordinator.status().ToString().c_str());
    return 64;
  }
  const std::string name = argc > 2 ? argv[2] : "consumer";
  tenure::IdempotencyStore messages = coordinator->idempotency("orders");
  for (std::string line; std::getline(std::cin, line);) {
    const std::string id = line.substr(0, line.find(' '));
    const std::string body = line.substr(std::min(line.size(), id.size() + 1));
    const absl::StatusOr<std::string> done =
        messages.Execute(id, tenure::Fingerprint(body),
                         [&](tenure::Attempt& attempt) { return Work(name, id, body, attempt); });
    if (!done.ok()) {
      // The message is not acknowledged, so the queue will deliver it again.
      std::fprintf(stderr, "%s: %s\n", id.c_str(), done.status().ToString().c_str());
      return 1;
    }
    std::printf("%s acknowledges %s, %s\n", name.c_str(), id.c_str(), done->c_str());
    std::fflush(stdout);
  }
  return 0;
}
