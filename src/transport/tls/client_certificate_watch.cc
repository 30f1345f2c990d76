#include "transport/tls/client_certificate_watch.h"

#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "protocol/conditions/texts.h"
#include "transport/tls/certificate.h"

namespace tenure::net {

std::string ClientCertificateWatch::Fault() const {
  const absl::Time now = absl::Now();  // wall-clock: certificates state their lifetime in dates
  return ExpiresSoon(tls_->content()->own.chain, now);
}

void ClientCertificateWatch::Check(Instant now) {
  if (!now.Reached(check_at_)) return;
  check_at_ = now + absl::Minutes(1);
  if (!Fault().empty()) tls_->Refresh();  // the next connection would use a renewed file
  std::vector<Condition> why;
  if (const std::string fault = Fault(); !fault.empty())
    why.push_back(conditions::ClientCertificateExpires(tls_->files().cert, fault));
  const CauseTracker::Step news = tracker_.Update(why, now);
  if (news == CauseTracker::Step::kReport) {
    log_({.level = LogRecord::Level::kWarning,
          .message = why.front().message,
          .fields = {{"event", "client_certificate_expires"}, {"path", tls_->files().cert}}});
  } else if (news == CauseTracker::Step::kEnded) {
    log_({.message = "the client has a new certificate",
          .fields = {{"event", "client_certificate_renewed"}, {"path", tls_->files().cert}}});
  }
}

}  // namespace tenure::net
