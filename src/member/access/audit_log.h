// Writes the audit log (docs/operate/security.md, Audit log). Rate-limits the lines that clients
// can cause at will.
#ifndef TENURE_MEMBER_ACCESS_AUDIT_LOG_H_
#define TENURE_MEMBER_ACCESS_AUDIT_LOG_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "member/member_view.h"
#include "member/replies/requesters.h"
#include "tenure/shared_callback.h"

namespace tenure::member {

// Use this class only on the Loop's thread.
class AuditLog : private ReadingPart {
 public:
  // `sink` (MemberOptions::audit) receives each line as JSON. If it is null, nothing is written.
  AuditLog(const MemberView* host, SharedCallback<void(absl::string_view)> sink)
      : ReadingPart(host), sink_(std::move(sink)) {}

  bool enabled() const { return sink_ != nullptr; }

  struct Line {
    absl::string_view event;
    absl::string_view who;
    absl::string_view from;
    absl::string_view what;
    absl::string_view why;
    absl::string_view result = {};  // only for the event "result"
  };
  void Write(const Line& line) { Write(line, 0); }

  // A client's connection, or a port of the member's own process.
  using Source = std::pair<Requester::Kind, std::uint64_t>;
  // Writes the line of a request. A second one follows with its result, at the latest when its
  // source closes.
  void WriteRequest(Source source, std::uint64_t id, const Line& line);
  void OnReplies(Source source, absl::Span<const ClientReply> replies);
  void OnClosed(Source source);
  // Writes all that is still owed, because the member stops.
  void Flush();

  // Writes the line, or only counts it if there were too many such refusals in this second. The
  // limit is per client. `proved`: the client is authenticated. Unauthenticated clients on one host
  // count as one client.
  void WriteRefusal(const Line& line, bool proved);

  // The time to call WriteCountsIfDue(). The infinite future if no line was left out.
  Instant due() const { return left_out_ ? until_ : Instant::InfiniteFuture(); }
  void WriteCountsIfDue();

 private:
  struct Client {
    std::uint64_t written = 0;
    std::uint64_t left_out = 0;
    // Digests of the first distinct `why` texts in this second. Only for unauthenticated clients.
    std::vector<std::uint64_t> reasons;
  };
  // The refusals of one kind of event, such as "denied", in this second.
  struct Event {
    // Keyed by Line::who and the client's host. The host is empty for an authenticated client.
    std::map<std::pair<std::string, std::string>, Client> clients;
    // The lines written in this second, not counting each client's first line.
    std::uint64_t repeats = 0;
    std::uint64_t others = 0;  // refusals of clients that `clients` had no room for; only counted
  };

  struct Request {
    std::string who, from, what;
  };
  using Requests = std::map<std::pair<Source, std::uint64_t>, Request>;

  Requests::iterator WriteResult(Requests::iterator request, absl::string_view result,
                                 absl::string_view why);
  // For each client whose refusals were only counted, writes one line with their number. Then
  // resets all counts.
  void WriteCounts();
  bool Admit(Event& event, const Line& line, bool proved);
  void Write(const Line& line, std::uint64_t left_out);

  SharedCallback<void(absl::string_view)> sink_;
  Instant until_;  // the end of the second that `events_` counts
  std::map<std::string, Event> events_;
  bool left_out_ = false;
  Requests unanswered_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACCESS_AUDIT_LOG_H_
