#include "monitoring/http/routes.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "transport/tls/bearer_token.h"

namespace tenure::monitoring {
namespace {

// A rule for this prefix of names lets a client read the metrics.
constexpr char kMetricsPrefix[] = "__tenure/metrics";

absl::Status NoMember() {
  return absl::UnavailableError(
      "only a member has the page and checks rules, and none runs in this process now");
}

void RespondWith(HttpServer::Respond respond, PageResponse response) {
  std::move(respond)([response = std::move(response)]() mutable { return std::move(response); });
}

void Refuse(HttpServer::Respond respond, const absl::Status& why) {
  const int status = absl::IsUnauthenticated(why)    ? 401
                     : absl::IsPermissionDenied(why) ? 403
                     : absl::IsUnimplemented(why)    ? 501
                                                     : 503;
  PageResponse response = TextResponse(status, std::string(why.message()));
  if (status == 401) {
    // Basic makes a browser ask for the token.
    response.headers.emplace_back("WWW-Authenticate", R"(Basic realm="Tenure", charset="UTF-8")");
    response.headers.emplace_back("WWW-Authenticate", R"(Bearer realm="Tenure")");
  }
  RespondWith(std::move(respond), std::move(response));
}

PageResponse ProbeResponse(const ProbeAnswer& answer, const char* property) {
  std::string text = answer.passes ? "ok" : absl::StrCat("not ", property);
  if (!answer.reason.empty()) absl::StrAppend(&text, ": ", answer.reason);
  if (!answer.details.empty() && answer.details != answer.reason)
    absl::StrAppend(&text, "\n", answer.details);
  return TextResponse(answer.passes ? 200 : 503, text);
}

}  // namespace

void Routes::Serve(HttpRequest request, HttpServer::Load load, HttpServer::Respond respond) const {
  if (options_.require_tls && !request.tls) {
    // A kubelet takes a redirect for success.
    return RespondWith(std::move(respond),
                       TextResponse(400, "this member requires TLS: use https"));
  }
  if (request.path == "/livez")
    return RespondWith(std::move(respond), ProbeResponse(options_.health->Liveness(), "live"));
  if (request.path == "/readyz") return ServeReadiness(request, load, std::move(respond));
  if (load == HttpServer::Load::kHigh)
    return Refuse(std::move(respond), absl::UnavailableError("too many requests: try again"));
  absl::StatusOr<ClientIdentity> who = Identify(request);
  if (!who.ok()) return Refuse(std::move(respond), who.status());
  if (request.path == "/metrics") return ServeMetrics(*who, std::move(respond));
  PageRequest page = {std::move(request.path), std::move(request.query), *who};
  // The page checks the rules for its data. But its files also need a known client.
  if (!who->names.empty()) return ServePage(std::move(page), std::move(respond));
  CheckRules(*who, /*for_metrics=*/false,
             [this, page = std::move(page),
              respond = std::move(respond)](const absl::Status& allowed) mutable {
               if (!allowed.ok()) return Refuse(std::move(respond), allowed);
               ServePage(std::move(page), std::move(respond));
             });
}

// Metrics name no lock and no holder, so they are open on each address that the server listens on.
absl::Status Routes::CheckPlainText(const HttpRequest& request) const {
  const bool is_public = request.path == "/metrics" || options_.page_is_public;
  if (is_public && !options_.listens_on_loopback) return absl::OkStatus();
  if (!request.to_loopback) {
    return absl::PermissionDeniedError(
        "without a certificate, the page answers only on a loopback address: connect through a "
        "tunnel (docs/operate/metrics.md)");
  }
  if (!is_public && options_.local_users != nullptr) {
    if (absl::Status user = options_.local_users->Check(request.socket); !user.ok()) return user;
  }
  // DNS rebinding: a web site can point its own name at loopback, and read the answers. The browser
  // then sends that name as Host. A script cannot set Via
  // (https://fetch.spec.whatwg.org/#forbidden-request-header).
  if (request.has_via || NeedsNoNameServer(request.host) ||
      absl::EqualsIgnoreCase(request.host, options_.host)) {
    return absl::OkStatus();
  }
  return absl::PermissionDeniedError(
      "on loopback, Host must be localhost or an IP address; a proxy may add Via instead");
}

// Like Admission::AdmitClient in the transports, but CheckRules finds out whether a token is known.
absl::StatusOr<ClientIdentity> Routes::Identify(const HttpRequest& request) const {
  ClientIdentity who = {.address = request.remote};
  if (!request.tls) {
    if (absl::Status allowed = CheckPlainText(request); !allowed.ok()) return allowed;
    return who;
  }
  if (const std::string token = TokenIn(request.authorization); !token.empty())
    who.token_digest = net::DigestOf(token);
  // Verified for each request, so a revocation also applies to open connections.
  if (!request.presented.empty()) {
    const absl::StatusOr<net::Chain> chain = options_.tls->CheckClient(request.presented);
    if (!chain.ok()) return chain.status();
    who.names = net::ClientNames(chain->front().get());
    return who;
  }
  if (!options_.require_tls) return who;
  if (!options_.has_rules) return absl::PermissionDeniedError("present a client certificate");
  if (!who.token_digest.empty()) return who;
  return absl::UnauthenticatedError(
      "present a client certificate or a bearer token. In a browser, the token is the password");
}

// Checks that `who` has any rule, and if `for_metrics` one for kMetricsPrefix. `done` runs inside
// this call or on the member's Loop.
void Routes::CheckRules(const ClientIdentity& who, bool for_metrics, Checked done) const {
  if (!options_.has_rules) return std::move(done)(absl::OkStatus());
  // The list can be kUnavailable before the rules are checked, if the member has stopped, or after
  // that, if it has no state. The status, which is read second, fails only in the first case.
  const auto list_denied = std::make_shared<bool>(false);
  const bool asked = options_.health->WithMember([&](Member& member) {
    if (for_metrics) {
      member.ReadLocally(ListLocks{.limit = 1, .prefix = kMetricsPrefix}, who,
                         [list_denied](const absl::StatusOr<Reply>& list) {
                           *list_denied = absl::IsPermissionDenied(list.status());
                         });
    }
    member.ReadLocally(
        GetStatus{}, who,
        [list_denied, by_token = who.names.empty(),
         done = std::move(done)](const absl::StatusOr<Reply>& status) mutable {
          if (by_token && absl::IsPermissionDenied(status.status()))
            return std::move(done)(absl::UnauthenticatedError("no rule has this token"));
          std::move(done)(status.ok() && *list_denied
                              ? absl::PermissionDeniedError(absl::StrCat(
                                    "this needs the role observe for ", kMetricsPrefix))
                              : status.status());
        });
  });
  if (!asked) std::move(done)(NoMember());  // NOLINT(bugprone-use-after-move): not moved then
}

// Anyone gets the answer and a fixed reason. Only a client that may read the status gets details.
void Routes::ServeReadiness(const HttpRequest& request, HttpServer::Load load,
                            HttpServer::Respond respond) const {
  auto ask = [this, for_platform = request.query.contains("probe"),
              respond = std::move(respond)](const absl::Status& may_read) mutable {
    options_.readiness(for_platform, [detailed = may_read.ok(),
                                      respond = std::move(respond)](ProbeAnswer answer) mutable {
      if (!detailed) answer.details.clear();
      RespondWith(std::move(respond), ProbeResponse(answer, "ready"));
    });
  };
  if (load == HttpServer::Load::kHigh) return ask(absl::UnavailableError("too many requests"));
  const absl::StatusOr<ClientIdentity> who = Identify(request);
  if (!who.ok()) return ask(who.status());
  CheckRules(*who, /*for_metrics=*/false, std::move(ask));
}

void Routes::ServeMetrics(const ClientIdentity& who, HttpServer::Respond respond) const {
  CheckRules(who, /*for_metrics=*/true,
             [this, respond = std::move(respond)](absl::Status allowed) mutable {
               if (!options_.metrics) {
                 allowed.Update(absl::UnimplementedError(
                     "this build has no metrics: build it with prometheus-cpp-dev"));
               }
               if (!allowed.ok()) return Refuse(std::move(respond), allowed);
               std::move(respond)([this] {
                 return PageResponse{200,
                                     "text/plain; version=0.0.4; charset=utf-8",
                                     {{"Cache-Control", "no-store"}},
                                     options_.metrics()};
               });
             });
}

void Routes::ServePage(PageRequest request, HttpServer::Respond respond) const {
  const bool asked = options_.health->WithMember(
      [&](Member& member) { ServeStatusPage(member, std::move(request), std::move(respond)); });
  if (!asked) Refuse(std::move(respond), NoMember());  // NOLINT(bugprone-use-after-move): not moved
}

}  // namespace tenure::monitoring
