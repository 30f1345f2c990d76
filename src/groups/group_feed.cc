#include "groups/group_feed.h"

#include <algorithm>
#include <tuple>

namespace tenure::groups_internal {
namespace {

constexpr absl::Duration kPageTimeout = absl::Seconds(5);

absl::Status FeedIsGone() { return absl::CancelledError("the group's observer was destroyed"); }

}  // namespace

void GroupFeed::Next(absl::Duration wait, const std::stop_token& cancel, Done done) {
  if (must_list_) return List(kPageTimeout, std::move(done));
  observer_.Next(wait, cancel,
                 [weak = weak_from_this(), wait, cancel,
                  done = std::move(done)](absl::StatusOr<News> news) mutable {
                   if (!news.ok()) return std::move(done)(news.status());
                   const std::shared_ptr<GroupFeed> self = weak.lock();
                   if (self == nullptr) return std::move(done)(FeedIsGone());
                   self->OnNews(*std::move(news), wait, cancel, std::move(done));
                 });
}

void GroupFeed::OnNews(News news, absl::Duration wait, const std::stop_token& cancel, Done done) {
  GroupUpdate update;
  while (true) {
    must_list_ |= news.initial || news.gap;
    update.revision = news.change.revision;
    if (!must_list_ && !IsListed(news.change)) update.changes.push_back(std::move(news.change));
    if (!std::exchange(news.more, false)) break;
    // After News::more, the callback runs inside this call, with a change.
    observer_.Next(absl::ZeroDuration(),
                   [&news](absl::StatusOr<News> next) { news = *std::move(next); });
  }
  if (must_list_ || update.changes.empty()) return Next(wait, cancel, std::move(done));
  std::move(done)(std::move(update));
}

void GroupFeed::List(absl::Duration timeout, Done done) {
  pages_.clear();
  ListNextPage({.whole = true}, timeout, std::move(done));
}

void GroupFeed::ListNextPage(GroupUpdate update, absl::Duration timeout, Done done) {
  HolderQuery query{.name = prefix_, .by_prefix = true};
  if (!pages_.empty()) {
    query.after_lock = pages_.back().lock;
    query.after_token = pages_.back().token;
  }
  coordinator_.ListHolders(
      std::move(query), timeout,
      [weak = weak_from_this(), update = std::move(update), timeout,
       done = std::move(done)](absl::StatusOr<HolderList> page) mutable {
        if (!page.ok()) return std::move(done)(page.status());
        const std::shared_ptr<GroupFeed> self = weak.lock();
        if (self == nullptr) return std::move(done)(FeedIsGone());
        const bool more = page->more && !page->holders.empty();
        self->pages_.push_back({more ? page->holders.back().lock : "",
                                more ? page->holders.back().holder.token : 0, page->revision});
        update.Add(*std::move(page));
        if (more) return self->ListNextPage(std::move(update), timeout, std::move(done));
        self->must_list_ = false;
        std::move(done)(std::move(update));
      });
}

bool GroupFeed::IsListed(const Change& change) const {
  if (pages_.empty() || change.revision > pages_.back().revision) return false;
  // A page can end among the holders of a semaphore. An exclusive lock is on one page, whatever its
  // token.
  const Revision token = change.permits == 0 ? 0 : change.token;
  const auto page = std::find_if(pages_.begin(), pages_.end() - 1, [&](const Page& each) {
    return std::tie(change.lock, token) <= std::tie(each.lock, each.token);
  });
  return change.revision <= page->revision;
}

}  // namespace tenure::groups_internal
