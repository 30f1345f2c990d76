// Scrapes of real members, on which promtool runs the rules of examples/monitoring. Each scrape
// lasts for minutes in promtool's time, so a test neither waits for a rule nor depends on a pause.
#ifndef TENURE_TESTS_METRICS_SCRAPE_RECORD_H_
#define TENURE_TESTS_METRICS_SCRAPE_RECORD_H_

#include <map>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/support/process.h"

namespace tenure::process {

// The value of each series that a `tenure serve --http` exports now. Empty if it does not run.
std::map<std::string, double> ScrapeOf(Process& member);

class ScrapeRecord {
 public:
  // Scrapes the members when their figures are fresh, and keeps that state for `minutes`.
  void Hold(const std::vector<Process*>& members, int minutes);
  // Whether exactly these alerts fire at some time within the last `minutes`.
  ::testing::AssertionResult Fired(const std::vector<std::string>& alerts, int minutes) const;

 private:
  int steps_ = 0;
  std::map<pid_t, int> first_steps_;
  std::map<std::string, std::map<int, double>> series_;  // the values at each step
};

}  // namespace tenure::process

#endif  // TENURE_TESTS_METRICS_SCRAPE_RECORD_H_
