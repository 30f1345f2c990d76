#include "tests/etcd_sim/fake_watches.h"

#include <algorithm>
#include <variant>

#include "backends/etcd/schema/coding.h"

namespace tenure::etcd {

void FakeWatches::OnRequest(const std::shared_ptr<FakeCall>& call, const std::string& client,
                            const WatchRequest& request) {
  if (call->over()) return;
  auto stream = std::find_if(streams_.begin(), streams_.end(),
                             [&call](const Stream& one) { return one.call == call; });
  if (stream == streams_.end()) stream = streams_.insert(stream, {call, client});
  if (const auto* const cancel = std::get_if<WatchCancel>(&request.request)) {
    if (stream->cursors.erase(cancel->watch_id) > 0)
      call->Respond(Encode(WatchResponse{.watch_id = cancel->watch_id, .canceled = true}));
    return;
  }
  const auto& create = std::get<WatchCreate>(request.request);
  stream->cursors[create.watch_id] = {
      create, create.start_revision != 0 ? create.start_revision : store_.revision() + 1};
  call->Respond(Encode(WatchResponse{.watch_id = create.watch_id, .created = true}));
  CatchUp();
}

void FakeWatches::CatchUp() {
  streams_.remove_if([](const Stream& stream) { return stream.call->over(); });
  for (Stream& stream : streams_) {
    if (stalled_ || !is_current_(stream.call->member())) continue;
    for (auto it = stream.cursors.begin(); it != stream.cursors.end();)
      it = Report(stream, it->second) ? std::next(it) : stream.cursors.erase(it);
  }
}

void FakeWatches::Break(int member) {
  for (const Stream& stream : streams_) {
    if (member < 0 || stream.call->member() == member)
      stream.call->End(absl::UnavailableError("etcdserver: no leader"));
  }
}

void FakeWatches::SetStalled(bool stalled) {
  stalled_ = stalled;
  CatchUp();
}

bool FakeWatches::Report(const Stream& stream, Cursor& cursor) const {
  if (cursor.next > store_.revision()) return true;
  WatchResponse response{.watch_id = cursor.asked.watch_id};
  if (cursor.next < store_.compacted()) {
    response.canceled = true;
    response.compact_revision = store_.compacted();
  }
  for (auto it = store_.log().lower_bound(cursor.next);
       !response.canceled && it != store_.log().end(); ++it) {
    for (const Event& event : it->second.events) {
      if (!Contains(cursor.asked.keys, event.kv.key)) continue;
      // etcd 3.4 loses a deletion at the compacted revision.
      if (event.deleted && it->first == store_.compacted()) continue;
      if (cursor.asked.start_revision == 0 && drops != nullptr && drops(stream.client, event))
        continue;
      response.events.push_back(event);
    }
  }
  cursor.next = store_.revision() + 1;
  if (response.canceled || !response.events.empty()) stream.call->Respond(Encode(response));
  return !response.canceled;
}

}  // namespace tenure::etcd
