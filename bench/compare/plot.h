// A bar chart of throughput, as an SVG file.
#ifndef TENURE_BENCH_COMPARE_PLOT_H_
#define TENURE_BENCH_COMPARE_PLOT_H_

#include <string>

#include "bench/compare/report.h"

namespace tenure::bench {

// Draws each result of Summarize as two groups of bars: in memory, and with disks. Each group has
// its own linear scale. The chart leaves out the build of --against.
std::string Plot(const Json& summaries);

}  // namespace tenure::bench

#endif  // TENURE_BENCH_COMPARE_PLOT_H_
