#include "transport/http2/http2_server_stream.h"

#include <optional>
#include <utility>

namespace tenure::net {

void Http2ServerStream::Serve(std::shared_ptr<Http2Connection> connection,
                              std::shared_ptr<Http2Call> call,
                              std::shared_ptr<Connection> accepted) {
  method_ = call->method;
  Retain();
  Attach(std::move(connection), std::move(call));
  Announce(std::move(accepted));
}

void Http2ServerStream::Begin() {
  Open();
  connection()->session().Respond(*call());
}

void Http2ServerStream::OnInput() {
  if (const absl::Status valid = DeliverFrames(max_frame_bytes_); !valid.ok()) Close(valid);
  if (call()->closed || cancelled_) {
    Detach();
    return OnEnded();
  }
  if (call()->end.has_value() && open() && !paused()) OnInputEnded();
}

void Http2ServerStream::Finish() {
  connection()->session().Finish(*call(), why());
  connection()->Flush();
  connection()->DispatchSoon();  // a paused stream no longer keeps the connection from reading
}

void Http2ServerStream::Cancel() {
  if (connection() == nullptr || std::exchange(cancelled_, true)) return;
  connection()->session().Reset(*call());
  connection()->DispatchSoon();
}

}  // namespace tenure::net
