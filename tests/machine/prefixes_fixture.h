// A test fixture that lists and observes locks by prefix.
#ifndef TENURE_TESTS_MACHINE_PREFIXES_FIXTURE_H_
#define TENURE_TESTS_MACHINE_PREFIXES_FIXTURE_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "fixture.h"

namespace tenure::machine {

class PrefixFixture : public MachineTest {
 protected:
  using Names = std::vector<std::string>;

  void SetUp() override { StartWith({}); }
  void StartWith(const Limits& limits) {
    Start({.machine_version = kNewestMachineVersion, .limits = limits});
  }

  // Runs a command that acknowledges all earlier replies, so that the session keeps none.
  Reply Send(Client& client, Operation operation) {
    client.acknowledged_through = client.last;
    Command command = client.Next(std::move(operation));
    command.machine_version = VersionFor(command.operation);
    return Execute(command);
  }
  static AcquireLock Permits(const std::string& name, std::uint64_t permits) {
    return {name, 0, "", LockMode::kPermits, permits, 100'000};
  }
  static Observe Under(const std::string& prefix, Revision after) {
    return {ObjectKind::kLock, prefix, after, /*by_prefix=*/true};
  }

  HolderList Page(const HolderQuery& query) const {
    return std::get<HolderList>(machine.Query(ListHolders{query}).result);
  }
  // The live holders of all pages.
  std::vector<ListedHolder> AllPages(HolderQuery query) const {
    std::vector<ListedHolder> all;
    for (int pages = 0; pages < 1000; ++pages) {
      const HolderList page = Page(query);
      for (const ListedHolder& listed : page.holders) {
        if (listed.holder.session != 0) all.push_back(listed);
        query.after_lock = listed.lock;
        query.after_token = listed.holder.token;
      }
      if (!page.more) return all;
    }
    ADD_FAILURE() << "the pages do not end";
    return all;
  }
  // The names of the locks of holders or of changes.
  template <typename T>
  static Names LocksOf(const std::vector<T>& entries) {
    Names names;
    for (const T& entry : entries) names.push_back(entry.lock);
    return names;
  }
};

}  // namespace tenure::machine

#endif  // TENURE_TESTS_MACHINE_PREFIXES_FIXTURE_H_
