// One side of an HTTP/2 connection that carries gRPC calls, on nghttp2. The class does no I/O and
// reads no clock: the caller moves the bytes.
#ifndef TENURE_TRANSPORT_HTTP2_HTTP2_SESSION_H_
#define TENURE_TRANSPORT_HTTP2_HTTP2_SESSION_H_

#include <nghttp2/nghttp2.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "tenure/types.h"
#include "transport/http2/control_frame_budget.h"
#include "transport/http2/http2_call.h"

namespace tenure::net {

// Receive and Collect only change the calls' state. They call no listener, because nghttp2 must not
// be entered from its own callbacks (Programmers' Guide, Remarks). Not thread-safe.
//
// The session bounds what the other side can make it store or do, whatever nghttp2's version. The
// numbers are those of the advisories that describe the floods:
// - Open streams: kStreamsMax.
// - A block of headers: kHeaderBytesMax after decoding (CVE-2016-6581, CVE-2019-9516).
// - Frames without data: ControlFrameBudget. That covers pings, settings, resets, priorities,
//   window updates, continuations, and empty or unknown frames (CVE-2019-9511 to 9515,
//   CVE-2019-9518, CVE-2023-44487, CVE-2024-28182).
// - Unsent answers to such frames: kQueuedFramesMax.
// - Data of a call: one incomplete frame (FrameReader), plus kWindowBytes while it is paused.
// - Unsent data stays in the stream's FrameQueue, which its owner limits (CVE-2019-9517).
class Http2Session {
 public:
  enum class Role : bool { kClient, kServer };

  static constexpr std::uint32_t kStreamsMax = 4;
  static constexpr std::uint32_t kHeaderBytesMax = 16 << 10;
  static constexpr std::uint32_t kWindowBytes = 4 << 20;
  static constexpr std::size_t kQueuedFramesMax = 1000;

  explicit Http2Session(Role role);
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  // ---- The connection

  // Processes bytes from the other side. An error ends the connection: send what Collect gives, and
  // close it. `now` reads the clocks, which is rarely needed.
  absl::Status Receive(absl::string_view bytes, Instant (*now)());
  // Appends bytes to send, until `out` has `enough_bytes`. Appends nothing if nothing can be sent.
  void Collect(std::string* out, std::size_t enough_bytes);
  bool wants_write() const { return nghttp2_session_want_write(session_.get()) != 0; }
  // An error once the connection is of no further use. Check it after Collect.
  absl::Status status() const;
  // True once the other side has sent its settings, which shows that it speaks HTTP/2.
  bool established() const { return established_; }
  void Ping();
  // Ends all calls, because the connection is lost.
  void EndAll(const absl::Status& why);

  // ---- Calls

  // The open calls, and closed ones. RemoveClosed removes the closed calls that have no listener.
  const std::vector<std::shared_ptr<Http2Call>>& calls() const { return calls_; }
  void RemoveClosed();

  // On a client: starts a call. `authority` is the server's "host:port".
  std::shared_ptr<Http2Call> Request(absl::string_view method, absl::string_view authority,
                                     bool tls);
  // On a server: sends the response's headers, after which frames can follow.
  void Respond(Http2Call& call);
  // On a server: completes the frame that is being sent, and then ends the call with `status`.
  void Finish(Http2Call& call, absl::Status status);
  // Lets Collect take the frames in `call.outgoing`.
  void SendQueued(Http2Call& call);
  // Lets the other side send as many bytes as the call has received. Call when the reader has no
  // whole frame left.
  void Consume(Http2Call& call);
  // Ends the call at once.
  void Reset(Http2Call& call);

 private:
  struct Callbacks;

  Http2Call* Find(std::int32_t id) const;
  void OnBeginHeaders(const nghttp2_frame& frame);
  bool OnHeader(std::int32_t id, absl::string_view name, absl::string_view value);
  void OnData(std::int32_t id, absl::string_view data);
  void OnFrameReceived(const nghttp2_frame& frame);
  void OnFrameSent(const nghttp2_frame& frame);
  void OnStreamClosed(std::int32_t id, std::uint32_t error);
  ssize_t OnRoomForData(std::int32_t id, char* to, std::size_t room, std::uint32_t* flags);
  // Answers a request that is not gRPC's. No stream gets the call.
  void RefusePage(Http2Call& call, absl::string_view http_status);
  // Adds the reason that the other side gave for ending the connection, if it gave one.
  absl::Status WithGoAway(const absl::Status& why) const;
  // Records why the connection ends, and queues a GOAWAY. Returns false.
  bool Refuse(absl::string_view what);

  const Role role_;
  std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_{nullptr,
                                                                        nghttp2_session_del};
  std::vector<std::shared_ptr<Http2Call>> calls_;
  absl::Status failure_;
  std::string go_away_;  // the error and text of a received GOAWAY; empty: none had an error
  bool established_ = false;
  std::size_t header_bytes_ = 0;  // of the block that is being received
  ControlFrameBudget budget_;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_HTTP2_HTTP2_SESSION_H_
