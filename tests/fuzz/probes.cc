// Fuzzes what a probe or a browser sends: gRPC's HealthCheckRequest, and the parts of an HTTP
// request that libevent does not parse.
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "google/protobuf/unknown_field_set.h"
#include "tests/fuzz/target.h"
#include "transport/health_request.h"

#ifdef TENURE_WITH_LIBEVENT
#include "monitoring/http/http_request.h"
#endif

namespace tenure::fuzz {
namespace {

std::vector<std::string> ProbeSeeds() {
  return {"\x0a\x08liveness", "\x10\x81\x01\x0a\x01z\x1dwxyz", "probe&name=a%00+%26&limit=5",
          "Bearer secret",    "Basic YW55OnNlY3JldA==",        "[::1]"};
}

// Compares with protobuf's parser, except for groups, which proto3 lacks.
void ReadHealthRequest(absl::string_view input) {
  using google::protobuf::UnknownField;
  const auto service = net::HealthServiceIn(input);
  google::protobuf::UnknownFieldSet fields;
  std::string encoded;
  if (!fields.ParseFromString(std::string(input)) || !fields.SerializeToString(&encoded)) return;
  std::string expected;
  for (int i = 0; i < fields.field_count(); ++i) {
    const UnknownField& field = fields.field(i);
    if (field.type() == UnknownField::TYPE_GROUP) return;
    if (field.number() == 1 && field.type() == UnknownField::TYPE_LENGTH_DELIMITED)
      expected = field.length_delimited();
  }
  Require(encoded != input || service == expected, "protobuf reads the same service");
}

void ReadProbe(absl::string_view input) {
  ReadHealthRequest(input);
#ifdef TENURE_WITH_LIBEVENT
  (void)monitoring::ParseQuery(input);
  (void)monitoring::TokenIn(input);
  (void)monitoring::NeedsNoNameServer(input);
  std::string query = "k=";
  for (const char byte : input) absl::StrAppend(&query, "%", absl::BytesToHexString({&byte, 1}));
  Require(monitoring::ParseQuery(query)["k"] == input, "a query's value round-trips");
#endif
}

}  // namespace

const Target kProbes = {"probes", ProbeSeeds, ReadProbe};

}  // namespace tenure::fuzz
