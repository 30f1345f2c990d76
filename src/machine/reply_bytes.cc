#include "tenure/reply_bytes.h"

#include "machine/codec.h"

namespace tenure {

std::string ReplyToBytes(const Reply& reply) { return machine::EncodeReply(reply); }

absl::StatusOr<Reply> ReplyFromBytes(absl::string_view bytes) {
  return machine::DecodeReply(bytes);
}

}  // namespace tenure
