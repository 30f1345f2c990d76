#include "transport/streams/own_address_check.h"

#include <cstdint>
#include <random>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "protocol/conditions/texts.h"

namespace tenure::net {
namespace {

constexpr absl::Duration kOwnAddressInterval = absl::Seconds(5);

std::uint64_t NewNonce() {
  std::random_device device;
  return (std::uint64_t{device()} << 32 | device()) | 1;
}

}  // namespace

OwnAddressCheck::OwnAddressCheck(StreamLoop* loop, Identity self, ClientStream::Options options,
                                 TransportSink* sink)
    : loop_(loop),
      self_(std::move(self)),
      options_(std::move(options)),
      sink_(sink),
      nonce_(NewNonce()) {
  options_.member = self_.id.name;
  DialLater();
}

OwnAddressCheck::~OwnAddressCheck() {
  if (stream_ != nullptr) stream_->Close();
}

void OwnAddressCheck::DialLater() {
  timer_ = loop_->At(loop_->Now() + kOwnAddressInterval, [this] { Dial(); });
}

void OwnAddressCheck::Dial() {
  has_arrived_ = false;
  const auto on_open = [this] {
    timer_ = loop_->At(loop_->Now() + options_.dead_after,
                       [this] { stream_->TimeOut("does not answer the hello"); });
    stream_->FlushSoon();
  };
  stream_ =
      ClientStream::Connect(loop_, self_.address, kPeerMethod, options_,
                            {.on_open = on_open,
                             .on_frame = [](absl::string_view /*frame*/) {},
                             .on_closed = [this](const absl::Status& why) { OnClosed(why); }});
  const std::string& name = self_.id.name;
  stream_->outgoing().Append([&](std::string* frame) {
    wire::AppendHello(
        wire::PeerHello{.from_name = name, .from_incarnation = nonce_, .to_name = name}, frame);
  });
}

void OwnAddressCheck::OnClosed(const absl::Status& why) {
  stream_ = nullptr;
  DialLater();
  warnings_.clear();
  if (absl::IsFailedPrecondition(why) && !has_arrived_)
    warnings_.push_back(conditions::AddressTaken(self_.id.name, self_.address));
  const CauseTracker::Step news = log_.Update(warnings_, loop_->Now());
  if (news == CauseTracker::Step::kReport) {
    sink_->OnLog({.level = LogRecord::Level::kWarning,
                  .message = warnings_.front().message,
                  .fields = {{"event", "address_taken"}, {"address", self_.address}}});
  } else if (news == CauseTracker::Step::kEnded) {
    sink_->OnLog({.message = "no other process answers at its address any more",
                  .fields = {{"event", "address_freed"}, {"address", self_.address}}});
  }
}

}  // namespace tenure::net
