// Makes an OpenTelemetry span of each call, as a child of the request's span
// (docs/operate/slow_calls.md). Two requests want one lock, and the spans go to standard output.
//
//   traced [URI]      by default memory:
#include <opentelemetry/exporters/ostream/span_exporter_factory.h>
#include <opentelemetry/sdk/trace/batch_span_processor_factory.h>
#include <opentelemetry/sdk/trace/batch_span_processor_options.h>
#include <opentelemetry/sdk/trace/tracer_provider_factory.h>
#include <opentelemetry/trace/scope.h>
#include <opentelemetry/trace/tracer.h>

#include <chrono>
#include <future>
#include <iostream>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "tenure/tenure.h"

namespace {

namespace otel = opentelemetry;
using OtelSpan = otel::nostd::shared_ptr<otel::trace::Span>;
using OtelTracer = otel::nostd::shared_ptr<otel::trace::Tracer>;

// Names can have any bytes, but OpenTelemetry takes only UTF-8.
std::string Text(absl::string_view bytes) { return absl::CHexEscape(bytes); }

class CallSpan final : public tenure::Tracer::Span {
 public:
  explicit CallSpan(OtelSpan span) : span_(std::move(span)) {}

  void End(const tenure::CallEnd& end) override {
    span_->SetAttribute("tenure.code", absl::StatusCodeToString(end.status.code()));
    span_->SetAttribute("tenure.token", absl::StrCat(end.token));
    span_->SetAttribute("tenure.seconds_in_client", absl::ToDoubleSeconds(end.in_client));
    span_->SetAttribute("tenure.seconds_on_the_way", absl::ToDoubleSeconds(end.on_the_way));
    span_->SetAttribute("tenure.seconds_in_queue", absl::ToDoubleSeconds(end.in_queue));
    if (!end.holder.empty()) span_->SetAttribute("tenure.holder", Text(end.holder));
    if (!end.status.ok())
      span_->SetStatus(otel::trace::StatusCode::kError, Text(end.status.message()));
    span_->End();
  }

 private:
  const OtelSpan span_;
};

class CallTracer final : public tenure::Tracer {
 public:
  explicit CallTracer(OtelTracer tracer) : tracer_(std::move(tracer)) {}

  std::unique_ptr<Span> Begin(const tenure::CallBegin& call) override {
    // Leaves out the calls of no request, such as those of an elector.
    if (!otel::trace::Tracer::GetCurrentSpan()->GetContext().IsValid()) return nullptr;
    otel::trace::StartSpanOptions options;  // the parent is this thread's active span
    options.kind = otel::trace::SpanKind::kClient;
    const std::string name = Text(call.name);
    return std::make_unique<CallSpan>(
        tracer_->StartSpan(absl::StrCat("tenure ", call.kind), {{"tenure.name", name}}, options));
  }

 private:
  const OtelTracer tracer_;
};

absl::Status HandleRequest(const OtelTracer& tracer, const tenure::Coordinator& coordinator) {
  const OtelSpan request = tracer->StartSpan("POST /print");
  const otel::trace::Scope active(request);
  absl::Status printed = coordinator.mutex("printer").WithLock([](const tenure::LockGuard&) {
    std::this_thread::sleep_for(std::chrono::milliseconds(500));  // prints
    return absl::OkStatus();
  });
  request->End();
  return printed;
}

absl::Status Run(const char* uri) {
  // A tracer must not block, so the spans are exported in batches, on another thread.
  const auto provider = otel::sdk::trace::TracerProviderFactory::Create(
      otel::sdk::trace::BatchSpanProcessorFactory::Create(
          otel::exporter::trace::OStreamSpanExporterFactory::Create(), {}));
  const OtelTracer tracer = provider->GetTracer("printing");

  const absl::StatusOr<tenure::Coordinator> coordinator =
      tenure::Open(uri, {.tracer = std::make_shared<CallTracer>(tracer)});
  if (!coordinator.ok()) return coordinator.status();
  std::future<absl::Status> other =
      std::async(std::launch::async, [&] { return HandleRequest(tracer, *coordinator); });
  absl::Status status = HandleRequest(tracer, *coordinator);
  status.Update(other.get());
  return status;
}

}  // namespace

int main(int argc, char** argv) {
  const absl::Status status = Run(argc > 1 ? argv[1] : "memory:");
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
