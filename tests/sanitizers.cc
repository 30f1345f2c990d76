// Linked into every test and program of a sanitizer build: the sanitizers' options, so that they
// hold however a binary is started, and what they must know about libraries that were not built
// with them. Suppressions are for such libraries only, never for code of this repository.

extern "C" {

const char* __asan_default_options() {
  // What is freed is kept unused for a while, to see who still uses it: in 16 MiB rather than 256,
  // which would take more time than memory.
  return "detect_stack_use_after_return=1:check_initialization_order=1:quarantine_size_mb=16";
}
const char* __ubsan_default_options() { return "print_stacktrace=1:halt_on_error=1"; }
// A child of fork() may start threads of its own: what its parent's were doing does not matter to
// it. The detached thread of a name lookup may outlive main. It needs a moment to join the thread
// that it has started, which would otherwise count as leaked. The sanitizer's default wait of a
// second is too long for a thousand tests (Finalize in compiler-rt/lib/tsan/rtl/tsan_rtl.cpp).
const char* __tsan_default_options() {
  return "halt_on_error=1:second_deadlock_stack=1:die_after_fork=0:atexit_sleep_ms=200";
}

// The packaged gRPC synchronises by means that the thread sanitizer cannot see into: what its own
// code, OpenSSL, and the parts of Abseil that it does its work with, do to memory through malloc,
// free and memcpy is not judged. Our accesses are, wherever they run. Four are named by function
// or header, as they are compiled into our binaries too: how gRPC's thread pool moves its work, how
// its headers copy the message of a status that its library has put together, how they hand a call
// of the callback API from one of gRPC's threads to another, and how Abseil counts references to a
// Status. And protobuf makes its tables once, behind a call_once in its library. Only gRPC joins
// the threads that it starts, and it may do so on a detached thread that outlives main
// (grpc_shutdown in src/core/lib/surface/init.cc).
const char* __tsan_default_suppressions() {
  return "called_from_lib:libgrpc.so\n"
         "called_from_lib:libgrpc++.so\n"
         "called_from_lib:libgpr.so\n"
         "called_from_lib:libcrypto.so\n"
         "called_from_lib:libssl.so\n"
         "called_from_lib:libabsl_cord.so\n"
         "called_from_lib:libabsl_cord_internal.so\n"
         "called_from_lib:libabsl_graphcycles_internal.so\n"
         "called_from_lib:libabsl_malloc_internal.so\n"
         "called_from_lib:libabsl_random_internal_pool_urbg.so\n"
         "called_from_lib:libabsl_status.so\n"
         "called_from_lib:libabsl_strings.so\n"
         "called_from_lib:libabsl_synchronization.so\n"
         "called_from_lib:libabsl_time.so\n"
         "called_from_lib:libabsl_time_zone.so\n"
         "race:grpc_event_engine::experimental::ThreadPool::Queue::\n"
         "race:grpc::internal::CallOpClientRecvStatus::FinishOp\n"
         "race:grpc::internal::CallbackUnaryHandler\n"
         "race:absl/status/status.h\n"
         // It writes a long reply into gRPC's buffer, which an in-process channel hands on.
         "race:google::protobuf::io::EpsCopyOutputStream::WriteRawFallback\n"
         "race:google::protobuf::internal::AssignDescriptors\n"
         "thread:grpc_core::Thread::Thread\n";
}

}  // extern "C"
