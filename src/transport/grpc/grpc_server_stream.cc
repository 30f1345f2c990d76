#include "transport/grpc/grpc_server_stream.h"

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "transport/grpc/credentials.h"

namespace tenure::net {

void GrpcServerStream::Accept(const Source& source) {
  const auto stream = std::make_shared<GrpcServerStream>(source);
  stream->Retain();
  auto* queue = static_cast<::grpc::ServerCompletionQueue*>(source.loop->queue());
  source.service->RequestCall(&stream->context_, &stream->call_, queue, queue, &stream->accepted_);
}

void GrpcServerStream::OnAccepted(bool ok) {
  if (!ok) return OnEnded();  // the server has been shut down
  accepted_ok_ = true;
  if (!owner()->serving()) return Abandon();
  Accept(source_);
  std::shared_ptr<Connection> connection = source_.acceptor->Find(context_.peer());
  if (connection != nullptr) return Announce(std::move(connection));
  // Either the connection is closed already, or this version of gRPC names connections in an
  // unknown format. The message shows the name, so that the second case can be diagnosed.
  Close(absl::UnavailableError(
      absl::StrCat("cannot find the connection that gRPC calls '", context_.peer(), "'")));
}

Chain GrpcServerStream::presented() const {
  return PresentedIn(*context_.auth_context(), *source_.issuers);
}

void GrpcServerStream::Abandon() {
  // If no call has arrived yet, gRPC ends the pending RequestCall when the server shuts down.
  if (accepted_ok_) ServerStream::Abandon();
}

void GrpcServerStream::OnLastWritten() {
  if (closing()) Finish();
}

void GrpcServerStream::OnBroken() {
  if (!closing()) return Close(absl::UnavailableError("the other side closed the connection"));
  if (finished_done_) return OnFinished();
  Finish();
}

void GrpcServerStream::Finish() {
  if (writing() || std::exchange(finishing_, true)) return;
  call_.Finish(
      ::grpc::Status(static_cast<::grpc::StatusCode>(why().code()), std::string(why().message())),
      &finished_);
}

// The call has ended once Finish and the last Read or Write have completed.
void GrpcServerStream::OnFinished() {
  finished_done_ = true;
  idle() ? OnEnded() : Cancel();
}

}  // namespace tenure::net
