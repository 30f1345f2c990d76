#include "bench/compare/callgrind.h"

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/compare/files.h"
#include "bench/compare/trial.h"

namespace tenure::bench {
namespace {

// https://valgrind.org/docs/manual/cl-manual.html#cl-manual.monitor-commands
void TellCallgrind(const Trial& trial, const std::string& command) {
  for (const auto& side : {trial.clients(), trial.servers()}) {
    for (const Process* process : side)
      Process({"/usr/bin/vgdb", absl::StrCat("--pid=", process->pid()), command}).AwaitSuccess();
  }
}

// The total in the process's first dump.
double DumpedInstructions(const std::string& directory, const Process& process) {
  const std::string path = absl::StrCat(directory, "/", process.pid(), ".1");
  std::ifstream file(path);
  std::string word;
  while (file >> word && word != "totals:") continue;
  double instructions = 0;
  if (!(file >> instructions)) Abort("callgrind left no count in " + path);
  return instructions;
}

}  // namespace

void PrintInstructions(const Shape& shape, System system, double seconds) {
  const TemporaryDirectory dumps;
  CommandLine& prefix = system.options.prefix;
  prefix.insert(prefix.end(), {"/usr/bin/valgrind", "--quiet", "--tool=callgrind",
                               "--callgrind-out-file=" + dumps.path() + "/%p"});
  system.options.flags = {"--election-timeout=3s"};  // callgrind makes the members 50 times slower
  ForgetChildErrors();
  Trial trial(shape, system);
  TellCallgrind(trial, "zero");
  const double cycles = trial.Measure(0, seconds).cycles_per_second * seconds;
  TellCallgrind(trial, "dump");

  double clients = 0;
  for (const Process* client : trial.clients())
    clients += DumpedInstructions(dumps.path(), *client);
  std::vector<double> members;
  for (const Process* member : trial.servers())
    members.push_back(DumpedInstructions(dumps.path(), *member));
  std::sort(members.rbegin(), members.rend());
  std::printf("%s; %s\n  instructions a cycle: clients %.0f", shape.title.c_str(),
              system.title.c_str(), clients / cycles);
  for (const double member : members) std::printf(", a member %.0f", member / cycles);
  std::printf("\n");
  std::fflush(stdout);
}

}  // namespace tenure::bench
