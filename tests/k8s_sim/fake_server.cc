#include "tests/k8s_sim/fake_server.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "backends/k8s/engine.h"

namespace tenure::k8s {

struct FakeServer::Exchange {
  Loop& loop;
  HttpRequest request;
  Sent sent;
  Fate fate;
  bool ended = false;
  absl::Duration last_arrival = absl::ZeroDuration();  // a connection keeps its order
};

class FakeServer::Client final : public Http {
 public:
  Client(FakeServer& server, for_testing::VirtualNode& node)
      : server_(server), name_(node.name()), loop_(node.loop()) {}

  TimerHandle Send(HttpRequest request) override {
    const std::string& path = request.path;
    const std::size_t start = request.on_line ? path.find("%3D") + 3 : path.rfind('/') + 1;
    const Sent sent{name_,
                    request.on_line        ? "watch"
                    : request.body.empty() ? "get"
                                           : "put",
                    path.substr(start, path.find('&', start) - start), request.body};
    server_.log.push_back(sent);
    const auto exchange = std::make_shared<Exchange>(
        Exchange{loop_, std::move(request), sent, server_.script ? server_.script(sent) : Fate()});
    server_.exchanges_.remove_if([](const auto& each) { return each->ended; });
    server_.exchanges_.push_back(exchange);
    int &dead = server_.dead_connections_[name_], &idle = server_.idle_connections_[name_];
    if (!exchange->request.new_connection && dead + idle > 0) {
      if (dead > 0) exchange->fate.there = absl::InfiniteDuration();
      --(dead > 0 ? dead : idle);
    }
    if (exchange->fate.there != absl::InfiniteDuration())
      server_.world_.After(exchange->fate.there,
                           [&server = server_, exchange] { server.Serve(exchange); });
    TimerHandle timeout = loop_.At(loop_.Now() + exchange->request.timeout, [exchange] {
      if (!std::exchange(exchange->ended, true))
        exchange->request.on_end(absl::DeadlineExceededError("timed out"));
    });
    return TimerHandle([exchange, timeout = std::move(timeout)] { exchange->ended = true; });
  }

 private:
  FakeServer& server_;
  const std::string name_;
  Loop& loop_;
};

std::unique_ptr<Http> FakeServer::HttpOf(for_testing::VirtualNode& node) {
  return std::make_unique<Client>(*this, node);
}

Coordinator FakeServer::Connect(for_testing::VirtualNode& node, absl::Duration ttl,
                                absl::Duration wall_clock_error) {
  const std::uint64_t seed = 1 + world_.RandomBelow(std::uint64_t{1} << 62);
  BackendOptions options{
      .name_space = "test",
      .http = HttpOf(node),
      .wall_clock = [this, wall_clock_error] { return WallClock() + wall_clock_error; },
      .seed = seed};
  return Coordinator(NewLeaseBackend({std::shared_ptr<void>(), &node.loop()}, std::move(options)),
                     {.session = {.ttl = ttl, .label = node.name()}, .seed = seed});
}

void FakeServer::Reply(const std::shared_ptr<Exchange>& exchange,
                       std::function<void(HttpRequest&)> deliver) {
  if (exchange->fate.back == absl::InfiniteDuration()) return;
  exchange->last_arrival =
      std::max(exchange->last_arrival + absl::Microseconds(1), world_.now() + exchange->fate.back);
  world_.After(exchange->last_arrival - world_.now(), [exchange, deliver = std::move(deliver)] {
    if (exchange->ended || exchange->fate.back == absl::InfiniteDuration()) return;
    exchange->loop.Post([exchange, deliver] {
      if (!exchange->ended) deliver(exchange->request);
    });
  });
}

void FakeServer::Serve(const std::shared_ptr<Exchange>& exchange) {
  const Sent& sent = exchange->sent;
  const Json lease = Get(sent.name);
  HttpResponse response{200, lease.dump()};
  if (lease.is_null() && sent.name != "readyz") response = {404, R"({"message": "not found"})"};
  if (exchange->fate.refusal != 0) {
    response = {exchange->fate.refusal, exchange->fate.body, exchange->fate.retry_after};
  } else if (sent.verb == "put") {
    response = Put(sent.name, Json::parse(sent.body));
  } else if (sent.verb == "watch") {
    watches_.push_back(exchange);
    Reply(exchange, [](HttpRequest& request) { request.on_line(""); });
    if (cache_.first.contains(sent.name)) Tell(exchange, "ADDED", cache_.first[sent.name]);
    return;
  }
  Reply(exchange, [&ended = exchange->ended, &idle = idle_connections_[sent.client],
                   response](HttpRequest& request) {
    ++idle;
    ended = true;
    request.on_end(response);
  });
}

Json FakeServer::Get(const std::string& name) const {
  return leases_.contains(name) ? leases_.at(name) : Json();
}

HttpResponse FakeServer::Put(const std::string& name, Json lease) {
  if (admit) admit(lease);
  Json& metadata = lease["metadata"];
  const Json present = Get(name);
  if (present.is_null()) {
    if (metadata.contains("uid")) return {409};
    metadata["uid"] = absl::StrCat("uid-", ++uids_);
  } else {
    if (!metadata.contains("resourceVersion"))
      return {422, R"({"message": "resourceVersion: must be specified for an update"})"};
    for (const char* const field : {"uid", "resourceVersion"}) {
      if (metadata.contains(field) && metadata[field] != present["metadata"][field]) return {409};
    }
    metadata["uid"] = present["metadata"]["uid"];
    if (lease == present) return {200, lease.dump()};
  }
  metadata["resourceVersion"] = absl::StrCat(++version_);
  leases_[name] = lease;
  if (on_write) on_write(lease);
  TellAll(name, present.is_null() ? "ADDED" : "MODIFIED", lease);
  return {present.is_null() ? 201 : 200, lease.dump()};
}

void FakeServer::Delete(const std::string& name) {
  Json lease = Get(name);
  if (leases_.erase(name) == 0) return;
  lease["metadata"]["resourceVersion"] = absl::StrCat(++version_);
  TellAll(name, "DELETED", lease);
}

void FakeServer::DropConnections(const std::string& client) {
  dead_connections_[client] += std::exchange(idle_connections_[client], 0);
  for (const auto& exchange : exchanges_) {
    if (exchange->sent.client == client) exchange->fate.back = absl::InfiniteDuration();
  }
}

void FakeServer::ExpireWatches() {
  for (const auto& watch : std::exchange(watches_, {})) Tell(watch, "ERROR", {{"code", 410}});
}

void FakeServer::Tell(const std::shared_ptr<Exchange>& watch, const char* type,
                      const Json& object) {
  Reply(watch, [line = Json{{"type", type}, {"object", object}}.dump()](HttpRequest& request) {
    request.on_line(line);
  });
}

void FakeServer::TellAll(const std::string& name, const char* type, const Json& lease) {
  if (version_ <= cache_.second) return;
  cache_.second = version_;
  leases_.contains(name) ? void(cache_.first[name] = lease) : void(cache_.first.erase(name));
  watches_.remove_if([](const auto& watch) { return watch->ended; });
  for (const auto& watch : watches_) {
    if (watch->sent.name == name) Tell(watch, type, lease);
  }
}

}  // namespace tenure::k8s
