// Fuzzes what members read from the network and from disk: a connection's first bytes, Tenure's
// frames, TLS files and database rows.
#include <openssl/sha.h>

#include <algorithm>
#include <string>
#include <vector>

#include "storage/sqlite/format.h"
#include "tenure/v1/client.pb.h"
#include "tenure/v1/log.pb.h"
#include "tenure/v1/peer.pb.h"
#include "tenure/v1/storage.pb.h"
#include "tenure/wire.h"
#include "tests/fuzz/messages.h"
#include "tests/fuzz/target.h"
#include "tests/support/certificates.h"
#include "tests/transport/net/stranger.h"
#include "tests/transport/tls/client_hello.h"
#include "transport/net/first_bytes.h"
#include "transport/tls/pem.h"
#include "transport/tls/secret.h"

namespace tenure::fuzz {
namespace {

std::vector<std::string> FirstBytesSeeds() {
  return {testing::ClientHello(TLS1_2_VERSION), testing::ClientHello(TLS1_3_VERSION),
          net::Http2Preface()};
}

void ReadFirstBytes(absl::string_view bytes) {
  using net::Protocol;
  const Protocol early = net::DetectProtocol(bytes.substr(0, bytes.size() / 2));
  const Protocol late = net::DetectProtocol(bytes);
  Require(early == Protocol::kUnknownYet || early == late,
          "more bytes do not change a detected protocol");
}

std::vector<std::string> TlsFileSeeds() {
  const testing::Authority authority("trusted");
  const testing::Certificate own = authority.Issue("DNS:n1.prod,URI:spiffe://prod/n1");
  return {own.cert + authority.pem(), "\xef\xbb\xbf" + own.key, "\xff\xfe" + own.cert,
          authority.Revoke({own.cert}), std::string(64, 'a') + "\r\n" + std::string(64, 'B')};
}

void ReadTlsFile(absl::string_view bytes) {
  const auto certificates = net::CertificatesIn(bytes);
  Require(!certificates.intact.empty() || !certificates.fault.ok(),
          "a file without certificates is an error");
  for (const auto& certificate : certificates.intact) {
    Require(net::Describe(certificate.get()).find('\n') == std::string::npos,
            "a certificate's description is one line");
    (void)net::ClaimsSecret(certificate.get());
  }
  (void)net::TooWeak(certificates.intact);
  (void)net::RevocationListsIn(bytes);
  (void)net::KeyIn(bytes);
  if (const auto secrets = net::SecretsIn(bytes); secrets.ok()) {
    Require(!secrets->empty() && secrets->size() <= net::kSecretsMax &&
                secrets->size() * 2 * sizeof(net::Secret) <= bytes.size(),
            "each secret has all its digits in the file");
  }
}

std::vector<std::string> FrameSeeds() {
  std::vector<std::string> seeds;
  AddSeeds<v1::PeerFrame>(150, &seeds);
  AddSeeds<v1::ClientFrame>(30, &seeds);
  AddSeeds<v1::ServerFrame>(30, &seeds);
  return seeds;
}

std::string Encode(const wire::PeerFrame& frame) {
  std::string bytes;
  if (frame.hello.has_value()) wire::AppendHello(*frame.hello, &bytes);
  for (const Envelope& envelope : frame.envelopes) wire::AppendEnvelope(envelope, &bytes);
  return bytes;
}
std::string Encode(const wire::ClientFrame& frame) {
  std::string bytes;
  if (frame.hello.has_value()) wire::AppendHello(*frame.hello, &bytes);
  for (const ClientRequest& request : frame.requests) wire::AppendRequest(request, &bytes);
  return bytes;
}
std::string Encode(const wire::ServerFrame& frame) {
  std::string bytes;
  if (frame.hello.has_value()) wire::AppendHello(*frame.hello, &bytes);
  for (const ClientReply& reply : frame.message.replies) wire::AppendReply(reply, &bytes);
  for (const std::string& event : frame.message.events) wire::AppendEvent(event, &bytes);
  return bytes;
}

// A Tenure frame that parses must encode to bytes that parse and encode the same again.
template <typename Parser>
void ExpectRoundTrip(Parser parse, absl::string_view bytes) {
  const auto frame = parse(bytes);
  if (!frame.ok()) return;
  const std::string again = Encode(*frame);
  const auto back = parse(again);
  Require(back.ok() && Encode(*back) == again, "a frame round-trips");
}

void ReadFrame(absl::string_view bytes) {
  ExpectRoundTrip(wire::ParsePeerFrame, bytes);
  // Client and server frames are parsed with a pool of used buffers, as members and clients do.
  // Stale bytes in those buffers must not change the result.
  BufferPool used;
  const auto with_used_memory = [&used](auto parse) {
    return [&used, parse](absl::string_view frame) {
      auto parsed = parse(frame, &used);
      std::string stale(64, 'x');
      used.Keep(stale);
      return parsed;
    };
  };
  ExpectRoundTrip(with_used_memory(wire::ParseClientFrame), bytes);
  ExpectRoundTrip(with_used_memory(wire::ParseServerFrame), bytes);
}

std::vector<std::string> RowSeeds() {
  std::vector<std::string> seeds;
  AddSeeds<v1::Entry>(40, &seeds);
  AddSeeds<v1::StoredHead>(40, &seeds);
  sqlite::Head head;
  head.transaction = 7;
  head.held.self = {"n1", 3};
  seeds.push_back(sqlite::EncodeHead(head).substr(sqlite::kSealBytes + sizeof(sqlite::Digest)));
  return seeds;
}

// Gives damaged content a valid digest, so that the decoder's other checks are reached. See
// EncodeHead() for the format.
std::string WithDigest(absl::string_view content) {
  sqlite::Head head;
  head.transaction = 7;
  const std::string seal = sqlite::EncodeHead(head).substr(0, sqlite::kSealBytes);
  const std::string hashed = "h" + seal + std::string(content);
  unsigned char digest[SHA256_DIGEST_LENGTH];
  SHA256(reinterpret_cast<const unsigned char*>(hashed.data()), hashed.size(), digest);
  return seal + std::string(reinterpret_cast<const char*>(digest), sizeof(sqlite::Digest)) +
         std::string(content);
}

void ReadRow(absl::string_view bytes) {
  if (const auto entry = sqlite::DecodeEntry(bytes); entry.ok()) {
    const std::string again = sqlite::EncodeEntry(*entry);
    const auto back = sqlite::DecodeEntry(again);
    Require(back.ok() && sqlite::EncodeEntry(*back) == again, "an entry round-trips");
  }
  (void)sqlite::DecodeHead(bytes);
  if (const auto head = sqlite::DecodeHead(WithDigest(bytes)); head.ok()) {
    const std::string again = sqlite::EncodeHead(*head);
    const auto back = sqlite::DecodeHead(again);
    Require(back.ok() && sqlite::EncodeHead(*back) == again, "a head round-trips");
  }
}

}  // namespace

const Target kFirstBytes = {"first_bytes", FirstBytesSeeds, ReadFirstBytes};
const Target kTlsFiles = {"tls_files", TlsFileSeeds, ReadTlsFile};
const Target kFrames = {"frames", FrameSeeds, ReadFrame};
const Target kRows = {"rows", RowSeeds, ReadRow};

}  // namespace tenure::fuzz
