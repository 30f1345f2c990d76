// The order in which a member admits requests, and when it pushes them back.
#include "member/actor/admission_queue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

namespace tenure::member {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class AdmissionQueueTest : public ::testing::Test {
 protected:
  using Ids = std::vector<std::uint64_t>;

  // A request with an id of 100 or more is reserved.
  void Add(const Ids& ids) {
    std::vector<ClientRequest> requests;
    for (const std::uint64_t id : ids) requests.push_back({.id = id, .reserved = id >= 100});
    queue_.Add({}, std::move(requests));
  }
  Ids Turn() {
    Ids ids;
    queue_.PopTurn([&](RequesterRef, const ClientRequest& request) { ids.push_back(request.id); });
    return ids;
  }
  Ids PushedBackAt(int ms) {
    Ids ids;
    queue_.DropExcess(Instant() + absl::Milliseconds(ms),
                      [&](const RequestRef& asked) { ids.push_back(asked.id); });
    return ids;
  }

  static constexpr std::size_t kSizeMax = 3 * 64;  // three requests a turn
  AdmissionQueue queue_{kSizeMax};
};

TEST_F(AdmissionQueueTest, RequestsThatFitIntoATurnKeepTheirOrder) {
  Add({1});
  Add({2, 100});
  EXPECT_THAT(Turn(), ElementsAre(1, 2, 100));
}

// So a close never passes its session's outcomes and releases.
TEST_F(AdmissionQueueTest, ReservedRequestsPassTheSurplusButNotEachOther) {
  Add({1, 100, 2, 3, 101, 4});
  Add({102});
  Add({5});
  Add({103});
  EXPECT_THAT(Turn(), ElementsAre(100, 101, 102));
  EXPECT_THAT(Turn(), ElementsAre(103, 1, 2));
  Add({6});
  EXPECT_THAT(Turn(), ElementsAre(3, 4, 5));
  EXPECT_THAT(Turn(), ElementsAre(6));
}

TEST_F(AdmissionQueueTest, SurplusMovesAfterEightRequestsHavePassedIt) {
  Add({1, 2, 3, 4});
  Add(Ids(20, 100));
  EXPECT_THAT(Turn(), ElementsAre(100, 100, 100));
  EXPECT_THAT(Turn(), ElementsAre(100, 100, 100));
  EXPECT_THAT(Turn(), ElementsAre(100, 100, 100, 1));
  EXPECT_THAT(Turn(), ElementsAre(100, 100, 100));
}

TEST_F(AdmissionQueueTest, OnlyASurplusThatStandsIsPushedBack) {
  Add({1, 2, 3, 4, 5});
  EXPECT_THAT(PushedBackAt(0), IsEmpty());
  Turn();
  Turn();
  EXPECT_THAT(PushedBackAt(90), IsEmpty());
  // The surplus was empty, so this is another burst.
  Add({6, 7, 8, 9, 10, 100, 101, 102, 103});
  EXPECT_THAT(PushedBackAt(150), IsEmpty());
  EXPECT_THAT(PushedBackAt(249), IsEmpty());
  EXPECT_THAT(PushedBackAt(250), ElementsAre(10, 9));
}

TEST_F(AdmissionQueueTest, FullQueueRefusesAllNewWorkBeforeTheNewestReservedRequest) {
  Add({1, 2, 3, 4});
  Add(Ids(kSizeMax, 100));
  Add({101, 5});
  EXPECT_THAT(PushedBackAt(0), ElementsAre(5, 4, 3, 2, 1, 101));
}

}  // namespace
}  // namespace tenure::member
