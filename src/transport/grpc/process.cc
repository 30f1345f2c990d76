#include "tenure/grpc/process.h"

#include <grpcpp/version_info.h>

#include "base/file_limit.h"

// gRPC 1.65 logs through Abseil and ignores gpr_set_log_function(). gRPC 1.67 removed that function
// (grpc/proposal L117, https://github.com/grpc/grpc/pull/36996).
#if GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR < 65
#include <grpc/support/log.h>
#else
#include "absl/base/log_severity.h"
#include "absl/log/globals.h"
#endif

namespace tenure::over_grpc {

void SilenceGrpc() {
#if GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR < 65
  gpr_set_log_function([](gpr_log_func_args*) {});
#else
  absl::SetMinLogLevel(absl::LogSeverityAtLeast::kFatal);
#endif
}

void RaiseFileLimit() { RaiseSoftFileLimit(); }

}  // namespace tenure::over_grpc
