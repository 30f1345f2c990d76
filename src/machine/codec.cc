#include "machine/codec.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <type_traits>

#include "absl/strings/str_cat.h"
#include "base/in_place.h"
#include "codec/decoder.h"
#include "codec/encoder.h"
#include "machine/fields.h"

namespace tenure::machine {
namespace {

// Returns the error for a record that could not be decoded. `version` is the machine version that
// the record declares, or 0 if the record is malformed. For a version above `newest`, the error
// reports the version rather than "unknown field".
[[gnu::cold]] absl::Status Undecodable(absl::string_view what, std::uint32_t version,
                                       std::uint32_t newest) {
  if (version == 0) return absl::InvalidArgumentError(absl::StrCat("the ", what, " is malformed"));
  if (version > newest) {
    return absl::UnimplementedError(absl::StrCat("the ", what, " needs machine version ", version,
                                                 "; this program has ", newest,
                                                 ": start the newer one"));
  }
  return absl::InvalidArgumentError(
      absl::StrCat("the ", what, " has an unknown field, or lacks its operation"));
}

// Rejects unknown fields, because every member must understand all of a replicated record.
template <typename R>
inline absl::Status Decode(absl::string_view what, absl::string_view bytes, std::uint32_t newest,
                           R& record) {
  const codec::Decoded decoded = codec::Decode(bytes, record);
  const std::uint32_t version = decoded.well_formed ? record.machine_version : 0;
  const bool known = !decoded.unknown && (decoded.has_alternative || !std::is_same_v<R, Command>);
  return known && version != 0 && version <= newest ? absl::OkStatus()
                                                    : Undecodable(what, version, newest);
}
template <typename R>
absl::StatusOr<R> Decode(absl::string_view what, absl::string_view bytes, std::uint32_t newest) {
  absl::StatusOr<R> record(kInPlace);
  if (absl::Status status = Decode(what, bytes, newest, *record); !status.ok()) record = status;
  return record;  // a single return statement lets the compiler elide the move
}

// Constructs a Reply in place. `Reply()` would first fill all its bytes with zeros.
struct NewReply {
  explicit operator Reply() const {
    Reply reply;
    return reply;
  }
};

constexpr int kPayloadCommand = 1;  // field number in CommandsPayload

}  // namespace

void AppendCommand(const Command& command, std::string* bytes) { codec::Append(command, bytes); }
void AppendReply(const Reply& reply, std::string* bytes) { codec::Append(reply, bytes); }
std::string EncodeCommand(const Command& command) { return codec::Encode(command); }
std::string EncodeReply(const Reply& reply) { return codec::Encode(reply); }
std::string EncodeEvent(const SessionEvent& event) { return codec::Encode(event); }
std::string EncodeGenesis(const Genesis& genesis) { return codec::Encode(genesis); }
std::string EncodeVersionRaise(std::uint32_t version) {
  return codec::Encode(VersionRaise{version});
}

absl::Status DecodeCommand(absl::string_view bytes, std::uint32_t newest, Command* command) {
  absl::Status status = Decode("command", bytes, newest, *command);
  // Rejects a command that declares a lower machine version than its operation needs. Otherwise the
  // command would pass the cluster's version check and enter the log, where a member with an older
  // program could not decode it and would stop.
  if (status.ok() && command->machine_version < VersionFor(command->operation)) {
    status =
        absl::InvalidArgumentError("the command needs a newer machine version than it declares");
  }
  return status;
}

absl::StatusOr<Command> DecodeCommand(absl::string_view bytes, std::uint32_t newest) {
  Command command;
  if (absl::Status status = DecodeCommand(bytes, newest, &command); !status.ok()) return status;
  return command;
}

absl::StatusOr<Reply> DecodeReply(absl::string_view bytes) {
  absl::StatusOr<Reply> reply(kInPlace, NewReply());
  // A client may ignore unknown fields, as long as it understands the code and the result.
  const codec::Decoded decoded = codec::Decode(bytes, *reply);
  if (!decoded.well_formed || reply->code == codec::kUnknown<ReplyCode>) {
    reply = absl::InvalidArgumentError("the reply is malformed, or its code is out of range");
  } else if (reply->code == ReplyCode::kOk && !decoded.has_alternative) {
    reply = absl::InvalidArgumentError("the reply's result is missing, or unknown to this version");
  }
  return reply;
}

absl::StatusOr<SessionEvent> DecodeEvent(absl::string_view bytes) {
  absl::StatusOr<SessionEvent> event(kInPlace);
  const codec::Decoded decoded = codec::Decode(bytes, *event);
  if (!decoded.well_formed || !decoded.has_alternative) {
    event = absl::InvalidArgumentError("the event is malformed, or unknown to this version");
  }
  return event;
}

std::string EncodeHint(const Hint& hint) { return codec::Encode(hint); }

std::optional<Hint> DecodeHint(absl::string_view bytes) {
  Hint hint;
  if (!codec::Decode(bytes, hint).well_formed || hint.token == 0) return std::nullopt;
  return hint;
}

void AppendToPayload(absl::string_view command, std::string* payload) {
  codec::AppendField(kPayloadCommand, command, payload);
}

absl::Status ForEachCommand(absl::string_view payload, std::uint32_t newest,
                            absl::FunctionRef<void(const Command&)> visit) {
  Command command;
  codec::Input input(payload);
  for (std::size_t number = 1; !input.empty(); ++number) {
    if (input.NextTag() != codec::Tag(kPayloadCommand, codec::kBytes)) input.Fail();
    const absl::string_view bytes = input.Bytes();
    if (input.malformed()) return absl::InvalidArgumentError("the entry's payload is malformed");
    absl::Status status = Decode("command", bytes, newest, command);
    if (status.ok() && !IsWrite(command.operation)) {
      status = absl::InvalidArgumentError("a read is not allowed in the log");
    }
    if (!status.ok()) {
      return {status.code(), absl::StrCat("command ", number, " in the entry: ", status.message())};
    }
    visit(command);
  }
  return absl::OkStatus();
}

absl::StatusOr<Genesis> DecodeGenesis(absl::string_view bytes, std::uint32_t newest) {
  absl::StatusOr<Genesis> genesis = Decode<Genesis>("genesis", bytes, newest);
  if (genesis.ok() && genesis->limits.ttl_max_ns == 0) {
    genesis = absl::InvalidArgumentError("the genesis is malformed: it has no limits");
  }
  return genesis;
}

absl::StatusOr<std::uint32_t> DecodeVersionRaise(absl::string_view bytes, std::uint32_t newest) {
  const auto raise = Decode<VersionRaise>("version upgrade entry", bytes, newest);
  if (!raise.ok()) return raise.status();
  return raise->machine_version;
}

std::string EncodeWallClockReading(const WallClockReading& reading) {
  return codec::Encode(reading);
}

absl::StatusOr<WallClockReading> DecodeWallClockReading(absl::string_view bytes,
                                                        std::uint32_t newest) {
  return Decode<WallClockReading>("reading of the wall clock", bytes, newest);
}

std::string EncodeKeyRoom(const KeyRoom& room) { return codec::Encode(room); }

absl::StatusOr<KeyRoom> DecodeKeyRoom(absl::string_view bytes, std::uint32_t newest) {
  return Decode<KeyRoom>("room for keys", bytes, newest);
}

}  // namespace tenure::machine
