// The logic of one replica of tests/examples/payments/payments.cc, without the gRPC server. So
// tests/examples/payments_test.cc can run three replicas in virtual time.
#ifndef TENURE_TESTS_EXAMPLES_PAYMENTS_PAYMENTS_H_
#define TENURE_TESTS_EXAMPLES_PAYMENTS_PAYMENTS_H_

#include <functional>
#include <stop_token>
#include <string>
#include <utility>

#include "tenure/grpc/idempotent_handler.h"
#include "tenure/tenure.h"
#include "tests/examples/payments/ledger.h"
#include "tests/examples/payments/payments.grpc.pb.h"

namespace payments {

class Replica final : public Payments::Service {
 public:
  // Waits for the duration, or until a stop is requested.
  using Pause = std::function<void(absl::Duration, const std::stop_token&)>;

  Replica(std::string name, tenure::Coordinator coordinator, Ledger& ledger, Pause pause)
      : name_(std::move(name)),
        coordinator_(std::move(coordinator)),
        ledger_(ledger),
        pause_(std::move(pause)) {}

  // The lambda `charge` runs once for each idempotency key, whichever replicas the client calls. If
  // a replica dies while running it, it runs again in another replica, and the ledger recognises
  // the key.
  grpc::Status Charge(grpc::ServerContext* context, const ChargeRequest* request,
                      ChargeReply* reply) override {
    context->AddTrailingMetadata("answered-by", name_);
    const auto charge = [&](tenure::Attempt& attempt) -> grpc::Status {
      if (request->cents() <= 0) {
        return {grpc::StatusCode::INVALID_ARGUMENT, "a charge must be at least one cent"};
      }
      const absl::StatusOr<std::string> receipt =
          ledger_.Charge(attempt.key(), request->account(), request->cents());
      // UNAVAILABLE is a transient error. So it is not stored, and the next call tries again.
      if (!receipt.ok()) return {grpc::StatusCode::UNAVAILABLE, "the ledger cannot be written"};
      reply->set_receipt(*receipt);
      return grpc::Status::OK;
    };
    return tenure::grpc::RunIdempotent(context, coordinator_.idempotency("payments.Charge"),
                                       *request, reply, charge,
                                       {.wait = absl::Seconds(5), .shared_keys = true});
  }

  // Pays out every second while this replica leads the election. Returns when a stop is requested.
  absl::Status PayOut(const std::stop_token& stop) {
    return coordinator_.election("payout").Run(
        {.value = name_, .cancel = stop}, [&](tenure::Leadership& leadership) {
          while (leadership.Valid() && !stop.stop_requested()) {
            // If a payout fails, the next round pays that amount too.
            ledger_.PayOut(leadership.term(), name_).IgnoreError();
            pause_(absl::Seconds(1), stop);
          }
        });
  }

 private:
  const std::string name_;
  const tenure::Coordinator coordinator_;
  Ledger& ledger_;
  const Pause pause_;
};

}  // namespace payments

#endif  // TENURE_TESTS_EXAMPLES_PAYMENTS_PAYMENTS_H_
