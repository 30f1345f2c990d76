// Null pointers, wrong lengths, and options of other releases.
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>

#include "tests/c/fixture.h"

namespace tenure::c {
namespace {

class CArguments : public CTest {
 protected:
  // Calls `function` once for each argument, with only that one wrong. Null pointers among
  // `arguments` are optional.
  template <typename... Parameters, typename... Given>
  void ExpectEachRefused(tenure_code (*function)(Parameters...), Given... given) {
    std::tuple<Parameters...> arguments(given..., nullptr);
    const auto expect_refused = [&] {
      std::get<sizeof...(Given)>(arguments) = error();
      EXPECT_EQ(std::apply(function, arguments), TENURE_INVALID_ARGUMENT);
      EXPECT_THAT(message(), ::testing::StartsWith("'"));
      ++refusals_;
    };
    const auto spoil = [&]<typename T>(T& argument) {
      const T right = argument;
      if constexpr (std::is_same_v<T, tenure_slice>) {
        for (const tenure_slice wrong : {tenure_slice{nullptr, 1}, tenure_slice{"x", SIZE_MAX}}) {
          argument = wrong;
          expect_refused();
        }
      } else if constexpr (std::is_pointer_v<T> && !std::is_same_v<T, tenure_error**>) {
        argument = nullptr;
        if (right != nullptr) expect_refused();
      }
      argument = right;
    };
    std::apply([&](auto&... each) { (spoil(each), ...); }, arguments);
  }

  const tenure_slice x_ = tenure_text("x");
  int refusals_ = 0;
};

TEST_F(CArguments, CodesHaveNamesAndKinds) {
  for (tenure_code code = -1; code <= 17; ++code)
    EXPECT_EQ(tenure_code_name(code),
              absl::StatusCodeToString(static_cast<absl::StatusCode>(code)));
  EXPECT_EQ(tenure_code_kind(TENURE_OK), TENURE_KIND_NONE);
  EXPECT_EQ(tenure_code_kind(TENURE_ABORTED), TENURE_KIND_REFUSED);
  EXPECT_EQ(tenure_code_kind(TENURE_UNAVAILABLE), TENURE_KIND_RETRY_SAFE);
  EXPECT_EQ(tenure_code_kind(17), TENURE_KIND_UNCERTAIN);
}

TEST_F(CArguments, EachWrongArgumentGivesAnError) {
  tenure_guard* const held = Lock("held");
  tenure_observer* observing = nullptr;
  tenure_attempt* begun = nullptr;
  tenure_elector* electing = nullptr;
  tenure_call* started = nullptr;
  tenure_bytes* bytes = nullptr;
  ASSERT_EQ(tenure_observer_new(c_, x_, &observing, error()), TENURE_OK);
  ASSERT_EQ(tenure_begin(c_, x_, x_, x_, nullptr, &begun, &bytes, error()), TENURE_OK);
  ASSERT_EQ(tenure_elector_new(c_, x_, nullptr, &electing, error()), TENURE_OK);
  ASSERT_EQ(tenure_lock_start(c_, x_, nullptr, &started, error()), TENURE_OK);
  const tenure_signal* const lost = tenure_guard_lost(held);
  tenure_group_options group;
  tenure_group_options_init(&group, sizeof(group));
  group.work = [](void*, std::uint32_t, const tenure_guard*, tenure_error**) { return 0; };

  tenure_coordinator* coordinator;
  tenure_signal* signal;
  tenure_guard* guard;
  tenure_holders* holders;
  tenure_leader* leader;
  tenure_observer* observer;
  tenure_elector* elector;
  tenure_attempt* attempt;
  tenure_call* call;
  int fd;
  std::uint32_t number;
  ExpectEachRefused(tenure_error_new, TENURE_ABORTED, x_, false);
  ExpectEachRefused(tenure_signal_new, &signal);
  ExpectEachRefused(tenure_signal_copy, lost, &signal);
  ExpectEachRefused(tenure_signal_fd, lost, &fd);
  ExpectEachRefused(tenure_signal_on_fire, lost, +[](void*) {}, nullptr);
  ExpectEachRefused(tenure_open, tenure_text("memory:"), nullptr, &coordinator);
  ExpectEachRefused(tenure_open_beside, c_, nullptr, &coordinator);
  ExpectEachRefused(tenure_check_ready_start, c_, 1000, &call);
  ExpectEachRefused(tenure_break_lock, c_, x_, 1, x_, 1000);
  ExpectEachRefused(tenure_break_term, c_, x_, 1, x_, 1000);
  ExpectEachRefused(tenure_forget, c_, x_, x_, 1000);
  ExpectEachRefused(tenure_start_replica, nullptr, &coordinator);
  ExpectEachRefused(tenure_check_ready, c_, 1000, nullptr, nullptr);
  ExpectEachRefused(tenure_cancel_waits, c_);
  ExpectEachRefused(tenure_shutdown, c_, 1000);
  ExpectEachRefused(tenure_guard_check, held);
  ExpectEachRefused(tenure_guard_extend, held, 0);
  ExpectEachRefused(tenure_lock, c_, x_, nullptr, &guard);
  ExpectEachRefused(tenure_lock_start, c_, x_, nullptr, &call);
  ExpectEachRefused(tenure_unlock, held, 1000);
  ExpectEachRefused(tenure_unlock_start, held, 1000, &call);
  ExpectEachRefused(tenure_guard_reserve, held, 1000, 1000);
  ExpectEachRefused(tenure_guard_reserve_start, held, 1000, 1000, &call);
  ExpectEachRefused(tenure_get_holders, c_, x_, 1000, &holders);
  ExpectEachRefused(tenure_get_holders_start, c_, x_, 1000, &call);
  ExpectEachRefused(tenure_get_leader, c_, x_, 1000, &leader);
  ExpectEachRefused(tenure_get_leader_start, c_, x_, 1000, &call);
  ExpectEachRefused(tenure_observer_new, c_, x_, &observer);
  ExpectEachRefused(tenure_observer_next, observing, 1000, nullptr, &leader);
  ExpectEachRefused(tenure_observer_next_start, observing, 1000, nullptr, &call);
  ExpectEachRefused(tenure_elector_new, c_, x_, nullptr, &elector);
  ExpectEachRefused(tenure_elector_leader, electing, &leader);
  ExpectEachRefused(tenure_elector_check, electing);
  ExpectEachRefused(tenure_elector_extend, electing, 0);
  ExpectEachRefused(tenure_begin, c_, x_, x_, x_, nullptr, &attempt, &bytes);
  ExpectEachRefused(tenure_begin_start, c_, x_, x_, x_, nullptr, &call);
  ExpectEachRefused(tenure_checkpoint, begun, x_, 1000);
  ExpectEachRefused(tenure_checkpoint_start, begun, x_, 1000, &call);
  ExpectEachRefused(tenure_finish, begun, x_, nullptr);
  ExpectEachRefused(tenure_finish_start, begun, x_, nullptr, &call);
  ExpectEachRefused(tenure_fingerprint, x_, &bytes);
  ExpectEachRefused(tenure_group_run, c_, x_, &group);
  ExpectEachRefused(tenure_partition_of, x_, 4, &number);
  ExpectEachRefused(tenure_call_check, started);
  EXPECT_GT(refusals_, 80);

  // No refused call had an effect.
  EXPECT_EQ(tenure_guard_check(held, nullptr), TENURE_OK);
  EXPECT_EQ(tenure_finish(begun, x_, nullptr, nullptr), TENURE_OK);
  tenure_call_free(started);
  tenure_elector_free(electing);
  tenure_attempt_free(begun);
  tenure_observer_free(observing);
  tenure_guard_free(held);
}

TEST_F(CArguments, FunctionsWithoutACodeTakeNull) {
  const auto expect_nothing = [](auto... function) {
    (
        [&] {
          using Result = decltype(function(nullptr));
          if constexpr (std::is_void_v<Result>) {
            function(nullptr);
          } else if constexpr (std::is_same_v<Result, tenure_slice>) {
            EXPECT_STREQ(function(nullptr).data, "");
          } else {
            EXPECT_FALSE(function(nullptr));
          }
        }(),
        ...);
  };
  expect_nothing(tenure_attempt_free, tenure_attempt_guard, tenure_attempt_number,
                 tenure_attempt_recovery_point, tenure_attempt_unique_key, tenure_bytes_free,
                 tenure_bytes_get, tenure_call_done, tenure_call_free, tenure_call_take_attempt,
                 tenure_call_take_guard, tenure_call_take_leader, tenure_call_take_response,
                 tenure_coordinator_free, tenure_elector_free, tenure_elector_term,
                 tenure_error_code, tenure_error_free, tenure_error_message,
                 tenure_error_ownership_lost, tenure_guard_fence, tenure_guard_free,
                 tenure_guard_lost, tenure_guard_stop, tenure_guard_token, tenure_leader_free,
                 tenure_leader_label, tenure_leader_term, tenure_leader_value, tenure_observer_free,
                 tenure_observer_gap, tenure_signal_fire, tenure_signal_free);
  expect_nothing(tenure_call_take_holders, tenure_elector_remaining_ms, tenure_elector_stop,
                 tenure_guard_remaining_ms, tenure_holders_count, tenure_holders_free);
  expect_nothing(tenure_call_take_value, tenure_value_bytes, tenure_value_free, tenure_value_label,
                 tenure_value_revision);
  EXPECT_EQ(tenure_holders_token(nullptr, 0), 0);
  EXPECT_STREQ(tenure_holders_value(nullptr, 0).data, "");
  EXPECT_STREQ(tenure_holders_label(nullptr, 0).data, "");
  EXPECT_FALSE(tenure_signal_wait(nullptr, TENURE_FOREVER));
  EXPECT_TRUE(tenure_guard_await_stop(nullptr, TENURE_FOREVER));
  tenure_elector_step_down(nullptr, 0);
  tenure_lock_options_init(nullptr, sizeof(tenure_lock_options));
}

TEST_F(CArguments, ErrorClearsTheHandleAndSuccessClearsTheError) {
  tenure_guard* const held = Lock("held");
  tenure_guard* guard = held;
  EXPECT_EQ(tenure_lock(c_, tenure_text(""), nullptr, &guard, error()), TENURE_INVALID_ARGUMENT);
  EXPECT_EQ(guard, nullptr);
  tenure_error* stale = error_;
  EXPECT_EQ(tenure_guard_check(held, &stale), TENURE_OK);
  EXPECT_EQ(stale, nullptr);
  tenure_guard_free(held);
}

TEST_F(CArguments, NamesAreBytes) {
  tenure_guard* guard = nullptr;
  ASSERT_EQ(tenure_lock(c_, {"a\0b-and-more", 3}, nullptr, &guard, error()), TENURE_OK);
  EXPECT_TRUE(IsFree("a"));
  EXPECT_FALSE(c_->coordinator.mutex(std::string("a\0b", 3)).TryLock().status().ok());
  tenure_guard_free(guard);
}

TEST_F(CArguments, OptionsMustBeInitialised) {
  tenure_lock_options options = {};
  tenure_guard* guard = nullptr;
  for (const std::size_t size : {std::size_t{0}, sizeof(options) - 1, SIZE_MAX - 7}) {
    tenure_lock_options_init(&options, size);
    EXPECT_EQ(tenure_lock(c_, x_, &options, &guard, error()), TENURE_INVALID_ARGUMENT);
    EXPECT_THAT(message(), HasSubstr("init function"));
  }
}

TEST_F(CArguments, OptionsOfAnEarlierReleaseGetDefaultsForTheRest) {
  tenure_begin_options options = {.retention_ms = -1, .lock = {nullptr, 1}};
  tenure_begin_options_init(&options, offsetof(tenure_begin_options, retention_ms));
  EXPECT_EQ(options.wait_ms, 30'000);
  EXPECT_EQ(options.deadline_ms, TENURE_FOREVER);
  EXPECT_EQ(options.retention_ms, -1);
  tenure_attempt* attempt = nullptr;
  tenure_bytes* response = nullptr;
  ASSERT_EQ(tenure_begin(c_, x_, x_, x_, &options, &attempt, &response, error()), TENURE_OK);
  EXPECT_EQ(tenure_finish(attempt, x_, nullptr, error()), TENURE_OK);
  EXPECT_GT(c_->coordinator.idempotency("x").Wait("x")->expires_in, absl::Hours(23));
  tenure_attempt_free(attempt);
}

TEST_F(CArguments, HoldLimitThatIsMissingOrZeroIsOff) {
  tenure_lock_options options = {.hold_limit_ms = -1};
  for (const std::size_t size : {offsetof(tenure_lock_options, hold_limit_ms), sizeof(options)}) {
    tenure_lock_options_init(&options, size);
    options.lock_delay_ms = 1;  // which excludes a limit
    tenure_guard* guard = nullptr;
    EXPECT_EQ(tenure_lock(c_, x_, &options, &guard, error()), TENURE_OK) << message();
    tenure_guard_free(guard);
  }
  EXPECT_EQ(options.hold_limit_ms, 0);
}

TEST_F(CArguments, OptionsOfALaterReleaseWorkUnlessANewOneIsSet) {
  struct {
    tenure_lock_options known;
    std::int64_t later = 7;
  } options;
  tenure_lock_options_init(&options.known, sizeof(options));
  tenure_guard* guard = nullptr;
  EXPECT_EQ(tenure_lock(c_, x_, &options.known, &guard, error()), TENURE_OK);
  tenure_guard_free(guard);
  options.later = 1;
  EXPECT_EQ(tenure_lock(c_, x_, &options.known, &guard, error()), TENURE_INVALID_ARGUMENT);
  EXPECT_THAT(message(), HasSubstr("install a later release"));
}

TEST_F(CArguments, SettingsOfAReplicaAreChecked) {
  const auto start = [&](std::initializer_list<tenure_setting> settings) {
    tenure_replica_options options;
    tenure_replica_options_init(&options, sizeof(options));
    options.read_environment = false;
    options.settings = settings.begin();
    options.settings_count = settings.size();
    tenure_coordinator* replica = nullptr;
    tenure_start_replica(&options, &replica, error());
    tenure_coordinator_free(replica);
    return message();
  };
  const tenure_setting alone = {tenure_text("cluster"), tenure_text("memory:")};
  EXPECT_EQ(start({alone}), "");
  EXPECT_THAT(start({}), HasSubstr("no cluster is set"));
  EXPECT_THAT(start({alone, alone}), HasSubstr("'cluster' is set twice"));
  EXPECT_THAT(start({alone, {tenure_text("data-dir"), x_}}), HasSubstr("'data-dir' is no setting"));
  EXPECT_THAT(start({alone, {tenure_text("ttl-max"), x_}}), HasSubstr("ttl-max: "));
  EXPECT_THAT(start({{{nullptr, 3}, x_}}), HasSubstr("its data is NULL"));
}

}  // namespace
}  // namespace tenure::c
