#include "backends/etcd/rpc/remedy.h"

#include "absl/strings/match.h"

namespace tenure::etcd {

Remedy RemedyFor(const absl::Status& error, bool has_password) {
  // Any user or role has changed. A JSON Web Token keeps the revision of its login, but a client
  // certificate gets the current one with each request (refreshToken in
  // client/v3/retry_interceptor.go).
  if (Says(error, "revision of auth store is old"))
    return has_password ? Remedy::kLogin : Remedy::kPatience;
  if (NeedsLogin(error)) return has_password ? Remedy::kLogin : Remedy::kNone;
  // This member is far behind in applying its log. It refuses before it proposes
  // (processInternalRaftRequestOnce in etcdserver/v3_server.go).
  if (Says(error, "too many requests")) return Remedy::kPatience;
  // The login of a user without a password fails with kUnknown (ErrNoPasswordUser in
  // auth/store.go).
  if (IsFull(error) || Says(error, "larger than max") || Says(error, "authentication failed"))
    return Remedy::kNone;
  switch (error.code()) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kNotFound:
    case absl::StatusCode::kOutOfRange:
    case absl::StatusCode::kPermissionDenied:
      return Remedy::kNone;
    default:
      return Remedy::kOtherMember;
  }
}

bool Says(const absl::Status& status, absl::string_view text) {
  return absl::StrContains(status.message(), text);
}

bool NeedsLogin(const absl::Status& status) {
  return absl::IsUnauthenticated(status) || Says(status, "user name is empty") ||
         Says(status, "invalid auth token");
}

bool IsFull(const absl::Status& status) { return Says(status, "database space exceeded"); }

}  // namespace tenure::etcd
