#include "transport/tls/tls_channel.h"

#include <openssl/err.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/host_port.h"
#include "base/require.h"
#include "transport/net/resolver.h"

namespace tenure::net {
namespace {

// The application protocols of the handshake (ALPN, RFC 7301): only HTTP/2.
constexpr unsigned char kProtocols[] = {2, 'h', '2'};

// Empties this thread's queue of OpenSSL's errors, and returns the first one.
absl::Status TakeSslError() {
  const auto error = ERR_peek_error();
  ERR_clear_error();
  const char* const reason = error == 0 ? nullptr : ERR_reason_error_string(error);
  return absl::UnavailableError(reason == nullptr ? "closed the connection" : reason);
}

TlsChannel::Context NewContext(const SSL_METHOD* method) {
  TlsChannel::Context context(SSL_CTX_new(method));
  // The groups for the key exchange stay those of the host's openssl.cnf.
  if (context == nullptr || SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION) != 1 ||
      SSL_CTX_set_max_proto_version(context.get(), TLS1_3_VERSION) != 1 ||
      SSL_CTX_set_num_tickets(context.get(), 0) != 1) {
    return nullptr;
  }
  // No resumption: each connection presents its certificate.
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  return context;
}

void AppendShared(X509* certificate, Chain* chain) { chain->push_back(Shared(certificate)); }

void AppendShared(STACK_OF(X509) * certificates, Chain* chain) {
  for (int i = 0; i < sk_X509_num(certificates); ++i)
    AppendShared(sk_X509_value(certificates, i), chain);
}

int VerifyServer(X509_STORE_CTX* check, void* dial) {
  Chain presented;  // the server's certificate, then its issuers
  AppendShared(X509_STORE_CTX_get0_untrusted(check), &presented);
  if (static_cast<TlsDial*>(dial)->Verify(presented).ok()) return 1;
  X509_STORE_CTX_set_error(check, X509_V_ERR_APPLICATION_VERIFICATION);
  return 0;
}

int ChooseHttp2(SSL* /*ssl*/, const unsigned char** chosen, unsigned char* chosen_size,
                const unsigned char* offered, unsigned offered_size, void* /*argument*/) {
  unsigned char* found = nullptr;
  if (SSL_select_next_proto(&found, chosen_size, kProtocols, sizeof(kProtocols), offered,
                            offered_size) != OPENSSL_NPN_NEGOTIATED) {
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  }
  *chosen = found;
  return SSL_TLSEXT_ERR_OK;
}

}  // namespace

TlsChannel::Context TlsChannel::NewServerContext() {
  Context context = NewContext(TLS_server_method());
  if (context == nullptr) return nullptr;
  // The handshake still proves that the client has the certificate's key.
  SSL_CTX_set_cert_verify_callback(
      context.get(), [](X509_STORE_CTX*, void*) { return 1; }, nullptr);
  SSL_CTX_set_alpn_select_cb(context.get(), ChooseHttp2, nullptr);
  return context;
}

absl::StatusOr<std::unique_ptr<TlsChannel>> TlsChannel::ForServer(SSL_CTX* context,
                                                                  const Tls& tls) {
  std::unique_ptr<TlsChannel> channel(new TlsChannel());
  if (absl::Status begun = channel->Begin(context, tls); !begun.ok()) return begun;
  SSL_set_accept_state(channel->ssl_.get());
  return channel;
}

absl::StatusOr<std::unique_ptr<TlsChannel>> TlsChannel::ForClient(std::shared_ptr<TlsDial> dial,
                                                                  const std::string& host) {
  const Context context = NewContext(TLS_client_method());
  if (context == nullptr) return TakeSslError();
  SSL_CTX_set_cert_verify_callback(context.get(), VerifyServer, dial.get());
  std::unique_ptr<TlsChannel> channel(new TlsChannel());
  if (absl::Status begun = channel->Begin(context.get(), dial->tls()); !begun.ok()) return begun;
  channel->dial_ = std::move(dial);
  SSL* const ssl = channel->ssl_.get();
  // Unlike most of OpenSSL's functions, this one returns 0 on success.
  if (SSL_set_alpn_protos(ssl, kProtocols, sizeof(kProtocols)) != 0) return TakeSslError();
  if (!IsIpAddress(host) && SSL_set_tlsext_host_name(ssl, TlsNameOf(host).c_str()) != 1)
    return TakeSslError();
  SSL_set_connect_state(ssl);
  return channel;
}

absl::Status TlsChannel::Begin(SSL_CTX* context, const Tls& tls) {
  ssl_.reset(SSL_new(context));
  BIO* const bio = ssl_ == nullptr ? nullptr : BIO_new(Method());
  if (bio == nullptr) return TakeSslError();
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  const std::shared_ptr<const TlsContent> content = tls.content();
  const KeyPair& own = content->own;
  if (own.chain.empty()) return absl::OkStatus();  // a client with a bearer token
  const bool taken = SSL_use_certificate(ssl_.get(), own.chain.front().get()) == 1 &&
                     SSL_use_PrivateKey(ssl_.get(), own.key.get()) == 1 &&
                     std::all_of(own.chain.begin() + 1, own.chain.end(), [&](const auto& issuer) {
                       return SSL_add1_chain_cert(ssl_.get(), issuer.get()) == 1;
                     });
  if (taken) return absl::OkStatus();
  return absl::PermissionDeniedError(
      absl::StrCat("OpenSSL refuses tls_cert or tls_key: ", TakeSslError().message()));
}

const BIO_METHOD* TlsChannel::Method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "tenure");
    Require(made != nullptr, "OpenSSL gets memory");
    BIO_meth_set_read(made, [](BIO* bio, char* to, int room) {
      absl::string_view& input = static_cast<TlsChannel*>(BIO_get_data(bio))->input_;
      BIO_clear_retry_flags(bio);
      if (input.empty()) {
        BIO_set_retry_read(bio);
        return -1;
      }
      const std::size_t size = input.copy(to, static_cast<std::size_t>(room));
      input.remove_prefix(size);
      return static_cast<int>(size);
    });
    BIO_meth_set_write(made, [](BIO* bio, const char* bytes, int size) {
      static_cast<TlsChannel*>(BIO_get_data(bio))
          ->output_->append(bytes, static_cast<std::size_t>(size));
      return size;
    });
    // NOLINTNEXTLINE(google-runtime-int): OpenSSL's type
    BIO_meth_set_ctrl(
        made, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  return method;
}

absl::Status TlsChannel::Decrypt(absl::string_view received, absl::Span<char> scratch,
                                 absl::FunctionRef<absl::Status(absl::string_view)> on_plain,
                                 std::string* to_send) {
  input_ = received;
  output_ = to_send;
  // SSL_get_error(3) needs an empty queue of errors. A caller's thread may have some of its own.
  ERR_clear_error();
  absl::Status status;
  do {
    std::size_t size = 0;
    const int read = SSL_read_ex(ssl_.get(), scratch.data(), scratch.size(), &size);
    established_ = established_ || SSL_is_init_finished(ssl_.get()) != 0;
    if (read != 1) {
      const int error = SSL_get_error(ssl_.get(), read);
      if (error == SSL_ERROR_WANT_READ) break;
      ended_ |= error != SSL_ERROR_ZERO_RETURN;
      status = TakeSslError();
      break;
    }
    status = on_plain({scratch.data(), size});
  } while (status.ok() && (!input_.empty() || SSL_has_pending(ssl_.get()) != 0));
  input_ = {};
  return status;
}

absl::Status TlsChannel::Encrypt(absl::string_view plain, std::string* to_send) {
  Require(established_, "data follows the TLS handshake");
  output_ = to_send;
  std::size_t written = 0;
  // The BIO takes everything, so a write is never partial.
  if (SSL_write_ex(ssl_.get(), plain.data(), plain.size(), &written) == 1) return absl::OkStatus();
  ended_ = true;
  return TakeSslError();
}

void TlsChannel::SayGoodbye(std::string* to_send) {
  if (!established_ || std::exchange(ended_, true)) return;
  output_ = to_send;
  if (SSL_shutdown(ssl_.get()) < 0) ERR_clear_error();
}

Chain TlsChannel::presented() const {
  Chain chain;
  X509* const own = SSL_get0_peer_certificate(ssl_.get());
  if (own == nullptr) return chain;
  AppendShared(own, &chain);
  // On a server, this stack lacks the client's own certificate (SSL_get_peer_cert_chain(3)).
  AppendShared(SSL_get_peer_cert_chain(ssl_.get()), &chain);
  return chain;
}

}  // namespace tenure::net
