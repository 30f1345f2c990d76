// Books transfers on 32 threads, and prints their number in a second.
//
//   tenure_keys DATABASE SECONDS [URI]      with a URI by the kit, and otherwise by a table of keys
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <latch>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "tenure/postgres/kit.h"
#include "tenure/tenure.h"

namespace {

namespace pg = tenure::postgres;

constexpr int kThreads = 32;

template <typename T>
T Checked(absl::StatusOr<T> result) {
  if (result.ok()) return *std::move(result);
  std::cerr << result.status() << "\n";
  std::_Exit(1);
}

void Book(PGconn* database, const tenure::IdempotencyStore* store, const std::string& key) {
  const std::string fingerprint = tenure::Fingerprint(key);
  const auto write = [&] {
    return *Checked(
        pg::Query(database, "INSERT INTO transfers VALUES (DEFAULT, 500) RETURNING id"));
  };
  if (store != nullptr)
    return void(Checked(pg::Execute(database, *store, key, fingerprint, write)));
  Checked(pg::Query(database, "BEGIN"));
  Checked(pg::Query(database, "INSERT INTO plain_keys VALUES ($1, $2, $3)",
                    {key, fingerprint, write()}));
  Checked(pg::Query(database, "COMMIT"));
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) return 64;
  tenure::IdempotencyStore store;
  if (argc > 3) store = Checked(tenure::Open(argv[3])).idempotency("bench");
  std::atomic<int> booked = 0;
  std::latch warm(kThreads);
  std::vector<std::jthread> threads;
  for (int i = 0; i < kThreads; ++i) {
    threads.emplace_back([&](const std::stop_token& stop) {
      PGconn* const database = PQconnectdb(argv[1]);
      std::random_device seed;
      const std::string own = absl::StrCat(seed(), "-", seed(), "-");
      for (int number = 0; !stop.stop_requested(); ++number, ++booked) {
        Book(database, argc > 3 ? &store : nullptr,
             tenure::Fingerprint(absl::StrCat(own, number)).substr(0, 32));
        if (number == 10) warm.count_down();
      }
      PQfinish(database);
    });
  }
  warm.wait();
  booked = 0;
  const auto start = std::chrono::steady_clock::now();
  std::this_thread::sleep_for(std::chrono::seconds(std::stoi(argv[2])));
  std::cout << booked /
                   std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count()
            << "\n";
}
