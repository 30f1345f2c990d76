// Converts Protobuf messages to and from gRPC's byte buffers.
#ifndef TENURE_BENCH_FLOOR_WIRE_H_
#define TENURE_BENCH_FLOOR_WIRE_H_

#include <google/protobuf/message_lite.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/channel_arguments.h>

namespace tenure::bench::floor {

inline constexpr char kOperateMethod[] = "/tenure.bench.floor.Relay/Operate";
inline constexpr char kFollowMethod[] = "/tenure.bench.floor.Relay/Follow";

// Copies of the buffer share its bytes, so a message can be serialised once for several streams.
grpc::ByteBuffer Serialize(const google::protobuf::MessageLite& message);

// Parses `buffer` into `message`, replacing its content. Pass the same message each time: it keeps
// its memory, so parsing allocates nothing.
bool Parse(grpc::ByteBuffer* buffer, google::protobuf::MessageLite* message);

// The arguments of outgoing channels.
grpc::ChannelArguments FastChannelArguments();

}  // namespace tenure::bench::floor

#endif  // TENURE_BENCH_FLOOR_WIRE_H_
