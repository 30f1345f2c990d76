// What the callbacks of an elector may do.
#include <future>
#include <string>

#include "tests/c/fixture.h"
#include "tests/support/patience.h"

namespace tenure::c {
namespace {

class CElector : public CTest {
 public:
  CElector() {
    tenure_elector_options_init(&options_, sizeof(options_));
    options_.context = this;
    options_.free_context = [](void* self) { Of(self).freed_.set_value(); };
  }
  ~CElector() override { freed_.get_future().wait(); }

  static CElector& Of(void* self) { return *static_cast<CElector*>(self); }
  void Start(const char* name = "e") {
    ASSERT_EQ(tenure_elector_new(c_, tenure_text(name), &options_, &elector_, error()), TENURE_OK);
  }

  tenure_elector_options options_;
  tenure_elector* elector_ = nullptr;
  std::promise<void> reached_, go_on_, freed_;
  std::string heard_;
};

TEST_F(CElector, CallbacksUseTheHandleFromItsStartToItsEnd) {
  options_.lead = [](void* self, const tenure_guard* term, tenure_error** error) {
    EXPECT_EQ(tenure_elector_term(Of(self).elector_), tenure_guard_token(term));
    Of(self).reached_.set_value();
    EXPECT_TRUE(tenure_guard_await_stop(term, TENURE_FOREVER));
    EXPECT_EQ(tenure_guard_check(term, nullptr), TENURE_OK);
    return tenure_error_new(TENURE_DATA_LOSS, tenure_text("the last write failed"), false, error);
  };
  options_.on_error = [](void* self, const tenure_error* error) {
    EXPECT_EQ(tenure_elector_check(Of(self).elector_, nullptr), TENURE_CANCELLED);
    Of(self).heard_ = TextOf(tenure_error_message(error));
  };
  Start();
  reached_.get_future().wait();
  tenure_elector_free(elector_);
  EXPECT_EQ(heard_, "the last write failed");
  EXPECT_EQ(*c_->coordinator.election("e").Leader(), std::nullopt);
}

TEST_F(CElector, StopInOnErrorIsForGoodAndWaitsForNoOnStop) {
  options_.on_start = [](void* /*self*/, const tenure_guard* /*term*/, tenure_error** error) {
    return tenure_error_new(TENURE_UNAVAILABLE, tenure_text("no database"), false, error);
  };
  options_.on_error = [](void* self, const tenure_error* /*error*/) {
    tenure_elector_stop(Of(self).elector_);
    Of(self).reached_.set_value();
  };
  options_.on_stop = [](void* self, tenure_error** /*error*/) {
    Of(self).go_on_.get_future().wait();
    Of(self).heard_ = "stopped";
    return tenure_code{TENURE_OK};
  };
  options_.restart_delay_ms = 0;
  Start();
  reached_.get_future().wait();
  EXPECT_EQ(tenure_elector_check(elector_, nullptr), TENURE_CANCELLED);
  tenure_elector_step_down(elector_, 0);
  go_on_.set_value();
  for (int i = 0; i < 10; ++i) EXPECT_OK(c_->coordinator.election("e").Campaign()->Resign());
  tenure_elector_stop(elector_);
  EXPECT_EQ(heard_, "stopped");
  tenure_elector_free(elector_);
}

TEST_F(CElector, LeadFreesItsElector) {
  options_.lead = [](void* self, const tenure_guard* term, tenure_error** /*error*/) {
    Of(self).go_on_.get_future().wait();
    tenure_elector_free(Of(self).elector_);
    EXPECT_TRUE(tenure_guard_await_stop(term, 0));
    return tenure_code{TENURE_OK};
  };
  Start();
  go_on_.set_value();
}

TEST_F(CElector, OnErrorFreesAnElectorWithAWrongName) {
  options_.on_error = [](void* self, const tenure_error* error) {
    Of(self).go_on_.get_future().wait();
    EXPECT_EQ(tenure_error_code(error), TENURE_INVALID_ARGUMENT);
    EXPECT_EQ(tenure_elector_check(Of(self).elector_, nullptr), TENURE_INVALID_ARGUMENT);
    tenure_elector_free(Of(self).elector_);
  };
  Start("");
  go_on_.set_value();
}

TEST_F(CElector, OnErrorThatBlocksHoldsUpNoLoop) {
  options_.lead = [](void* self, const tenure_guard* term, tenure_error** /*error*/) {
    if (std::exchange(Of(self).heard_, "led").empty()) {
      EXPECT_OK(Of(self).c_->coordinator.BreakLeadership("e", tenure_guard_token(term), "test"));
    }
    tenure_guard_await_stop(term, TENURE_FOREVER);
    return tenure_code{TENURE_OK};
  };
  options_.on_error = [](void* self, const tenure_error* /*error*/) {
    EXPECT_FALSE(Of(self).c_->coordinator.backend()->loop().OnLoop());
    Of(self).reached_.set_value();
    Of(self).go_on_.get_future().wait();
  };
  options_.restart_delay_ms = 0;
  Start();
  reached_.get_future().wait();
  // The next term begins meanwhile.
  Observer observer = c_->coordinator.election("e").Observe();
  while (observer.Next(kPatience).value().holder.session == 0) {
  }
  go_on_.set_value();
  tenure_elector_free(elector_);
}

TEST_F(CElector, FreeInTheCallbackOfASignalWaitsForNoOnError) {
  options_.on_error = [](void* self, const tenure_error* /*error*/) {
    Of(self).reached_.set_value();
    Of(self).go_on_.get_future().wait();
  };
  Start("");
  reached_.get_future().wait();
  tenure_signal* signal = nullptr;
  ASSERT_EQ(tenure_signal_new(&signal, error()), TENURE_OK);
  const auto free_it = [](void* self) { tenure_elector_free(Of(self).elector_); };
  ASSERT_EQ(tenure_signal_on_fire(signal, free_it, this, error()), TENURE_OK);
  tenure_signal_fire(signal);
  go_on_.set_value();
  tenure_signal_free(signal);
}

}  // namespace
}  // namespace tenure::c
