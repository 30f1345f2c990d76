// SPDX-License-Identifier: Apache-2.0
// Part of awaitable.h. Programs do not include it.
//
// Follows "Requirements on asynchronous operations", "Service requirements" and "Per-Operation
// Cancellation" of Asio's manual (think-async.com/Asio). Argument-dependent lookup finds Asio's
// functions. So the same code serves Asio and Boost.Asio, and normally includes neither.
#ifndef TENURE_INTERNAL_ASIO_OPERATION_H_
#define TENURE_INTERNAL_ASIO_OPERATION_H_

#include <memory>
#include <mutex>
#include <optional>
#include <type_traits>
#include <unordered_set>
#include <utility>

#include "tenure/internal/cancellation.h"

// The macros ASIO_NO_TS_EXECUTORS and BOOST_ASIO_NO_TS_EXECUTORS remove context() from executors.
// The replacement is a property, which needs Asio's headers.
#if defined(ASIO_NO_TS_EXECUTORS) && __has_include(<asio/execution/context.hpp>)
#include <asio/execution/context.hpp>
#include <asio/query.hpp>
#define TENURE_INTERNAL_ASIO ::asio
#elif defined(BOOST_ASIO_NO_TS_EXECUTORS) && __has_include(<boost/asio/execution/context.hpp>)
#include <boost/asio/execution/context.hpp>
#include <boost/asio/query.hpp>
#define TENURE_INTERNAL_ASIO ::boost::asio
#endif

namespace tenure::client_internal {

// Returns a pointer to the execution context of `executor`, or nullptr_t if it names none.
template <typename Executor>
auto AsioContextOf(const Executor& executor) {
  if constexpr (requires { executor.context(); }) {
    return &executor.context();
#ifdef TENURE_INTERNAL_ASIO
  } else if constexpr (TENURE_INTERNAL_ASIO::can_query<
                           const Executor&, TENURE_INTERNAL_ASIO::execution::context_t>::value) {
    return &TENURE_INTERNAL_ASIO::query(executor, TENURE_INTERNAL_ASIO::execution::context);
#undef TENURE_INTERNAL_ASIO
#endif
  } else {
    return nullptr;
  }
}

// A unique address for the type of `executor`, or for the type of the executor that it wraps.
template <typename Executor>
const void* AsioTypeOf(const Executor& executor) {
  if constexpr (requires { &executor.target_type(); }) {
    return &executor.target_type();
  } else if constexpr (requires { executor.target_type(); }) {
    return executor.target_type();  // in programs without typeid
  } else {
    static char type;
    return &type;
  }
}

// The operations of one execution context whose handlers still wait. Thread-safe.
class AsioOperations {
 public:
  class Operation {
   public:
    virtual ~Operation() = default;
    // Cancels the call and destroys the handler. The operation does not touch the context
    // afterwards.
    virtual void Abandon() = 0;
  };

  // Records `executor_type`, a result of AsioTypeOf. Returns true if it was not recorded before.
  bool IsNew(const void* executor_type) {
    const std::lock_guard<std::mutex> lock(mutex_);
    return executor_types_.insert(executor_type).second;
  }
  // Registers a waiting operation. After AbandonAll, registers nothing and returns false.
  bool Add(std::shared_ptr<Operation> operation) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (!closed_) waiting_.insert(std::move(operation));
    return !closed_;
  }
  void Remove(const std::shared_ptr<Operation>& operation) {
    const std::lock_guard<std::mutex> lock(mutex_);
    waiting_.erase(operation);
  }
  void AbandonAll() {
    std::unique_lock<std::mutex> lock(mutex_);
    closed_ = true;
    const auto waiting = std::exchange(waiting_, {});
    lock.unlock();
    for (const std::shared_ptr<Operation>& operation : waiting) operation->Abandon();
  }

 private:
  std::mutex mutex_;
  bool closed_ = false;
  std::unordered_set<std::shared_ptr<Operation>> waiting_;
  std::unordered_set<const void*> executor_types_;
};

// Abandons the pending operations when their execution context shuts down. `Context` is Asio's
// execution_context.
template <typename Context>
class AsioService final : public Context::service {
 public:
  using key_type = AsioService;
  static inline typename Context::id id;  // Asio's key in programs without typeid

  explicit AsioService(Context& context) : Context::service(context) {}
  // Asio does not call shutdown() on a service that was created during the shutdown.
  ~AsioService() override { operations_.AbandonAll(); }

  AsioOperations& operations() { return operations_; }

 private:
  void shutdown() noexcept override { operations_.AbandonAll(); }

  AsioOperations operations_;
};

// Abandons the operations before an executor's own service, such as the strand service, shuts down.
// No thread may post to the executor from then on. A context shuts its services down from the
// newest to the oldest. So each new type of executor gets a new sentinel, which is newer than that
// executor's service.
template <typename Context, int kNumber = 0>
class AsioSentinel final : public Context::service {
 public:
  using key_type = AsioSentinel;
  static inline typename Context::id id;

  // Adds a new sentinel to `context`. A context has at most one service of each class, so this
  // function uses the first unused kNumber.
  static void AddTo(Context& context) {
    constexpr int kSentinelsMax = 8;
    if (!has_service<AsioSentinel>(context)) {
      use_service<AsioSentinel>(context);
    } else if constexpr (kNumber + 1 < kSentinelsMax) {
      AsioSentinel<Context, kNumber + 1>::AddTo(context);
    }
  }

  explicit AsioSentinel(Context& context) : Context::service(context) {}

 private:
  void shutdown() noexcept override {
    use_service<AsioService<Context>>(this->context()).operations().AbandonAll();
  }
};

// One call of Tenure whose result of type T goes to a completion handler.
template <typename Handler, typename T>
class AsioOperation final : public AsioOperations::Operation,
                            public std::enable_shared_from_this<AsioOperation<Handler, T>> {
 public:
  // `start(cancellation, done)` makes the call.
  template <typename Start>
  static void Initiate(Handler handler, Start start) {
    const auto cancellation = std::make_shared<Cancellation>();
    ConnectSlot(handler, cancellation);
    AsioOperations* const others = OperationsOf(get_associated_executor(handler));
    auto operation = std::make_shared<AsioOperation>(std::move(handler), cancellation, others);
    if (others != nullptr && !others->Add(operation)) return operation->Abandon();
    std::move(start)(cancellation, Done(std::move(operation)));
  }

  AsioOperation(Handler handler, std::shared_ptr<Cancellation> cancellation, AsioOperations* others)
      : cancellation_(std::move(cancellation)), others_(others) {
    Allocator allocator(get_associated_allocator(handler));
    Work work = make_work_guard(handler);
    waiting_ = Memory::allocate(allocator, 1);
    std::construct_at(waiting_, std::move(work), std::move(handler));
  }
  ~AsioOperation() override {
    if (waiting_ != nullptr) Take();
  }

  void Abandon() override {
    std::unique_lock<std::mutex> lock(mutex_);
    if (waiting_ == nullptr) return;
    const Waiting waiting = Take();
    lock.unlock();
    cancellation_->Abandon();
  }

 private:
  using Work = decltype(make_work_guard(std::declval<Handler&>()));
  using HandlerAllocator =
      std::decay_t<decltype(get_associated_allocator(std::declval<Handler&>()))>;

  // A handler that waits for its result. `work` keeps the context's run() from returning, and is
  // destroyed after the handler.
  struct Waiting {
    Waiting(Work its_work, Handler its_handler)
        : work(std::move(its_work)), handler(std::move(its_handler)) {}
    Work work;
    Handler handler;
  };
  using Memory = typename std::allocator_traits<HandlerAllocator>::template rebind_traits<Waiting>;
  using Allocator = typename Memory::allocator_type;

  // Runs on the handler's executor. If there is no result, it only destroys the handler there.
  struct Completion {
    using allocator_type = HandlerAllocator;
    allocator_type get_allocator() const noexcept { return get_associated_allocator(handler); }
    void operator()() {
      if (result.has_value()) std::move(handler)(*std::move(result));
    }
    Handler handler;
    std::optional<T> result;
  };

  // The callback for Tenure's call. Destroying it without a call ends the operation without a
  // result.
  class Done {
   public:
    explicit Done(std::shared_ptr<AsioOperation> operation) : operation_(std::move(operation)) {}
    Done(Done&&) noexcept = default;
    ~Done() {
      if (operation_ != nullptr) operation_->Complete(std::nullopt);
    }
    void operator()(T result) {
      std::exchange(operation_, nullptr)
          ->Complete(std::optional<T>(std::in_place, std::move(result)));
    }

   private:
    std::shared_ptr<AsioOperation> operation_;
  };

  template <typename Executor>
  static AsioOperations* OperationsOf(const Executor& executor) {
    using Named = std::remove_pointer_t<decltype(AsioContextOf(executor))>;
    if constexpr (requires { typename Named::service; }) {
      using Context =
          std::remove_reference_t<decltype(std::declval<typename Named::service&>().context())>;
      Context& context = *AsioContextOf(executor);
      AsioOperations& operations = use_service<AsioService<Context>>(context).operations();
      if (operations.IsNew(AsioTypeOf(executor))) AsioSentinel<Context>::AddTo(context);
      return &operations;
    } else {
      return nullptr;
    }
  }

  // A cancelled wait has no effect, so every type of cancellation ends it. The slot is not cleared
  // afterwards, because another thread may emit its signal at that moment.
  static void ConnectSlot(Handler& handler, const std::shared_ptr<Cancellation>& cancellation) {
    [[maybe_unused]] const auto connect = [&cancellation](auto slot) {
      if (!slot.is_connected()) return;
      slot.assign([cancel = Cancellation::CancelIfAlive{cancellation}](auto type) {
        if (type != decltype(type)::none) cancel();
      });
    };
    // Asio before 1.19 has no slots, and use_awaitable.hpp alone does not declare the function.
    if constexpr (requires { get_associated_cancellation_slot(handler); }) {
      connect(get_associated_cancellation_slot(handler));
    } else if constexpr (requires { handler.get_cancellation_slot(); }) {
      connect(handler.get_cancellation_slot());
    }
  }

  // Moves the handler out and frees its memory. Asio requires that before the handler runs.
  Waiting Take() {
    Waiting waiting(std::move(*waiting_));
    Allocator allocator(get_associated_allocator(waiting.handler));
    std::destroy_at(waiting_);
    Memory::deallocate(allocator, std::exchange(waiting_, nullptr), 1);
    return waiting;
  }

  // The mutex keeps the context from shutting down while this thread uses it. post() never runs the
  // handler inside the call, so the context's destructor does not wait for the handler.
  void Complete(std::optional<T> result) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (waiting_ == nullptr) return;  // abandoned: destroying the result releases any lock
    {
      Waiting waiting = Take();
      post(waiting.work.get_executor(), Completion{std::move(waiting.handler), std::move(result)});
    }
    if (others_ != nullptr) others_->Remove(this->shared_from_this());
  }

  const std::shared_ptr<Cancellation> cancellation_;
  // The waiting operations of the handler's context; null if the executor has no context.
  AsioOperations* const others_;
  std::mutex mutex_;
  Waiting* waiting_ = nullptr;  // null once the handler is posted or destroyed
};

}  // namespace tenure::client_internal

#endif  // TENURE_INTERNAL_ASIO_OPERATION_H_
