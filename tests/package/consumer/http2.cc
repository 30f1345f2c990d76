// What a program can do with tenure::http2 alone: run a member, and connect to it.
#include <cstdio>
#include <memory>

#include "tenure/http2/connect.h"
#include "tenure/http2/transport.h"
#include "tenure/member.h"

namespace {

absl::Status LockThroughAMember() {
  // A cluster of one, on a port that the system chooses.
  const absl::StatusOr<std::unique_ptr<tenure::Member>> member = tenure::Member::Start(
      {.id = "n1", .cluster = "n1=127.0.0.1:7400", .listen = "127.0.0.1:0", .assert_new = true},
      tenure::http2::NewTransport(), tenure::NewMemoryStorage());
  if (!member.ok()) return member.status();
  const absl::StatusOr<tenure::Coordinator> remote = tenure::http2::Connect({(*member)->address()});
  if (!remote.ok()) return remote.status();
  absl::StatusOr<tenure::LockGuard> guard =
      remote->mutex("invoices/42").Lock({.wait = absl::Seconds(60)});
  return guard.ok() ? guard->Unlock() : guard.status();
}

}  // namespace

int main() {
  const absl::Status status = LockThroughAMember();
  if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
