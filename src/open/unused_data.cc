#include "open/unused_data.h"

#include <unistd.h>

#include <algorithm>
#include <memory>

#include "base/missing_part.h"
#include "tenure/raft_types.h"
#ifdef TENURE_WITH_SQLITE
#include "storage/sqlite/inspect_directory.h"
#endif

namespace tenure {

bool HasDatabase(const std::string& data) {
  return !data.empty() && access((data + "/tenure.db").c_str(), F_OK) == 0;
}

bool RecordsRemoval(const Recovered& stored) {
  bool was_named = false;
  bool stays = false;
  const auto visit = [&](const std::shared_ptr<const raft::Configuration>& configuration) {
    if (configuration == nullptr) return;
    was_named |= configuration->Find(stored.self) != nullptr;
    stays = std::ranges::contains(configuration->voters, stored.self, &raft::Server::id) ||
            std::ranges::contains(configuration->learners, stored.self, &raft::Server::id);
  };
  visit(stored.trimmed_configuration);
  for (const raft::Entry& entry : stored.entries) {
    // A recovered cluster's first configuration may lack this member. That is no removal.
    if (entry.BeginsCluster()) was_named = false;
    visit(entry.configuration);
  }
  return was_named && !stays;
}

absl::StatusOr<std::string> NeededMemberIn(const std::string& data) {
  if (!HasDatabase(data)) return "";
#ifdef TENURE_WITH_SQLITE
  const absl::StatusOr<Recovered> stored = sqlite::InspectDirectory(data);
  if (!stored.ok()) return stored.status();
  return RecordsRemoval(*stored) ? "" : stored->self.name;
#else
  return MissingPart("SQLite");
#endif
}

}  // namespace tenure
