#include "base/cluster_list.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/digest.h"
#include "base/host_port.h"
#include "base/tls_settings.h"

namespace tenure {
namespace {

constexpr std::size_t kMemberNameBytesMax = 64;

bool IsMemberName(absl::string_view name) {
  return !name.empty() && name.size() <= kMemberNameBytesMax &&
         std::ranges::all_of(name, [](char c) {
           return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_' ||
                  c == '.';
         });
}

// Whether the host is a loopback or wildcard address.
bool IsOwnMachine(absl::string_view address) {
  const absl::string_view host = HostPort(address).host_as_written;
  return host == "localhost" || absl::StartsWith(host, "127.") || host == "[::1]" ||
         host == "0.0.0.0" || host == "[::]";
}

}  // namespace

bool IsAddress(absl::string_view address) { return HostPort(address).IsAddress(); }

bool MayMove(absl::string_view from, absl::string_view to) {
  return to != from && IsAddress(to) && (!IsOwnMachine(to) || IsOwnMachine(from));
}

absl::StatusOr<std::vector<Peer>> ParseClusterList(absl::string_view text) {
  constexpr absl::string_view kShape = "write it as n1=host:port,n2=host:port,n3=host:port";
  std::vector<Peer> members;
  for (absl::string_view part : absl::StrSplit(text, ',')) {
    part = absl::StripAsciiWhitespace(part);
    const std::pair<absl::string_view, absl::string_view> pair =
        absl::StrSplit(part, absl::MaxSplits('=', 1));
    if (!absl::StrContains(part, '=')) {
      return absl::InvalidArgumentError(
          absl::StrCat("the cluster's list has \"", HideSecrets(part), "\" in it; ", kShape));
    }
    if (!IsMemberName(pair.first)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "\"", pair.first,
          "\" is not a valid member name: use 1 to 64 letters, digits, '-', '_' or '.'; ", kShape));
    }
    if (!IsAddress(pair.second)) {
      return absl::InvalidArgumentError(
          absl::StrCat("member ", pair.first, " has the address \"", HideSecrets(pair.second),
                       "\", which is not host:port with a port from 1 to 65535; ", kShape));
    }
    members.push_back({std::string(pair.first), std::string(pair.second)});
  }
  if (members.size() > kMembersMax) {
    return absl::InvalidArgumentError(absl::StrCat("the cluster's list has ", members.size(),
                                                   " members; at most ", kMembersMax,
                                                   " are supported"));
  }
  std::ranges::sort(members, {}, &Peer::name);
  for (std::size_t i = 0; i < members.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      if (members[i].name == members[j].name) {
        return absl::InvalidArgumentError(
            absl::StrCat("the cluster's list names ", members[i].name,
                         " twice: give each member a name of its own"));
      }
      if (members[i].address == members[j].address) {
        return absl::InvalidArgumentError(absl::StrCat(
            "the cluster's list gives ", members[j].name, " and ", members[i].name,
            " the same address ", members[i].address, ": give each an address of its own"));
      }
    }
  }
  return members;
}

std::string AddCommand(absl::string_view name, absl::string_view address) {
  return absl::StrCat("tenure member add ", name, "=", IsAddress(address) ? address : "ADDRESS");
}

std::uint64_t ClusterListDigest(absl::Span<const Peer> sorted) {
  Digest digest;
  for (const Peer& peer : sorted) {
    digest.Add(peer.name);
    digest.Add(peer.address);
  }
  return digest.value();
}

}  // namespace tenure
