// SPDX-License-Identifier: Apache-2.0
// Puts Tenure's metrics into a registry of prometheus-cpp (docs/operate/metrics.md). Link
// tenure::prometheus, which tenure::all does not include.
#ifndef TENURE_PROMETHEUS_METRICS_H_
#define TENURE_PROMETHEUS_METRICS_H_

#include "tenure/internal/toolchain.h"

#include <prometheus/registry.h>

#include <map>
#include <memory>
#include <string>

#include "tenure/metrics.h"

namespace tenure {

// Returns a thread-safe sink for MemberOptions::metrics and CoordinatorOptions::metrics, or null if
// `registry` is null. The sink keeps `registry` alive, and adds `labels` to each series. Do not
// remove Tenure's families from the registry.
//
// Members and coordinators may share a sink. Sinks may share a registry, unless it has
// InsertBehavior::Throw. Counters and histograms with equal labels add up.
//
// The sink leaves out a series that the registry rejects, and counts it in
// tenure_rejected_series_total. That happens if one of `labels` has an invalid name, a name that
// the series has itself, or a value that is not UTF-8, or if the registry has another metric of
// that name.
std::shared_ptr<MetricSink> NewPrometheusMetrics(std::shared_ptr<::prometheus::Registry> registry,
                                                 std::map<std::string, std::string> labels = {});

}  // namespace tenure

#endif  // TENURE_PROMETHEUS_METRICS_H_
