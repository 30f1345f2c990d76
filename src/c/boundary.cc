#include "c/boundary.h"

#include <cxxabi.h>
#include <unistd.h>

#include <exception>
#include <memory>
#include <new>
#include <utility>

#include "absl/strings/str_cat.h"
#include "c/arguments.h"
#include "tenure/errors.h"
#include "tenure/version.h"

namespace tenure::c {
namespace {

static_assert(TENURE_C_VERSION == TENURE_VERSION);
static_assert(TENURE_KIND_UNCERTAIN == std::to_underlying(ErrorKind::kUncertain));
static_assert(TENURE_UNAUTHENTICATED == std::to_underlying(absl::StatusCode::kUnauthenticated));

thread_local const void* callback_owner = nullptr;

bool IsErrorCode(tenure_code code) { return code > TENURE_OK && code <= TENURE_UNAUTHENTICATED; }

absl::Status UsersError(tenure_code code, tenure_slice message, bool ownership_lost) {
  Arguments arguments;
  const absl::string_view text = arguments.Text(message, "message");
  if (!IsErrorCode(code)) arguments.Refuse("code", "must be one of the codes of an error");
  if (!arguments.ok()) return arguments.status();
  const absl::Status status(static_cast<absl::StatusCode>(code), text);
  return ownership_lost ? WithOwnershipLost(status) : status;
}

absl::Status Catching(absl::FunctionRef<absl::Status()> body) {
  try {
    return body();
  } catch (const std::bad_alloc&) {
    // Not kResourceExhausted, which would promise that nothing happened.
    return absl::InternalError("the process is out of memory");
  } catch (const std::exception& thrown) {
    return absl::InternalError(absl::StrCat("an exception ended the call: ", thrown.what()));
  }
}

}  // namespace

tenure_code Run(tenure_error** error, absl::FunctionRef<absl::Status()> body) noexcept {
  if (error != nullptr) *error = nullptr;
  try {
    const absl::Status status = Catching(body);
    if (!status.ok() && error != nullptr) *error = new tenure_error(status);
    return static_cast<tenure_code>(status.code());
  } catch (...) {
    return TENURE_INTERNAL;
  }
}

const void* CallbackOwner() { return callback_owner; }

void RunUsers(const void* owner, absl::FunctionRef<void()> callback) {
  try {
    const void* const outer = std::exchange(callback_owner, owner);
    callback();
    callback_owner = outer;
#ifdef __GLIBCXX__
  } catch (abi::__forced_unwind&) {
    while (true) pause();
#endif
  } catch (...) {
    std::terminate();
  }
}

absl::Status RunCallback(const void* owner,
                         absl::FunctionRef<tenure_code(tenure_error**)> callback) {
  tenure_error* made = nullptr;
  tenure_code code = TENURE_OK;
  RunUsers(owner, [&] { code = callback(&made); });
  const std::unique_ptr<tenure_error> error(made);
  if (code == TENURE_OK) return absl::OkStatus();
  if (error != nullptr) return error->status;
  return {IsErrorCode(code) ? static_cast<absl::StatusCode>(code) : absl::StatusCode::kUnknown,
          absl::StrCat("your callback returned the code ", code)};
}

}  // namespace tenure::c

namespace c = tenure::c;

const char* tenure_version() { return TENURE_VERSION_STRING; }

const char* tenure_code_name(tenure_code code) {
  static constexpr const char* kNames[] = {"OK",
                                           "CANCELLED",
                                           "UNKNOWN",
                                           "INVALID_ARGUMENT",
                                           "DEADLINE_EXCEEDED",
                                           "NOT_FOUND",
                                           "ALREADY_EXISTS",
                                           "PERMISSION_DENIED",
                                           "RESOURCE_EXHAUSTED",
                                           "FAILED_PRECONDITION",
                                           "ABORTED",
                                           "OUT_OF_RANGE",
                                           "UNIMPLEMENTED",
                                           "INTERNAL",
                                           "UNAVAILABLE",
                                           "DATA_LOSS",
                                           "UNAUTHENTICATED"};
  return code == TENURE_OK || c::IsErrorCode(code) ? kNames[code] : "";
}

int tenure_code_kind(tenure_code code) {
  if (code != TENURE_OK && !c::IsErrorCode(code)) return TENURE_KIND_UNCERTAIN;
  return static_cast<int>(tenure::KindOf(absl::Status(static_cast<absl::StatusCode>(code), "")));
}

tenure_slice tenure_bytes_get(const tenure_bytes* bytes) {
  return bytes == nullptr ? c::kEmptySlice : c::SliceOf(bytes->bytes);
}
void tenure_bytes_free(tenure_bytes* bytes) { delete bytes; }

tenure_code tenure_error_new(tenure_code code, tenure_slice message, bool ownership_lost,
                             tenure_error** error) {
  return c::Run(error, [&] { return c::UsersError(code, message, ownership_lost); });
}
tenure_code tenure_error_new_misplaced_call(tenure_code code, tenure_slice message,
                                            bool ownership_lost, tenure_error** error) {
  return c::Run(error, [&] {
    return tenure::WithMisplacedCall(c::UsersError(code, message, ownership_lost));
  });
}
tenure_code tenure_error_new_transient_conflict(tenure_code code, tenure_slice message,
                                                bool ownership_lost, tenure_error** error) {
  return c::Run(error, [&] {
    return tenure::WithTransientConflict(c::UsersError(code, message, ownership_lost));
  });
}
tenure_code tenure_error_code(const tenure_error* error) {
  return error == nullptr ? TENURE_OK : static_cast<tenure_code>(error->status.code());
}
tenure_slice tenure_error_message(const tenure_error* error) {
  return error == nullptr ? c::kEmptySlice : c::SliceOf(error->message);
}
bool tenure_error_ownership_lost(const tenure_error* error) {
  return error != nullptr && tenure::IsOwnershipLost(error->status);
}
bool tenure_error_misplaced_call(const tenure_error* error) {
  return error != nullptr && tenure::IsMisplacedCall(error->status);
}
bool tenure_error_transient_conflict(const tenure_error* error) {
  return error != nullptr && tenure::IsTransientConflict(error->status);
}
void tenure_error_free(tenure_error* error) { delete error; }
