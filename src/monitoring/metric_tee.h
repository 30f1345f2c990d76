// Passes metrics to two sinks.
#ifndef TENURE_MONITORING_METRIC_TEE_H_
#define TENURE_MONITORING_METRIC_TEE_H_

#include <memory>

#include "tenure/metrics.h"

namespace tenure::monitoring {

// If one of them is null, returns the other.
std::shared_ptr<MetricSink> NewMetricTee(std::shared_ptr<MetricSink> first,
                                         std::shared_ptr<MetricSink> second);

}  // namespace tenure::monitoring

#endif  // TENURE_MONITORING_METRIC_TEE_H_
