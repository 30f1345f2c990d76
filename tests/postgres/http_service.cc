// The service in C++ for the table of http_cases.py. It reads orders from standard input and
// reports on standard output, with one JSON object a line. Its argument names the database.
#include <cstdint>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "nlohmann/json.hpp"
#include "tenure/http/idempotent_handler.h"
#include "tenure/local.h"
#include "tenure/postgres/kit.h"

namespace tenure {
namespace {

using Json = nlohmann::json;
using Bytes = std::vector<std::uint8_t>;

void Report(const Json& news) { std::cout << news << '\n' << std::flush; }

Coordinator NewCluster() {
  const auto log = [](const LogRecord& record) { Report({{"warning", record.message}}); };
  return Coordinator(OpenLocal()->backend(), {.log_record = log});
}

http::Options OptionsOf(const Json& order, PGconn* database) {
  http::Options options;
  if (!order.at("scope").is_null()) options.scope = order.at("scope").get<std::string>();
  if (order.at("database")) options.database = postgres::KeysIn(database);
  order.at("also_in_cluster").get_to(options.also_in_cluster);
  order.at("admit_without_key").get_to(options.admit_without_key);
  order.at("replayed_headers").get_to(options.replayed_headers);
  order.at("request_bytes_max").get_to(options.request_bytes_max);
  return options;
}

absl::StatusOr<http::Response> AnswerOf(const Json& order) {
  if (order.at("fails") == "lost lock") return WithOwnershipLost(absl::FailedPreconditionError(""));
  if (order.at("fails") == "bug") return absl::AlreadyExistsError("not about the key");
  const Bytes body = order.at("body");
  return http::Response{order.at("status"), order.at("headers"), {body.begin(), body.end()}};
}

class Service {
 public:
  explicit Service(const char* address) : address_(address) {}

  // Returns the order that ends the running handler, or null at the end of the input.
  Json FollowOrders() {
    for (std::string line; std::getline(std::cin, line);) {
      Json order = Json::parse(line);
      const std::string kind = order.at("order");
      if (kind == "answer") return order;
      if (kind == "post") Post(order);
      if (kind == "replace_cluster") coordinator_ = NewCluster();
      if (kind == "stop_cluster") coordinator_.Shutdown().IgnoreError();
    }
    return nullptr;
  }

 private:
  void Post(const Json& order) {
    const std::unique_ptr<PGconn, decltype(&PQfinish)> database(PQconnectdb(address_), PQfinish);
    const auto handler = [&] {
      for (const Json& statement : order.at("statements")) {
        postgres::Query(database.get(), statement.get<std::string>().c_str()).IgnoreError();
      }
      Report({{"handler_runs", true}});
      return AnswerOf(FollowOrders());
    };
    const std::string body = order.at("body");
    const http::Response answer =
        http::RunIdempotent(Coordinator(coordinator_),
                            {order.at("caller"), order.at("key"), "POST", order.at("target"), body},
                            handler, OptionsOf(order, database.get()));
    Report({{"status", answer.status},
            {"headers", answer.headers},
            {"body", Bytes(answer.body.begin(), answer.body.end())}});
  }

  const char* const address_;
  Coordinator coordinator_ = NewCluster();
};

}  // namespace
}  // namespace tenure

int main(int argc, char** argv) {
  if (argc != 2) return 64;
  tenure::Service(argv[1]).FollowOrders();
}
