// Summarizes the rounds of tenure_compare, as JSON and as tables.
#ifndef TENURE_BENCH_COMPARE_REPORT_H_
#define TENURE_BENCH_COMPARE_REPORT_H_

#include <nlohmann/json.hpp>
#include <vector>

#include "bench/compare/plan.h"
#include "bench/compare/trial.h"

namespace tenure::bench {

using Json = nlohmann::ordered_json;

// Summarizes one shape. `rounds[s][r]` has the figures of system s in round r. A figure is the
// median of the rounds, and a ratio is the median of the rounds' ratios.
Json Summarize(const Comparison& comparison, const std::vector<std::vector<Figures>>& rounds);

void PrintTable(const Json& summary);

// Prints the ratios of throughput once more, with a column for each of Summarize's results.
void PrintRatios(const Json& summaries);

}  // namespace tenure::bench

#endif  // TENURE_BENCH_COMPARE_REPORT_H_
