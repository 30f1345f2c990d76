#include "backends/k8s/curl_http.h"

#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <list>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "backends/k8s/curl_library.h"
#include "base/text.h"
#include "tenure/version.h"

namespace tenure::k8s {
namespace {

// The fields of ConnectOptions that a request needs.
struct ServerOptions {
  std::string server;
  std::string tls_ca;
  std::string token_file;
};

// Above the API server's limit for an object, which is 1.5 MiB.
constexpr std::size_t kBodyBytesMax = 4 << 20;
// A watch ends if the Loop falls this far behind.
constexpr int kLinesWaitingMax = 1000;
// CURLOPT_CA_CACHE_TIMEOUT, which older headers lack.
constexpr auto kCaCacheTimeout = static_cast<CURLoption>(CURLOPTTYPE_LONG + 321);

// fork() waits while a thread works in libcurl. Otherwise the child could inherit a locked mutex of
// the TLS library (pthread_atfork(3)).
std::mutex& ForkGate() {
  static std::mutex* const gate = new std::mutex();
  [[maybe_unused]] static const int registered =
      pthread_atfork([] { gate->lock(); }, [] { gate->unlock(); }, [] { gate->unlock(); });
  return *gate;
}

// What the Loop and the thread share of one request.
struct Exchange {
  HttpRequest request;  // its callbacks belong to the Loop
  const bool streams = request.on_line != nullptr;
  std::atomic<bool> ended = false;
  std::atomic<int> lines_waiting = 0;
};

// One request, on the thread.
class Transfer {
 public:
  Transfer(const CurlLibrary& curl, Loop& loop, std::shared_ptr<Exchange> exchange)
      : curl_(curl), loop_(loop), exchange_(std::move(exchange)) {}
  ~Transfer() {
    curl_.easy_cleanup(easy_);
    curl_.slist_free_all(headers_);
  }

  CURL* easy() const { return easy_; }
  void Abandon() { exchange_->ended = true; }
  // Removing a transfer waits for its name lookup, which would stall all others
  // (https://curl.se/libcurl/c/CURLOPT_QUICK_EXIT.html). So does a timeout of libcurl.
  bool is_abandoned() const { return exchange_->ended && !resolves_; }

  absl::Status Prepare(const ServerOptions& options) {
    const absl::StatusOr<std::string> token = ReadWord(options.token_file);
    if (!token.ok()) return absl::UnavailableError(token.status().message());
    for (const std::string& header :
         {"Authorization: Bearer " + *token, std::string("Content-Type: application/json"),
          std::string("Accept: application/json"), std::string("Expect:")})
      headers_ = curl_.slist_append(headers_, header.c_str());
    const HttpRequest& request = exchange_->request;
    bool ok = easy_ != nullptr && headers_ != nullptr;
    const auto set = [&](CURLoption option, auto value) {
      ok = ok && curl_.easy_setopt(easy_, option, value) == CURLE_OK;
    };
    // libcurl follows no redirect by default.
    set(CURLOPT_URL, (options.server + request.path).c_str());
    set(CURLOPT_PROXY, "");
    set(CURLOPT_USERAGENT, "tenure/" TENURE_VERSION_STRING);
    set(CURLOPT_HTTPHEADER, headers_);
    if (!options.tls_ca.empty()) {
      set(CURLOPT_CAINFO, options.tls_ca.c_str());
      curl_.easy_setopt(easy_, CURLOPT_CAPATH, nullptr);  // else the system's count too
      // Each new connection reads the file, and checks the server against it. libcurl before 7.87
      // has no such cache, and refuses the option (CURLOPT_CA_CACHE_TIMEOUT(3)).
      curl_.easy_setopt(easy_, kCaCacheTimeout, 0L);
      set(CURLOPT_SSL_SESSIONID_CACHE, 0L);
    }
    // Each request has a connection to itself, so none waits for another. libcurl closes that
    // connection if the request is abandoned (multi_done in lib/multi.c).
    set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    set(CURLOPT_FRESH_CONNECT, long{request.new_connection});
    set(CURLOPT_NOSIGNAL, 1L);
    // A new connection should not go to the address that has just failed.
    set(CURLOPT_DNS_CACHE_TIMEOUT, 0L);
    set(CURLOPT_DNS_SHUFFLE_ADDRESSES, 1L);
    set(CURLOPT_RESOLVER_START_DATA, this);
    set(
        CURLOPT_RESOLVER_START_FUNCTION, +[](void*, void*, void* self) {
          static_cast<Transfer*>(self)->resolves_ = true;
          return 0;
        });
    set(CURLOPT_OPENSOCKETDATA, this);
    set(
        CURLOPT_OPENSOCKETFUNCTION, +[](void* self, curlsocktype, curl_sockaddr* address) {
          return static_cast<Transfer*>(self)->OpenSocket(*address);
        });
    if (!request.body.empty()) {
      set(CURLOPT_CUSTOMREQUEST, "PUT");
      set(CURLOPT_POSTFIELDS, request.body.c_str());
    }
    set(CURLOPT_ERRORBUFFER, error_);
    set(CURLOPT_HEADERDATA, this);
    set(
        CURLOPT_HEADERFUNCTION, +[](char*, std::size_t, std::size_t size, void* self) {
          static_cast<Transfer*>(self)->OnHeader();
          return size;
        });
    set(CURLOPT_WRITEDATA, this);
    set(
        CURLOPT_WRITEFUNCTION, +[](char* bytes, std::size_t, std::size_t size, void* self) {
          return static_cast<Transfer*>(self)->OnBytes({bytes, size}) ? size : 0;
        });
    return ok ? absl::OkStatus() : absl::UnavailableError("libcurl cannot make the request");
  }

  void Finish(CURLcode result) {
    if (result != CURLE_OK)
      return End(absl::UnavailableError(error_[0] != 0 ? error_ : curl_.easy_strerror(result)));
    // Behind a load balancer, the next connection may reach a server that is well.
    curl_socket_t sick = CURL_SOCKET_BAD;
    if (code() >= 500 || code() == 429) curl_.easy_getinfo(easy_, CURLINFO_ACTIVESOCKET, &sick);
    if (sick != CURL_SOCKET_BAD) shutdown(sick, SHUT_RDWR);
    curl_off_t retry_after_s = 0;
    curl_.easy_getinfo(easy_, CURLINFO_RETRY_AFTER, &retry_after_s);
    End(HttpResponse{code(), std::move(body_), absl::Seconds(retry_after_s)});
  }

  void End(absl::StatusOr<HttpResponse> answer) {
    if (exchange_->ended) return;
    loop_.Post([exchange = exchange_, answer = std::move(answer)] {
      if (!exchange->ended.exchange(true)) exchange->request.on_end(answer);
    });
  }

 private:
  int code() const {
    long code = 0;
    curl_.easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &code);
    return static_cast<int>(code);
  }

  curl_socket_t OpenSocket(const curl_sockaddr& address) {
    resolves_ = false;
    return is_abandoned()
               ? CURL_SOCKET_BAD
               : socket(address.family, address.socktype | SOCK_CLOEXEC, address.protocol);
  }

  void OnHeader() {
    if (exchange_->streams && code() == 200 && !std::exchange(streaming_, true)) Pass("");
  }

  bool OnBytes(absl::string_view bytes) {
    body_.append(bytes.data(), bytes.size());
    for (std::size_t end = 0; streaming_ && (end = body_.find('\n')) != body_.npos;) {
      Pass(body_.substr(0, end));
      body_.erase(0, end + 1);
    }
    return body_.size() <= kBodyBytesMax && exchange_->lines_waiting <= kLinesWaitingMax;
  }

  void Pass(std::string line) {
    ++exchange_->lines_waiting;
    loop_.Post([exchange = exchange_, line = std::move(line)] {
      --exchange->lines_waiting;
      if (!exchange->ended) exchange->request.on_line(line);
    });
  }

  const CurlLibrary& curl_;
  Loop& loop_;
  const std::shared_ptr<Exchange> exchange_;
  CURL* const easy_ = curl_.easy_init();
  curl_slist* headers_ = nullptr;
  char error_[CURL_ERROR_SIZE] = {};
  bool resolves_ = false;
  bool streaming_ = false;
  std::string body_;
};

class CurlHttp final : public Http {
 public:
  CurlHttp(const CurlLibrary& curl, Loop& loop, const ConnectOptions& options)
      : curl_(curl),
        loop_(loop),
        options_{
            .server = options.server, .tls_ca = options.tls_ca, .token_file = options.token_file} {}
  ~CurlHttp() override {
    if (!thread_.joinable()) {
      curl_.multi_cleanup(multi_);
      return;
    }
    {
      const std::lock_guard lock(mutex_);
      stops_ = true;
      curl_.multi_wakeup(multi_);
    }
    thread_.join();
  }

  absl::Status Start() try {
    if (multi_ == nullptr)
      return absl::ResourceExhaustedError("libcurl cannot start: raise ulimit -n");
    thread_ = std::thread([this, &gate = ForkGate()] {
      pthread_setname_np(pthread_self(), "tenure-curl");
      Run(gate);
    });
    return absl::OkStatus();
  } catch (const std::system_error& error) {
    return absl::ResourceExhaustedError(absl::StrCat("cannot start a thread: ", error.what()));
  }

  TimerHandle Send(HttpRequest request) override {
    const std::shared_ptr<Exchange> exchange(new Exchange{std::move(request)});
    {
      const std::lock_guard lock(mutex_);
      new_.push_back(exchange);
    }
    curl_.multi_wakeup(multi_);
    TimerHandle timeout = loop_.At(loop_.Now() + exchange->request.timeout, [this, exchange] {
      if (exchange->ended.exchange(true)) return;
      curl_.multi_wakeup(multi_);
      exchange->request.on_end(absl::DeadlineExceededError("the API server does not answer"));
    });
    return TimerHandle([this, exchange, timeout = std::move(timeout)] {
      if (!exchange->ended.exchange(true)) curl_.multi_wakeup(multi_);
    });
  }

 private:
  void Run(std::mutex& fork_gate) {
    // libcurl's own guard would change the process's handler, so it is off (CURLOPT_NOSIGNAL(3)).
    // The signal goes to the thread that wrote (POSIX, write).
    sigset_t broken_pipe;
    sigemptyset(&broken_pipe);
    sigaddset(&broken_pipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &broken_pipe, nullptr);
    std::unique_lock in_libcurl(fork_gate);
    std::list<Transfer> transfers;
    const auto remove = [&](const auto& is_over) {
      transfers.remove_if([&](const Transfer& transfer) {
        if (!is_over(transfer)) return false;
        curl_.multi_remove_handle(multi_, transfer.easy());
        return true;
      });
    };
    while (true) {
      std::unique_lock lock(mutex_);
      const bool stops = stops_;
      const std::list<std::shared_ptr<Exchange>> added = std::exchange(new_, {});
      lock.unlock();
      for (const auto& exchange : added) {
        Transfer& transfer = transfers.emplace_back(curl_, loop_, exchange);
        absl::Status status = transfer.Prepare(options_);
        if (status.ok() && curl_.multi_add_handle(multi_, transfer.easy()) == CURLM_OK) continue;
        transfer.End(status.ok() ? absl::UnavailableError("libcurl is out of memory") : status);
        transfers.pop_back();
      }
      if (stops) std::ranges::for_each(transfers, &Transfer::Abandon);
      remove([](const Transfer& transfer) { return transfer.is_abandoned(); });
      int count = 0;
      curl_.multi_perform(multi_, &count);
      while (const CURLMsg* const message = curl_.multi_info_read(multi_, &count)) {
        const auto done = std::ranges::find(transfers, message->easy_handle, &Transfer::easy);
        done->Finish(message->data.result);
        remove([&](const Transfer& transfer) { return &transfer == &*done; });
      }
      if (stops && transfers.empty()) break;
      in_libcurl.unlock();
      curl_.multi_poll(multi_, nullptr, 0, stops ? 10 : 60'000, nullptr);
      in_libcurl.lock();
    }
    curl_.multi_cleanup(multi_);  // closing a connection writes to it
  }

  const CurlLibrary& curl_;
  Loop& loop_;
  const ServerOptions options_;
  CURLM* const multi_ = curl_.multi_init();
  std::mutex mutex_;
  bool stops_ = false;                        // guarded by mutex_
  std::list<std::shared_ptr<Exchange>> new_;  // guarded by mutex_
  std::thread thread_;
};

}  // namespace

absl::StatusOr<std::string> ReadWord(const std::string& path) {
  std::string bytes(64 << 10, '\0');
  std::ifstream file(path, std::ios::binary);
  bytes.resize(file.read(bytes.data(), static_cast<std::streamsize>(bytes.size())).gcount());
  const absl::StatusOr<absl::string_view> text = TextOfFile(bytes);
  if (!text.ok())
    return absl::InvalidArgumentError(
        absl::StrCat("the file ", path, " ", text.status().message()));
  const absl::string_view word = absl::StripAsciiWhitespace(*text);
  if (!word.empty() && std::ranges::all_of(word, absl::ascii_isgraph)) return std::string(word);
  return absl::InvalidArgumentError(absl::StrCat(
      "the file ", path, file.is_open() ? " must have one word" : " cannot be opened"));
}

absl::StatusOr<std::unique_ptr<Http>> NewCurlHttp(Loop& loop, const ConnectOptions& options) {
  const CurlLibrary* const curl = CurlLibrary::Get();
  if (curl == nullptr) {
    return absl::FailedPreconditionError(
        "k8s:// needs libcurl 7.68 or later: install it, on Debian as libcurl3-gnutls");
  }
  auto http = std::make_unique<CurlHttp>(*curl, loop, options);
  if (absl::Status started = http->Start(); !started.ok()) return started;
  return http;
}

}  // namespace tenure::k8s
