// Helpers to summarize and save the benchmarks' results.
#ifndef TENURE_BENCH_REPORT_FIGURES_H_
#define TENURE_BENCH_REPORT_FIGURES_H_

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>
#include <vector>

namespace tenure::bench {

inline double Median(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  const std::size_t n = values.size();
  return n % 2 == 1 ? values[n / 2] : (values[n / 2 - 1] + values[n / 2]) / 2;
}

// Ends this process with a line on standard error if the file cannot be written.
inline void WriteFile(const std::string& path, const std::string& text) {
  std::ofstream file(path);
  file << text << "\n";
  if (file.flush()) return;
  std::fprintf(stderr, "cannot write %s\n", path.c_str());
  std::exit(1);
}

}  // namespace tenure::bench

#endif  // TENURE_BENCH_REPORT_FIGURES_H_
