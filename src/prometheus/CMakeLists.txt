# The MetricSink for prometheus-cpp.
tenure_layer(metrics_prometheus PART prometheus
  DEPS tenure_base absl::span prometheus-cpp::core Threads::Threads)
