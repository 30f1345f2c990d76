#include "bench/report/plot.h"

#include <algorithm>
#include <cmath>
#include <cstdio>

namespace tenure::bench {
namespace {

constexpr double kLeft = 70;
constexpr double kTop = 16;
constexpr double kWidth = 620;
constexpr double kHeight = 300;
const char* const kColours[] = {"#0b6e4f", "#c1292e", "#1f77b4", "#b8860b", "#6a4c93"};

// A logarithmic axis between two powers of ten. It begins at the pixel `at`.
class Axis {
 public:
  Axis(double least, double most, double at, double length)
      : first_(std::floor(std::log10(least))),
        last_(std::max(std::ceil(std::log10(most)), first_ + 1)),
        at_(at),
        length_(length) {}
  double At(double value) const {
    return at_ + (std::log10(value) - first_) / (last_ - first_) * length_;
  }
  int first() const { return static_cast<int>(first_); }
  int last() const { return static_cast<int>(last_); }

 private:
  double first_;
  double last_;
  double at_;
  double length_;
};

std::string Number(double value) {
  char text[32];
  std::snprintf(text, sizeof text, "%.1f", value);
  return text;
}

std::string Text(double x, double y, const std::string& more, const std::string& text) {
  return "<text x=\"" + Number(x) + "\" y=\"" + Number(y) + "\" " + more + ">" + text + "</text>\n";
}

std::string Line(double x1, double y1, double x2, double y2) {
  return "<line x1=\"" + Number(x1) + "\" y1=\"" + Number(y1) + "\" x2=\"" + Number(x2) +
         "\" y2=\"" + Number(y2) + "\" stroke=\"#ccc\"/>\n";
}

// The label for 10^`power` microseconds, such as "100 µs" or "10 ms".
std::string Latency(int power) {
  return power < 3 ? std::to_string(static_cast<int>(std::pow(10, power))) + " µs"
                   : std::to_string(static_cast<int>(std::pow(10, power - 3))) + " ms";
}

}  // namespace

std::string Plot(const std::vector<Curve>& curves) {
  double slowest = 1e12;
  double fastest = 1;
  double least = 1e12;
  double most = 1;
  for (const Curve& curve : curves) {
    for (const Curve::Point& point : curve.points) {
      slowest = std::min(slowest, point.cycles_per_second);
      fastest = std::max(fastest, point.cycles_per_second);
      least = std::min(least, point.latency_us);
      most = std::max(most, point.latency_us);
    }
  }
  const Axis x(slowest, fastest, kLeft, kWidth);
  const Axis y(least, most, kTop + kHeight, -kHeight);
  std::string svg =
      "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 720 410\" "
      "font-family=\"sans-serif\" "
      "font-size=\"12\">\n<rect width=\"720\" height=\"410\" fill=\"#fff\"/>\n";
  for (int power = x.first(); power <= x.last(); ++power) {
    const double at = x.At(std::pow(10, power));
    svg += Line(at, kTop, at, kTop + kHeight);
    svg += Text(at, kTop + kHeight + 16, "text-anchor=\"middle\"",
                std::to_string(static_cast<int>(std::pow(10, power))));
  }
  for (int power = y.first(); power <= y.last(); ++power) {
    const double at = y.At(std::pow(10, power));
    svg += Line(kLeft, at, kLeft + kWidth, at);
    svg += Text(kLeft - 6, at + 4, "text-anchor=\"end\"", Latency(power));
  }
  svg += Text(kLeft + kWidth / 2, kTop + kHeight + 34, "text-anchor=\"middle\"",
              "lock cycles a second; each point is a number of threads");
  for (std::size_t i = 0; i < curves.size(); ++i) {
    const std::string colour = kColours[i % std::size(kColours)];
    std::string path;
    for (const Curve::Point& point : curves[i].points) {
      const double across = x.At(point.cycles_per_second);
      const double up = y.At(point.latency_us);
      path += (path.empty() ? "M" : " L") + Number(across) + " " + Number(up);
      svg += "<circle cx=\"" + Number(across) + "\" cy=\"" + Number(up) + "\" r=\"3\" fill=\"" +
             colour + "\"/>\n";
      svg += Text(across + 5, up - 5, "fill=\"" + colour + "\" font-size=\"10\"", point.label);
    }
    svg.append("<path d=\"").append(path).append("\" fill=\"none\" stroke=\"").append(colour);
    svg += "\" stroke-width=\"2\"/>\n";
    const double column = kLeft + 310 * static_cast<double>(i % 2);
    const std::size_t line = i / 2;
    const double row = kTop + kHeight + 62 + 20 * static_cast<double>(line);
    svg += "<circle cx=\"" + Number(column) + "\" cy=\"" + Number(row - 4) + "\" r=\"5\" fill=\"" +
           colour + "\"/>\n";
    svg += Text(column + 12, row, "", curves[i].title);
  }
  return svg + "</svg>";
}

}  // namespace tenure::bench
