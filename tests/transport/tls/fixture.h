// Helpers that write TLS files and try to connect with them.
#ifndef TENURE_TESTS_TRANSPORT_TLS_FIXTURE_H_
#define TENURE_TESTS_TRANSPORT_TLS_FIXTURE_H_

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <string>

#include "tenure/wire.h"
#include "tests/support/certificates.h"
#include "tests/support/scratch_directory.h"
#include "tests/transport/streams/fixture.h"
#include "transport/streams/client_stream.h"

namespace tenure::net {

inline constexpr char kOfN1[] = "DNS:n1.prod,IP:127.0.0.1";
inline constexpr char kOfN2[] = "DNS:n2.prod,IP:127.0.0.1";

class TlsFilesTest : public ::testing::Test {
 protected:
  std::string Write(const std::string& name, const std::string& text) {
    // Replaces the file atomically, as a tool that renews certificates should.
    std::string file = directory_ / name;
    std::ofstream(file + ".new", std::ios::binary) << text;
    std::filesystem::rename(file + ".new", file);
    return file;
  }
  // Writes NAME.pem, NAME.key and NAME-ca.pem. `ca` defaults to the certificate of `authority_`.
  TlsFiles Files(const std::string& name, const testing::Certificate& certificate,
                 std::string ca = "") {
    if (ca.empty()) ca = authority_.pem();
    return {.cert = Write(name + ".pem", certificate.cert),
            .key = Write(name + ".key", certificate.key),
            .ca = Write(name + "-ca.pem", ca)};
  }
  static TransportOptions Options(const TlsFiles& files, bool required = true) {
    return {.tls_cert = files.cert,
            .tls_key = files.key,
            .tls_ca = files.ca,
            .require_tls = required,
            .tls_member_ca = files.member_ca,
            .tls_crl = files.crl,
            .secret_file = files.secret};
  }

  const testing::Authority authority_{"trusted"};
  const testing::ScratchDirectory directory_;
};

class TlsPairTest : public TlsFilesTest, public ::testing::WithParamInterface<TransportPair> {
 protected:
  // Opens a stream to `to` and sends `hello`. Returns OK if the member answers, or else the error.
  absl::Status SendHello(const std::string& to, const char* method, const TlsFiles& files,
                         const std::function<void(std::string*)>& hello) {
    const absl::StatusOr<std::shared_ptr<Tls>> tls = Tls::Load(files);
    if (!tls.ok()) return tls.status();
    const auto loop = NewStreamLoop(other_kind_);
    Log log;
    bool answered = false;
    absl::Status closed;
    std::shared_ptr<ClientStream> stream;
    loop->RunOnLoop([&] {
      stream = ClientStream::Connect(
          loop.get(), to, method, {.tls = *tls},
          {.on_open = [] {},
           .on_frame = [&](absl::string_view) { log.Change([&] { answered = true; }); },
           .on_closed = [&](absl::Status why) { log.Change([&] { closed = std::move(why); }); }});
      stream->outgoing().Append(hello);
    });
    EXPECT_TRUE(log.Await([&] { return answered || !closed.ok(); }));
    loop->RunOnLoop([&] { stream->Close(); });
    return closed;
  }
  absl::Status ConnectAsN2(const std::string& to, const TlsFiles& files) {
    return SendHello(to, kPeerMethod, files, [](std::string* frame) {
      wire::AppendHello(wire::PeerHello{.from_name = "n2", .from_incarnation = 22, .to_name = "n1"},
                        frame);
    });
  }

  // Connects a client. Returns OK if the member answers, or else the error.
  absl::Status Connect(const std::string& to, const TlsFiles& files,
                       const std::string& token = "") {
    const absl::StatusOr<std::shared_ptr<Tls>> tls = Tls::Load(files);
    if (!tls.ok()) return tls.status();
    const std::string file = token.empty() ? "" : Write("token", token);
    Client client(other_kind_, to, {.label = "test", .tls = *tls, .bearer_token_file = file});
    EXPECT_TRUE(client.log.Await([&] { return client.connected || !client.closed.empty(); }));
    return client.connected ? absl::OkStatus() : client.closed.front();
  }

  // Copies, because GoogleTest frees the parameter during exit().
  const TransportKind member_kind_ = GetParam().member;
  const TransportKind other_kind_ = GetParam().other;
};

// The tests that concern only the member, and those that wait until it reads its files again. They
// run on EqualPairs().
using TlsMemberTest = TlsPairTest;

}  // namespace tenure::net

#endif  // TENURE_TESTS_TRANSPORT_TLS_FIXTURE_H_
