#include "testing/storage/difference.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace tenure::for_testing::storage_contract {
namespace {

// Long bytes are shown as their beginning, their size and a hash.
std::string Quoted(absl::string_view bytes) {
  constexpr std::size_t kShownBytes = 32;
  std::string text = absl::StrCat("'", absl::CHexEscape(bytes.substr(0, kShownBytes)), "'");
  if (bytes.size() <= kShownBytes) return text;
  const std::size_t hash = std::hash<std::string_view>()({bytes.data(), bytes.size()});
  return absl::StrCat(text, "... (", bytes.size(), " bytes, hash ", absl::Hex(hash), ")");
}

std::string Text(const std::shared_ptr<const raft::Configuration>& configuration) {
  if (configuration == nullptr) return "null";
  std::string text;
  for (const auto* part :
       {&configuration->voters, &configuration->voters_outgoing, &configuration->learners}) {
    text += "[";
    for (const raft::Server& server : *part) {
      absl::StrAppend(&text, server.id.ToString(), "=", server.address, " ");
    }
    text += "]";
  }
  for (const raft::Ancestor& ancestor : configuration->line) {
    absl::StrAppend(&text, " from ", ancestor.cluster.ToString(), "/", ancestor.term, "/",
                    ancestor.index);
  }
  return text;
}

std::string Position(Index index, Term term, std::int64_t stamp_ns,
                     const std::shared_ptr<const raft::Configuration>& configuration) {
  return absl::StrCat("index ", index, ", term ", term, ", stamp_ns ", stamp_ns, ", configuration ",
                      Text(configuration));
}

// The name and the value of each field. The length of a list comes before its elements.
std::vector<std::pair<std::string, std::string>> Fields(const Recovered& held) {
  std::vector<std::pair<std::string, std::string>> fields;
  const auto add = [&fields](std::string name, std::string value) {
    fields.emplace_back(std::move(name), std::move(value));
  };
  add("cluster", held.cluster.ToString());
  add("self", held.self.ToString());
  add("hard_state",
      absl::StrCat("term ", held.hard_state.term, ", vote ", held.hard_state.vote.ToString()));
  add("the last trimmed entry", Position(held.trimmed_through, held.trimmed_term,
                                         held.trimmed_stamp_ns, held.trimmed_configuration));
  const raft::SnapshotInfo& snapshot = held.snapshot;
  add("snapshot", absl::StrCat(Position(snapshot.index, snapshot.term, snapshot.stamp_ns,
                                        snapshot.configuration),
                               ", bytes ", snapshot.bytes));
  add("the number of entries", absl::StrCat(held.entries.size()));
  for (const raft::Entry& entry : held.entries) {
    add("an entry",
        absl::StrCat(Position(entry.index, entry.term, entry.stamp_ns, entry.configuration),
                     ", kind ", static_cast<int>(entry.kind), ", payload ",
                     Quoted(entry.payload == nullptr ? absl::string_view() : *entry.payload)));
  }
  add("the number of attestations", absl::StrCat(held.attested.size()));
  for (const raft::Attested& each : held.attested) {
    add("an attestation", absl::StrCat(each.who.ToString(), ", term ", each.term, ", vote ",
                                       each.vote.ToString(), ", match ", each.match_index, "/",
                                       each.match_term, ", applied ", each.applied));
  }
  return fields;
}

}  // namespace

std::string Difference(const Recovered& found, const Recovered& expected) {
  const auto is = Fields(found);
  const auto should = Fields(expected);
  const auto [a, b] = std::ranges::mismatch(is, should);
  if (a == is.end() || b == should.end()) return "";
  return absl::StrCat(a->first, " is {", a->second, "}, not {", b->second, "}");
}

std::string Difference(absl::string_view found, absl::string_view expected) {
  if (found == expected) return "";
  return absl::StrCat("the bytes are ", Quoted(found), ", not ", Quoted(expected));
}

}  // namespace tenure::for_testing::storage_contract
