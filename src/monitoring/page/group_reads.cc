#include "monitoring/page/group_reads.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "groups/group_names.h"
#include "tenure/command.h"
#include "tenure/limits.h"

namespace tenure::monitoring::page {
namespace {

using groups_internal::GroupNames;

// Enough for kPartitionsMax partitions with values of 4 KiB.
constexpr std::uint32_t kReadsPerGroup = 400;
// Enough for 15,000 members with short values.
constexpr std::uint32_t kReadsOfMembers = 32;
// A list begins no further group after this many reads, or after this many holders.
constexpr std::uint32_t kReadsPerList = 300;
constexpr std::size_t kHoldersPerList = 10'000;
// A list has the owners of the groups with at most this many partitions.
constexpr std::uint32_t kListedPartitionsMax = 1024;
constexpr std::uint32_t kReadsPerListedGroup = kReadsOfMembers + 8;
// The holders that a list looks at in one read, to find the next group.
constexpr std::uint32_t kHoldersPerSearch = 16;

// The reads of one request, one after the other.
class Reader : public std::enable_shared_from_this<Reader> {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<GroupStates>) &&>;

  Reader(Member& member, ClientIdentity who, Done done)
      : member_(member), who_(std::move(who)), done_(std::move(done)) {}

  void ReadOne(GroupNames names) { BeginGroup(std::move(names)); }

  void ReadList(HolderQuery search, std::uint32_t limit) {
    search_ = std::move(search);
    limit_ = limit;
    Ask(search_, &Reader::OnSearch);
  }

 private:
  bool lists() const { return limit_ != 0; }
  GroupState& group() { return result_.groups.back(); }
  bool WantsOwners() { return !lists() || group().partitions <= kListedPartitionsMax; }

  // Only a successful read leads to another. It shows that the member has not stopped, and a member
  // waits for its Loop when it stops. So `member_` still exists.
  void Ask(HolderQuery query, void (Reader::*then)(HolderList)) {
    ++reads_;
    member_.ReadLocally(ListHolders{std::move(query)}, who_,
                        [self = shared_from_this(), then](absl::StatusOr<Reply> reply) {
                          self->OnReply(std::move(reply), then);
                        });
  }

  void OnReply(absl::StatusOr<Reply> reply, void (Reader::*then)(HolderList)) {
    if (!reply.ok()) return std::move(done_)(reply.status());
    auto* const page = std::get_if<HolderList>(&reply->result);
    if (reply->code != ReplyCode::kOk || page == nullptr) {
      return std::move(done_)(reply->code == ReplyCode::kInvalid
                                  ? absl::InvalidArgumentError(reply->message)
                                  : absl::UnavailableError(reply->message));
    }
    holders_ += page->holders.size();
    (this->*then)(std::move(*page));
  }

  void OnSearch(HolderList page) {  // NOLINT(performance-unnecessary-value-param): as Ask wants
    const auto found = std::ranges::find_if(
        page.holders, [](const auto& each) { return !GroupNames::GroupOf(each.lock).empty(); });
    const bool has_group = found != page.holders.end();
    if (!has_group && !page.more) return Finish();
    if (!has_group) search_.after_lock = page.holders.back().lock;
    if (result_.groups.size() == limit_ || reads_ >= kReadsPerList || holders_ >= kHoldersPerList) {
      result_.next = search_.after_lock;
      return Finish();
    }
    if (!has_group) return Ask(search_, &Reader::OnSearch);
    BeginGroup(GroupNames(GroupNames::GroupOf(found->lock)));
  }

  void BeginGroup(GroupNames names) {
    names_ = std::move(names);
    result_.groups.push_back({groups_internal::GroupView(names_)});
    // All holders of `size` have the same value.
    Ask({.name = names_.size(), .limit = 1}, &Reader::OnSize);
  }

  void OnSize(HolderList page) {
    std::uint32_t partitions = 0;
    if (page.holders.empty() || !absl::SimpleAtoi(page.holders[0].holder.value, &partitions) ||
        partitions == 0 || partitions > kPartitionsMax) {
      // No process is in the group.
      group().has_members = group().has_owners = true;
      if (lists()) result_.groups.pop_back();
      return EndGroup();
    }
    group().partitions = partitions;
    if (WantsOwners()) Take(std::move(page));
    query_ = {.name = names_.members_and_notes(), .by_prefix = true};
    Ask(query_, &Reader::OnMembers);
  }

  void OnMembers(HolderList page) {
    if (Take(std::move(page)))
      return group().reads < kReadsOfMembers ? Ask(query_, &Reader::OnMembers) : EndGroup();
    group().has_members = true;
    if (!WantsOwners()) return EndGroup();
    query_ = {.name = names_.prefix(), .by_prefix = true};
    Ask(query_, &Reader::OnOwners);
  }

  void OnOwners(HolderList page) {
    // The colon follows the digits. So the partitions sort before this, and `members` after it.
    const std::string end = names_.prefix() + ":";
    if (std::erase_if(page.holders, [&](const auto& each) { return each.lock >= end; }) > 0)
      page.more = false;
    for (ListedHolder& listed : page.holders) std::string().swap(listed.holder.value);
    group().has_owners = !Take(std::move(page));
    if (group().has_owners || group().reads >= (lists() ? kReadsPerListedGroup : kReadsPerGroup))
      return EndGroup();
    Ask(query_, &Reader::OnOwners);
  }

  // Adds a page to the group. Returns true if more follows, and then moves `query_` there.
  bool Take(HolderList page) {
    const bool more = page.more;
    if (more) {
      query_.after_lock = page.holders.back().lock;
      query_.after_token = page.holders.back().holder.token;
    }
    groups_internal::GroupUpdate update;
    update.Add(std::move(page));
    group().view.Apply(std::move(update));
    ++group().reads;
    return more;
  }

  void EndGroup() {
    if (!lists()) return Finish();
    search_.after_lock = names_.end();
    Ask(search_, &Reader::OnSearch);
  }

  void Finish() { std::move(done_)(std::move(result_)); }

  Member& member_;
  const ClientIdentity who_;
  Done done_;
  GroupStates result_;
  std::uint32_t reads_ = 0;
  std::size_t holders_ = 0;
  // Of a list.
  HolderQuery search_;
  std::uint32_t limit_ = 0;
  // Of the current group.
  GroupNames names_{""};
  HolderQuery query_;
};

}  // namespace

void ReadGroup(Member& member, ClientIdentity who, const std::string& name,
               absl::AnyInvocable<void(absl::StatusOr<GroupState>) &&> done) {
  GroupNames names(name);
  if (absl::Status error = names.Check(); !error.ok()) return std::move(done)(std::move(error));
  auto unwrap = [done = std::move(done)](absl::StatusOr<GroupStates> states) mutable {
    if (!states.ok()) return std::move(done)(states.status());
    std::move(done)(std::move(states->groups.front()));
  };
  std::make_shared<Reader>(member, std::move(who), std::move(unwrap))->ReadOne(std::move(names));
}

void ReadGroups(Member& member, ClientIdentity who, const std::string& prefix, std::string after,
                std::uint32_t limit,
                absl::AnyInvocable<void(absl::StatusOr<GroupStates>) &&> done) {
  std::make_shared<Reader>(member, std::move(who), std::move(done))
      ->ReadList({.name = kGroupPrefix + prefix,
                  .by_prefix = true,
                  .after_lock = std::move(after),
                  .after_token = kNoLimit,
                  .limit = kHoldersPerSearch},
                 std::max<std::uint32_t>(limit, 1));
}

}  // namespace tenure::monitoring::page
