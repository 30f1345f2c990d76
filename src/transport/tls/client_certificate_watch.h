// Warns before a client's certificate expires. A member has TlsWatch for that.
#ifndef TENURE_TRANSPORT_TLS_CLIENT_CERTIFICATE_WATCH_H_
#define TENURE_TRANSPORT_TLS_CLIENT_CERTIFICATE_WATCH_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "protocol/conditions/cause_tracker.h"
#include "tenure/log_record.h"
#include "transport/tls/tls.h"

namespace tenure::net {

// All connections of a client share one. Not thread-safe.
class ClientCertificateWatch {
 public:
  using Log = std::function<void(const LogRecord&)>;

  ClientCertificateWatch(std::shared_ptr<const Tls> tls, Log log)
      : tls_(std::move(tls)), log_(std::move(log)) {}

  // Call it from time to time. It reads the files, as each dial does, but at most once a minute,
  // and only while the certificate in use expires soon.
  void Check(Instant now);

 private:
  std::string Fault() const;

  const std::shared_ptr<const Tls> tls_;
  const Log log_;
  Instant check_at_;
  CauseTracker tracker_{absl::Hours(1)};  // it can last for weeks
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_TLS_CLIENT_CERTIFICATE_WATCH_H_
