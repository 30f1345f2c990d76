// grpc::RunIdempotent with the option `database`.
#include <google/protobuf/wrappers.pb.h>
#include <grpcpp/test/server_context_test_spouse.h>

#include <functional>
#include <string>

#include "gmock/gmock.h"
#include "tenure/grpc/idempotent_handler.h"
#include "tenure/postgres/pqxx.h"
#include "tests/postgres/kit_fixture.h"

namespace tenure::postgres {
namespace {

using google::protobuf::StringValue;

class GrpcDatabaseTest : public KitFixture {
 protected:
  struct Script {
    std::string key = "k";
    std::string request = {};
    absl::Status returns = {};
    std::function<void()> meanwhile = [] {};  // after the handler's write
    bool has_database = true;
  };

  // The handler pays with `card`, and names it in its response and in a trailer. Returns the
  // response or the code, and the trailers.
  std::string Call(const std::string& card) { return Call(card, Script()); }
  std::string Call(const std::string& card, const Script& script) {
    ::grpc::ServerContext context;
    ::grpc::testing::ServerContextTestSpouse spouse(&context);
    if (!script.key.empty()) spouse.AddClientMetadata(grpc::kIdempotencyKey, script.key);
    pqxx::connection connection(Address());
    PqxxDriver database(connection);
    grpc::IdempotentOptions options = options_;
    if (script.has_database) options.database = database.keys();
    StringValue request, response;
    request.set_value(script.request);
    const auto handler = [&](Attempt& /*attempt*/) {
      context.AddTrailingMetadata("card", card);
      response.set_value(card);
      if (script.has_database)
        database.transaction().exec_params("INSERT INTO payments (card) VALUES ($1)", card);
      script.meanwhile();
      return grpc::ToGrpcStatus(script.returns);
    };
    last_ = grpc::FromGrpcStatus(grpc::RunIdempotent(&context, coordinator_.idempotency("s"),
                                                     request, &response, handler, options));
    std::string seen = last_.ok() ? response.value() : absl::StatusCodeToString(last_.code());
    for (const auto& [name, value] : spouse.GetTrailingMetadata())
      absl::StrAppend(&seen, " ", name == grpc::kIdempotencyReplayed ? "replayed" : value);
    return seen;
  }
  // As when a lease and a retention end.
  void ClusterForgets() { coordinator_ = *OpenLocal(); }

  const absl::Status decline_ = absl::AlreadyExistsError("declined");
  grpc::IdempotentOptions options_ = {.shared_keys = true};
  absl::Status last_;
};

TEST_F(GrpcDatabaseTest, ReplyCommitsWithItsWritesAndIsReplayedWithoutTheCluster) {
  EXPECT_EQ(Call("a"), "a a");
  ClusterForgets();
  EXPECT_EQ(Call("b"), "a a replayed");
  EXPECT_EQ(Call("b", {.request = "other"}), "INVALID_ARGUMENT");
  EXPECT_TRUE(absl::IsNotFound(
      coordinator_.idempotency("s").Wait("k", {.wait = absl::ZeroDuration()}).status()));
  ASSERT_OK(coordinator_.Shutdown());
  EXPECT_EQ(Call("b", {.key = "new"}), "UNAVAILABLE");
  EXPECT_EQ(Cards(), "a");
}

TEST_F(GrpcDatabaseTest, ReplyThatTheDatabaseHasLostIsNotReplayed) {
  EXPECT_EQ(Call("a"), "a a");
  Sql("TRUNCATE payments, tenure_kit.keys");
  EXPECT_EQ(Call("b"), "b b");
}

TEST_F(GrpcDatabaseTest, EachFailureUndoesItsWritesAndOnlyALastingOneIsStored) {
  EXPECT_EQ(Call("a", {.returns = absl::InternalError("")}), "INTERNAL a");
  EXPECT_EQ(Call("b", {.returns = WithOwnershipLost(decline_)}), "UNAVAILABLE b");
  EXPECT_EQ(Call("c", {.returns = decline_}), "ALREADY_EXISTS c");
  EXPECT_EQ(Call("d"), "ALREADY_EXISTS c replayed");
  EXPECT_EQ(last_, decline_);
  EXPECT_EQ(Cards(), "");
}

TEST_F(GrpcDatabaseTest, OptionChoosesTheStoredFailuresButNoMisplacedCall) {
  options_.stores = [](const absl::Status& failure) { return absl::IsInternal(failure); };
  EXPECT_EQ(Call("a", {.returns = decline_}), "ALREADY_EXISTS a");
  EXPECT_EQ(Call("b", {.returns = WithMisplacedCall(absl::InternalError(""))}), "INTERNAL b");
  EXPECT_EQ(Call("c", {.returns = absl::InternalError("")}), "INTERNAL c");
  EXPECT_EQ(Call("d"), "INTERNAL c replayed");
}

TEST_F(GrpcDatabaseTest, PausedRunSendsOnlyTheAnswerOfTheRunThatCameFirst) {
  for (const absl::Status& paused : {absl::OkStatus(), decline_}) {
    for (const absl::Status& first : {absl::OkStatus(), decline_}) {
      Sql("TRUNCATE payments, tenure_kit.keys");
      std::string of_first;
      const auto overtake = [&] {
        EXPECT_EQ(Call("early"), "ABORTED 200");
        ClusterForgets();
        of_first = Call("first", {.returns = first});
      };
      const std::string of_paused = Call("paused", {.returns = paused, .meanwhile = overtake});
      EXPECT_EQ(of_paused, of_first + " replayed");
      EXPECT_EQ(Cards(), first.ok() ? "first" : "");
    }
  }
}

TEST_F(GrpcDatabaseTest, FailureOfTheDatabaseLooksLikeNoLastingOne) {
  EXPECT_EQ(Call("a", {.meanwhile = [this] { Disconnect(); }}), "UNAVAILABLE");
  Sql("ALTER TABLE tenure_kit.keys ADD CHECK (key <> 'secret')");
  EXPECT_EQ(Call("b", {.key = "secret", .returns = decline_}), "INTERNAL");
  EXPECT_THAT(last_.ToString(), ::testing::Not(::testing::HasSubstr("secret")));
  DisconnectAtCommit();
  EXPECT_EQ(Call("c"), "UNKNOWN");
  Sql("DROP SCHEMA tenure_kit CASCADE");
  EXPECT_EQ(Call("d"), "INTERNAL");
  EXPECT_THAT(last_.ToString(), ::testing::HasSubstr("tenure schema"));
}

TEST_F(GrpcDatabaseTest, LongMessageOfTheDatabaseFitsIntoTheMetadata) {
  AtCommit("RAISE USING MESSAGE = repeat(chr(120), 20000)");
  EXPECT_EQ(Call("a"), "INTERNAL");
  EXPECT_EQ(last_.message().size(), 1000);
}

TEST_F(GrpcDatabaseTest, CallWithoutAKeyGetsATransactionUnlessAKeyIsRequired) {
  options_.required = false;
  ASSERT_OK(coordinator_.Shutdown());
  EXPECT_EQ(Call("a", {.key = ""}), "a a");
  EXPECT_EQ(Call("b", {.key = "", .returns = decline_}), "ALREADY_EXISTS b");
  EXPECT_EQ(Call("c", {.key = ""}), "c c");
  options_.required = true;
  EXPECT_EQ(Call("d", {.key = ""}), "INVALID_ARGUMENT");
  EXPECT_EQ(Cards(), "a c");
}

TEST_F(GrpcDatabaseTest, CopiesWithAndWithoutADatabaseReplayEachOther) {
  options_.also_in_cluster = true;
  EXPECT_EQ(Call("a", {.key = "old", .has_database = false}), "a a");
  EXPECT_EQ(Call("b", {.key = "old"}), "a a replayed");
  EXPECT_EQ(Call("c"), "c c");
  EXPECT_EQ(Call("d", {.has_database = false}), "c c replayed");
  EXPECT_EQ(Call("e", {.key = "l", .returns = decline_}), "ALREADY_EXISTS e");
  EXPECT_EQ(Call("f", {.key = "l", .has_database = false}), "ALREADY_EXISTS e replayed");
  ASSERT_OK(coordinator_.Shutdown());
  EXPECT_EQ(Call("g"), "c c replayed");
}

TEST_F(GrpcDatabaseTest, ReplyThatIsTooLongForTheClusterIsReplayedFromTheDatabase) {
  options_.also_in_cluster = true;
  Sql("ALTER TABLE payments DROP CONSTRAINT payments_card_key");
  const std::string card(70'000, 'x');
  Call(card);
  ASSERT_OK(last_);
  EXPECT_TRUE(Call("b") == card + " replayed") << last_;
}

TEST_F(GrpcDatabaseTest, CallOfThePageStoresARowOfTheDescribedFormat) {
  ::grpc::ServerContext server_context;
  ::grpc::testing::ServerContextTestSpouse spouse(&server_context);
  spouse.AddClientMetadata(grpc::kIdempotencyKey, "k");
  pqxx::connection connection(Address());
  const IdempotencyStore store = coordinator_.idempotency("s");
  ::grpc::Status returns;
  const auto book = [&](pqxx::work& /*work*/, const StringValue& /*request*/, StringValue* reply) {
    reply->set_value("ok");
    return returns;
  };
  const auto method = [&](::grpc::ServerContext* context, const StringValue* request,
                          StringValue* reply, const std::string& customer) {
#include "blocks/kit_grpc_handler.inc"
  };
  const auto row_of = [&](const std::string& customer) {
    StringValue request, reply;
    EXPECT_EQ(method(&server_context, &request, &reply, customer).ok(), returns.ok());
    return Sql("SELECT convert_from(response, 'UTF8') FROM tenure_kit.keys WHERE scope = 's/" +
               Fingerprint(customer) + "'");
  };
  EXPECT_EQ(row_of("alice"), "reply\n\n\2ok");
  returns = {::grpc::NOT_FOUND, "no such"};
  EXPECT_EQ(row_of("bob"), "failure\n5 no such");
}

}  // namespace
}  // namespace tenure::postgres
