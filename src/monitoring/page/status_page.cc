#include "monitoring/page/status_page.h"

#include <algorithm>
#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "monitoring/page/group_reads.h"
#include "monitoring/page/page_json.h"
#include "tenure/command.h"

namespace tenure::monitoring {
namespace {

constexpr std::uint32_t kRowsByDefault = 50;
constexpr std::uint32_t kRowsMax = 1000;

struct WebFile {
  absl::string_view name;
  const char* content;
};
// The files of src/monitoring/page/web.
constexpr WebFile kWebFiles[] = {
#include "web_files.inc"
};

const char* TypeOf(absl::string_view name) {
  if (absl::EndsWith(name, ".html")) return "text/html; charset=utf-8";
  if (absl::EndsWith(name, ".css")) return "text/css; charset=utf-8";
  if (absl::EndsWith(name, ".svg")) return "image/svg+xml";
  return "text/javascript; charset=utf-8";
}

// The policy lets the browser load only this server's files. It also forbids a script to turn a
// string into markup (https://www.w3.org/TR/CSP3/, https://www.w3.org/TR/trusted-types/).
PageResponse Respond(int status, const char* type, std::string body) {
  return {status,
          type,
          {{"Content-Security-Policy",
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
            "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
            "require-trusted-types-for 'script'; trusted-types 'none'"},
           {"X-Content-Type-Options", "nosniff"},
           {"X-Frame-Options", "DENY"},
           {"Cross-Origin-Resource-Policy", "same-origin"},
           {"Referrer-Policy", "no-referrer"},
           {"Cache-Control", "no-store"}},
          std::move(body)};
}

PageResponse RespondWithError(int status, absl::string_view message) {
  return Respond(status, "application/json", page::ErrorJson(message));
}

PageResponse RespondWithError(const absl::Status& error) {
  const int status = absl::IsInvalidArgument(error)    ? 400
                     : absl::IsPermissionDenied(error) ? 403
                     : absl::IsNotFound(error)         ? 404
                                                       : 503;
  return RespondWithError(status, error.message());
}

// A request's parameters. An absent one is empty or 0.
class Parameters {
 public:
  explicit Parameters(const std::map<std::string, std::string>& query) : query_(query) {}

  std::string Bytes(const char* name) const {
    const auto found = query_.find(name);
    return found == query_.end() ? "" : found->second;
  }
  std::int64_t Number(const char* name) {
    const std::string text = Bytes(name);
    std::int64_t number = 0;
    if (text.empty() || (absl::SimpleAtoi(text, &number) && number >= 0)) return number;
    status_ = absl::InvalidArgumentError(absl::StrCat("give '", name, "' as a number from 0"));
    return 0;
  }
  std::uint64_t Unsigned(const char* name) { return static_cast<std::uint64_t>(Number(name)); }
  std::uint32_t Limit() {
    const std::int64_t limit = std::min<std::int64_t>(Number("limit"), kRowsMax);
    return limit == 0 ? kRowsByDefault : static_cast<std::uint32_t>(limit);
  }
  // Not OK if a number was malformed.
  const absl::Status& status() const { return status_; }

 private:
  const std::map<std::string, std::string>& query_;
  absl::Status status_;
};

HistoryQuery HistoryQueryOf(Parameters& given) {
  const std::string name = given.Bytes("name");
  return {.name = name.empty() ? given.Bytes("prefix") : name,
          .by_prefix = name.empty(),
          .contains = given.Bytes("contains"),
          .since_unix_ms = given.Number("since_unix_ms"),
          .until_unix_ms = given.Number("until_unix_ms"),
          .newest_first = given.Number("newest_first") != 0,
          .after = given.Unsigned("after"),
          .limit = given.Limit(),
          .only_losses = given.Number("only_losses") != 0};
}

// No path leads to GetOperation, which has stored outcomes.
absl::StatusOr<Operation> ReadAt(absl::string_view path, Parameters& given) {
  if (path == "/api/status") return Operation(GetStatus{});
  if (path == "/api/sessions")
    return Operation(ListSessions{given.Unsigned("after"), given.Limit()});
  if (path == "/api/locks")
    return Operation(ListLocks{given.Bytes("after"), given.Limit(), given.Bytes("prefix")});
  if (path == "/api/lock") return Operation(GetLock{given.Bytes("name")});
  if (path == "/api/elections")
    return Operation(ListElections{given.Bytes("after"), given.Limit(), given.Bytes("prefix")});
  if (path == "/api/election") return Operation(GetElection{given.Bytes("name")});
  if (path == "/api/operations") {
    return Operation(
        ListAttempts{given.Bytes("after_scope"), given.Bytes("after_key"), given.Limit()});
  }
  if (path == "/api/values") {
    return Operation(
        ReadValues{given.Bytes("prefix"), /*by_prefix=*/true, given.Bytes("after"), given.Limit()});
  }
  if (path == "/api/history") return Operation(ReadHistory{HistoryQueryOf(given)});
  return absl::NotFoundError("there is no such path: the status page is at /");
}

PageResponse RespondWithReply(const absl::StatusOr<Reply>& reply) {
  if (!reply.ok()) return RespondWithError(reply.status());
  if (reply->code != ReplyCode::kOk)
    return RespondWithError(reply->code == ReplyCode::kInvalid ? 400 : 503, reply->message);
  return Respond(200, "application/json", page::ResultJson(reply->result));
}

using PageDone = absl::AnyInvocable<void(RenderPage) &&>;

void Refuse(absl::Status error, PageDone done) {
  std::move(done)([error = std::move(error)] { return RespondWithError(error); });
}

// A callback that takes a State, and answers with `json(state)`.
template <typename State, typename Json>
auto AnswerWith(Json json, PageDone done) {
  return [json, done = std::move(done)](absl::StatusOr<State> state) mutable {
    if (!state.ok()) return Refuse(state.status(), std::move(done));
    std::move(done)([json, state = *std::move(state)] {
      return Respond(200, "application/json", json(state));
    });
  };
}

void ServeGroups(Member& member, ClientIdentity who, Parameters& given, PageDone done) {
  const std::uint32_t limit = given.Limit();
  if (!given.status().ok()) return Refuse(given.status(), std::move(done));
  page::ReadGroups(member, std::move(who), given.Bytes("prefix"), given.Bytes("after"), limit,
                   AnswerWith<page::GroupStates>(&page::GroupsJson, std::move(done)));
}

void ServeGroup(Member& member, ClientIdentity who, Parameters& given, PageDone done) {
  const page::GroupRows rows{.members_from = given.Unsigned("members_from"),
                             .from = given.Unsigned("from"),
                             .only_unowned = given.Number("unowned") != 0,
                             .limit = given.Limit()};
  if (!given.status().ok()) return Refuse(given.status(), std::move(done));
  const auto json = [rows](const page::GroupState& state) { return page::GroupJson(state, rows); };
  page::ReadGroup(member, std::move(who), given.Bytes("name"),
                  AnswerWith<page::GroupState>(json, std::move(done)));
}

}  // namespace

void ServeStatusPage(Member& member, PageRequest request,
                     absl::AnyInvocable<void(RenderPage) &&> done) {
  if (request.path == "/") request.path = "/index.html";
  for (const WebFile& file : kWebFiles) {
    if (request.path != absl::StrCat("/", file.name)) continue;
    return std::move(done)([&file] { return Respond(200, TypeOf(file.name), file.content); });
  }
  Parameters given(request.query);
  if (request.path == "/api/groups")
    return ServeGroups(member, std::move(request.who), given, std::move(done));
  if (request.path == "/api/group")
    return ServeGroup(member, std::move(request.who), given, std::move(done));
  absl::StatusOr<Operation> read = ReadAt(request.path, given);
  if (absl::Status error = read.ok() ? given.status() : read.status(); !error.ok())
    return Refuse(std::move(error), std::move(done));
  member.ReadLocally(
      *std::move(read), std::move(request.who),
      [done = std::move(done)](absl::StatusOr<Reply> reply) mutable {
        std::move(done)([reply = std::move(reply)] { return RespondWithReply(reply); });
      });
}

}  // namespace tenure::monitoring
