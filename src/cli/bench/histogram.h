// A histogram of latencies. Each bucket is at most a 64th as wide as the values in it.
#ifndef TENURE_CLI_BENCH_HISTOGRAM_H_
#define TENURE_CLI_BENCH_HISTOGRAM_H_

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <sstream>
#include <string>

namespace tenure::bench {

class Histogram {
 public:
  void Add(std::chrono::nanoseconds latency) {
    ++counts_[BucketOf(static_cast<uint64_t>(latency.count()))];
    ++total_;
  }

  void Add(const Histogram& other) {
    for (size_t i = 0; i < counts_.size(); ++i) counts_[i] += other.counts_[i];
    total_ += other.total_;
  }

  // One line with the index and the count of each bucket that is not empty.
  std::string Encode() const {
    std::ostringstream line;
    for (size_t i = 0; i < counts_.size(); ++i) {
      if (counts_[i] != 0) line << i << ' ' << counts_[i] << ' ';
    }
    return line.str();
  }

  // Adds a histogram that another process has encoded.
  void AddEncoded(const std::string& line) {
    std::istringstream words(line);
    size_t bucket = 0;
    for (uint64_t count = 0; words >> bucket >> count; total_ += count) counts_.at(bucket) += count;
  }

  uint64_t total() const { return total_; }

  // The latency in microseconds below which `fraction` of all operations lie. Zero if there is
  // none.
  double Quantile(double fraction) const {
    uint64_t rank =
        std::min(static_cast<uint64_t>(fraction * static_cast<double>(total_)), total_ - 1);
    for (size_t i = 0; i < counts_.size(); ++i) {
      if (rank < counts_[i]) return static_cast<double>(MiddleOf(i)) / 1000;
      rank -= counts_[i];
    }
    return 0;
  }

 private:
  static constexpr int kBits = 6;
  static constexpr uint64_t kSteps = uint64_t{1} << kBits;

  static size_t BucketOf(uint64_t value) {
    if (value < kSteps) return value;
    const int shift = std::bit_width(value) - kBits - 1;
    return (static_cast<size_t>(shift) << kBits) + (value >> shift);
  }

  static uint64_t MiddleOf(size_t bucket) {
    if (bucket < kSteps) return bucket;
    const size_t shift = (bucket >> kBits) - 1;
    return ((bucket - (shift << kBits)) << shift) + ((uint64_t{1} << shift) >> 1);
  }

  std::array<uint64_t, (64 - kBits + 1) * kSteps> counts_{};
  uint64_t total_ = 0;
};

}  // namespace tenure::bench

#endif  // TENURE_CLI_BENCH_HISTOGRAM_H_
