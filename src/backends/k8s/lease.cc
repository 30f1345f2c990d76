#include "backends/k8s/lease.h"

#include <algorithm>
#include <limits>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "tenure/idempotency.h"

namespace tenure::k8s {
namespace {

using Json = nlohmann::json;

constexpr char kAnnotation[] = "tenure/hold";
constexpr int kFormat = 1;
constexpr std::int64_t kTokensEnd = std::int64_t{1} << 53;

// Null unless `text` is a JSON object. Copying and printing recurse, so the depth has a limit.
Json ObjectOf(absl::string_view text) {
  bool too_deep = false;
  Json json = Json::parse(
      text.begin(), text.end(),
      [&](int depth, Json::parse_event_t /*event*/, Json& /*value*/) {
        return !(too_deep |= depth > 32);
      },
      /*allow_exceptions=*/false);
  return json.is_object() && !too_deep ? std::move(json) : Json();
}

// A field that is missing, or has another type, counts as empty.
const Json& Field(const Json& object, const char* name) {
  static const Json* const none = new Json();
  const auto field = object.find(name);
  return field == object.end() ? *none : *field;
}
std::string Text(const Json& object, const char* name) {
  const Json& field = Field(object, name);
  return field.is_string() ? field.get<std::string>() : "";
}
std::int64_t Number(const Json& object, const char* name) {
  const Json& field = Field(object, name);
  const std::int64_t number = field.is_number_integer() ? field.get<std::int64_t>() : 0;
  return number > 0 && number < kTokensEnd - 1 ? number : 0;
}
// Users' bytes need not be UTF-8, so the annotation escapes them as C does.
std::string Bytes(const Json& object, const char* name) {
  std::string bytes;
  return absl::CUnescape(Text(object, name), &bytes) ? bytes : "";
}
Json& ObjectIn(Json& object, const char* name) {
  if (!object[name].is_object()) object[name] = Json::object();
  return object[name];
}

std::string IdentityOf(const LockHolder& holder) {
  if (!holder.value.empty() && IsUtf8(holder.value)) return holder.value;
  if (holder.label.empty()) return absl::StrCat("session ", holder.session);
  return IsUtf8(holder.label) ? holder.label : absl::CHexEscape(holder.label);
}

// A duration is 32 bits wide. A holder that gives none gets the longest TTL.
std::int64_t DurationS(std::int64_t seconds) {
  return seconds == 0 ? kTtlMaxS : std::min<std::int64_t>(seconds, INT32_MAX);
}

Tenancy ForeignTenancy(const std::string& identity, std::int64_t transitions, std::int64_t ttl_s) {
  Tenancy tenancy{absl::StrCat(transitions, " ", identity), {}, DurationS(ttl_s)};
  // Session 0 would mean that nobody holds the Lease.
  if (!absl::SimpleHexAtoi(Fingerprint(tenancy.id).substr(0, 13), &tenancy.holder.session) ||
      tenancy.holder.session == 0)
    tenancy.holder.session = 1;
  tenancy.holder.label = tenancy.holder.value = identity;
  return tenancy;
}

absl::StatusOr<Lease> LeaseOf(const Json& json) {
  const Json &metadata = Field(json, "metadata"), &spec = Field(json, "spec");
  Lease lease{.uid = Text(metadata, "uid")};
  // Versions are numbers in every release, and ordered officially since 1.35. Safety needs only
  // their equality
  // (https://kubernetes.io/docs/reference/using-api/api-concepts/#resource-versions).
  if (lease.uid.empty() || !absl::SimpleAtoi(Text(metadata, "resourceVersion"), &lease.version))
    return absl::DataLossError("the answer is no Lease: is this Kubernetes' API server?");
  lease.object = json.dump();
  lease.record =
      absl::StrCat(lease.uid, spec.dump(), Text(Field(metadata, "annotations"), kAnnotation));
  absl::ParseTime(absl::RFC3339_full, Text(spec, "acquireTime"), &lease.acquired, nullptr);
  absl::ParseTime(absl::RFC3339_full, Text(spec, "renewTime"), &lease.renewed, nullptr);
  lease.assigned = !Text(spec, "strategy").empty();
  lease.transitions = std::min<std::int64_t>(Number(spec, "leaseTransitions"), INT32_MAX);

  const Json note = ObjectOf(Text(Field(metadata, "annotations"), kAnnotation));
  const std::string identity = Text(spec, "holderIdentity");
  const std::int64_t duration_s = Number(spec, "leaseDurationSeconds");
  // LeaderElector.release in client-go's tools/leaderelection/leaderelection.go writes this.
  lease.released_by_go = identity.empty() && duration_s == 1 && !Text(spec, "renewTime").empty();
  lease.token = Number(note, "token");
  const bool open = Number(note, "format") == kFormat && Field(note, "released") != true &&
                    Number(note, "session") != 0;
  // client-go keeps the annotation when it takes over, so the copies must match.
  lease.intact = open && !identity.empty() && Text(note, "identity") == identity &&
                 Number(note, "transitions") == lease.transitions;
  // Rule 10: the late release of an earlier client-go leader empties its successor's Lease.
  const bool wrongly_emptied =
      open && identity.empty() && lease.transitions <= Number(note, "transitions");
  if (lease.intact || wrongly_emptied) {
    lease.tenant = {Text(note, "id"),
                    {.session = static_cast<SessionId>(Number(note, "session")),
                     .token = lease.token,
                     .label = Bytes(note, "label"),
                     .value = Bytes(note, "value"),
                     .owner = Bytes(note, "owner")},
                    DurationS(std::max(Number(note, "ttl"), duration_s))};
  } else if (!identity.empty()) {
    lease.tenant = ForeignTenancy(identity, lease.transitions, duration_s);
  }
  return lease;
}

// The server refuses any other number of decimals (metav1.MicroTime).
std::string MicroTime(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", time, absl::UTCTimeZone());
}

// Rule 7: client-go compares records to the second, and would overlook a renewal in the same one
// (LeaseSpecToLeaderElectionRecord in client-go's leaselock.go).
void RaiseRenewTime(Json& spec, absl::Time now) {
  absl::Time last;
  if (absl::ParseTime(absl::RFC3339_full, Text(spec, "renewTime"), &last, nullptr) &&
      last < now + absl::Hours(24 * 365 * 100))
    now = std::max(now, last + absl::Seconds(1));
  spec["renewTime"] = MicroTime(now);
}

}  // namespace

absl::StatusOr<Lease> Lease::Parse(absl::string_view json) { return LeaseOf(ObjectOf(json)); }

std::string Lease::Empty(const std::string& name) {
  return Json{{"apiVersion", "coordination.k8s.io/v1"},
              {"kind", "Lease"},
              {"metadata", {{"name", name}}},
              {"spec", Json::object()}}
      .dump();
}

std::string Lease::Held(const Tenancy& tenancy, absl::Time now) const {
  Json json = ObjectOf(object);
  Json& spec = ObjectIn(json, "spec");
  std::int64_t count = transitions;
  if (IsHeldBy(tenancy.id)) {
    RaiseRenewTime(spec, now);
  } else {
    count = count == INT32_MAX ? 0 : count + 1;
    spec["acquireTime"] = MicroTime(now);
    spec["renewTime"] = MicroTime(now);
  }
  const LockHolder& holder = tenancy.holder;
  spec["holderIdentity"] = IdentityOf(holder);
  spec["leaseDurationSeconds"] = tenancy.ttl_s;
  spec["leaseTransitions"] = count;
  const Json note = {{"format", kFormat},
                     {"id", tenancy.id},
                     {"token", holder.token},
                     {"writes", tenancy.writes},
                     {"ttl", tenancy.ttl_s},
                     {"session", holder.session},
                     {"label", absl::CHexEscape(holder.label)},
                     {"value", absl::CHexEscape(holder.value)},
                     {"owner", absl::CHexEscape(holder.owner)},
                     {"identity", IdentityOf(holder)},
                     {"transitions", count}};
  ObjectIn(json["metadata"], "annotations")[kAnnotation] = note.dump();
  return json.dump();
}

std::string Lease::Released(absl::Time now) const {
  Json json = ObjectOf(object);
  Json& spec = ObjectIn(json, "spec");
  spec["holderIdentity"] = "";
  spec["renewTime"] = MicroTime(now);
  ObjectIn(json["metadata"], "annotations")[kAnnotation] =
      Json{{"format", kFormat}, {"token", token}, {"released", true}}.dump();
  return json.dump();
}

absl::StatusOr<WatchEvent> WatchEvent::Parse(absl::string_view line) {
  const Json event = ObjectOf(line);
  const std::string type = Text(event, "type");
  if (type != "ADDED" && type != "MODIFIED" && type != "DELETED")
    return absl::UnavailableError("the watch has ended");  // an ERROR, such as 410
  absl::StatusOr<Lease> lease = LeaseOf(Field(event, "object"));
  if (!lease.ok()) return lease.status();
  return WatchEvent{type == "DELETED" ? Lease{.version = lease->version} : *std::move(lease)};
}

std::string MessageOf(absl::string_view json) {
  std::string message = Text(ObjectOf(json), "message").substr(0, 500);
  std::ranges::replace_if(message, [](char each) { return !absl::ascii_isprint(each); }, '?');
  return message;
}

// https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#dns-subdomain-names
bool IsSubdomain(absl::string_view name) {
  for (const absl::string_view label : absl::StrSplit(name, '.')) {
    if (label.empty() || label.front() == '-' || label.back() == '-' ||
        label.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != label.npos)
      return false;
  }
  return name.size() <= 253;
}

std::string LeaseName(absl::string_view prefix, ObjectKind kind, absl::string_view name) {
  const bool election = kind == ObjectKind::kElection;
  if (std::string plain = absl::StrCat(prefix, name); election && IsSubdomain(plain)) return plain;
  const char* const word = election ? "election-" : "lock-";
  std::string readable = absl::AsciiStrToLower(name.substr(0, 60));
  std::ranges::replace_if(readable, [](char each) { return !absl::ascii_isalnum(each); }, '-');
  return absl::StrCat(prefix, word, readable, "-",
                      Fingerprint(absl::StrCat(word, name)).substr(0, 32));
}

}  // namespace tenure::k8s
