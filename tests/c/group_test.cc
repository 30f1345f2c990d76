// A work group whose work needs no threads.
#include <cstdint>
#include <future>
#include <string>
#include <thread>

#include "tests/c/fixture.h"
#include "tests/support/patience.h"

namespace tenure::c {
namespace {

class CGroup : public CTest {
 public:
  CGroup() {
    EXPECT_EQ(tenure_signal_new(&leave_, nullptr), TENURE_OK);
    tenure_group_options_init(&options_, sizeof options_);
    options_.partitions = 2;
    options_.restart_delay_ms = TENURE_FOREVER;
    options_.cancel = leave_;
    options_.context = this;
    options_.on_start = [](void* self, std::uint32_t number, tenure_guard* partition) {
      EXPECT_EQ(std::this_thread::get_id(), static_cast<CGroup*>(self)->runner_);
      static_cast<CGroup*>(self)->started_[number].set_value(partition);
    };
  }
  ~CGroup() override { tenure_signal_free(leave_); }

  std::future<tenure_code> Join() {
    return std::async(std::launch::async, [this] {
      runner_ = std::this_thread::get_id();
      return tenure_group_run(c_, tenure_text("g"), &options_, nullptr);
    });
  }
  tenure_guard* Started(int number) { return started_[number].get_future().get(); }

  tenure_group_options options_;
  tenure_signal* leave_ = nullptr;
  std::thread::id runner_;
  std::promise<tenure_guard*> started_[2];
  std::promise<std::string> reported_;
};

TEST_F(CGroup, PartitionIsHeldUntilItsEndAndItsFailureIsReported) {
  options_.on_error = [](void* self, const tenure_error* error) {
    static_cast<CGroup*>(self)->reported_.set_value(TextOf(tenure_error_message(error)));
  };
  std::future<tenure_code> left = Join();
  tenure_error* failure = nullptr;
  tenure_error_new(TENURE_UNAVAILABLE, tenure_text("no database"), false, &failure);
  tenure_partition_end(Started(0), failure);
  tenure_error_free(failure);
  EXPECT_EQ(reported_.get_future().get(), "no database");

  tenure_guard* const other = Started(1);
  tenure_signal_fire(leave_);
  EXPECT_TRUE(tenure_guard_await_stop(other, kPatienceMs));
  EXPECT_EQ(tenure_guard_check(other, error()), TENURE_OK);
  tenure_partition_end(other, nullptr);
  EXPECT_EQ(left.get(), TENURE_OK);
}

TEST_F(CGroup, LostPartitionOutlivesTheCall) {
  options_.drain_timeout_ms = 1;
  options_.on_error = [](void*, const tenure_error*) {};
  std::future<tenure_code> left = Join();
  tenure_guard* const partitions[] = {Started(0), Started(1)};
  tenure_signal_fire(leave_);
  EXPECT_EQ(left.get(), TENURE_OK);
  for (tenure_guard* const partition : partitions) {
    EXPECT_NE(tenure_guard_check(partition, error()), TENURE_OK);
    tenure_partition_end(partition, error_);
  }
}

TEST_F(CGroup, WorkAndOnStartExcludeEachOther) {
  options_.work = [](void*, std::uint32_t, const tenure_guard*, tenure_error**) -> tenure_code {
    return TENURE_OK;
  };
  EXPECT_EQ(tenure_group_run(c_, tenure_text("g"), &options_, error()), TENURE_INVALID_ARGUMENT);
  EXPECT_THAT(message(), HasSubstr("not both"));
}

}  // namespace
}  // namespace tenure::c
