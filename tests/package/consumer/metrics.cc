// What a program can do with tenure::prometheus: get Tenure's metrics into its own registry.
#include "tenure/prometheus/metrics.h"

#include <memory>

#include "tenure/local.h"

int main() {
  const auto registry = std::make_shared<prometheus::Registry>();
  const auto coordinator = tenure::OpenLocal({.metrics = tenure::NewPrometheusMetrics(registry)});
  return coordinator.ok() && !registry->Collect().empty() ? 0 : 1;
}
