// Fuzzes the stored result of an idempotent gRPC handler: a response or a failure, with trailers.
// Also the key and the stored answer of an HTTP handler.
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tenure/grpc/internal/stored_answer.h"
#include "tenure/http/idempotent_handler.h"
#include "tenure/internal/stored_failure.h"
#include "tests/fuzz/target.h"

namespace tenure::fuzz {
namespace {

using client_internal::DecodeFailure;
using client_internal::EncodeFailure;
using over_grpc::internal::DecodeRow;
using over_grpc::internal::EncodeRow;
using over_grpc::internal::SplitResponse;
using over_grpc::internal::Trailers;
using over_grpc::internal::TrailersOf;
using over_grpc::internal::WithTrailers;

std::vector<std::string> AnswerSeeds() {
  const Trailers trailers{.details = "card", .metadata = {{"a", "1"}, {"a", ""}, {"b-bin", "\n"}}};
  const std::string response = WithTrailers("\x0a\x02hi", trailers);
  return {response,
          WithTrailers(response, {}),
          "5 no such",
          EncodeRow(response),
          EncodeRow(absl::NotFoundError("no such")),
          "201\nETag:a\n\nbody",
          EncodeFailure(WithTrailers(absl::NotFoundError("no such"), trailers))};
}

void ReadAnswer(absl::string_view stored) {
  Trailers trailers;
  const std::string response(SplitResponse(stored, &trailers));
  Trailers back;
  Require(SplitResponse(WithTrailers(response, trailers), &back) == response && back == trailers,
          "a response round-trips with its trailers");
  Trailers none;
  Require(SplitResponse(WithTrailers(std::string(stored), {}), &none) == stored && none.empty(),
          "any bytes round-trip as a response");

  const absl::Status failure = DecodeFailure(stored);
  Require(!failure.ok(), "a failure is not OK");
  Require(DecodeFailure(EncodeFailure(failure)) == failure, "a failure round-trips");
  trailers = TrailersOf(failure);
  Require(TrailersOf(DecodeFailure(EncodeFailure(WithTrailers(failure, trailers)))) == trailers,
          "a failure's trailers round-trip");

  Require(DecodeRow(EncodeRow(DecodeRow(stored))) == DecodeRow(stored), "a row round-trips");

  Require(http::internal::KeyIn(stored).size() <= 255, "a key is short");
  const http::Response first = http::internal::Replay(std::string(stored));
  const http::Response second = http::internal::Replay(http::internal::Encode(first, {}));
  Require(second.status == first.status && second.body == first.body, "an HTTP answer round-trips");
}

}  // namespace

const Target kAnswers = {"answers", AnswerSeeds, ReadAnswer};

}  // namespace tenure::fuzz
