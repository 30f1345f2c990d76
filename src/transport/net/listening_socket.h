// Binds an address, and listens there.
#ifndef TENURE_TRANSPORT_NET_LISTENING_SOCKET_H_
#define TENURE_TRANSPORT_NET_LISTENING_SOCKET_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace tenure::net {

// A non-blocking socket, which a child of fork() does not keep.
class ListeningSocket {
 public:
  static constexpr int kBacklog = 1024;

  // `address` is host:port. `flag` is the setting that an error tells the user to change.
  //   kInvalidArgument  `address` has another form
  //   kUnavailable      The address cannot be bound
  static absl::StatusOr<ListeningSocket> Open(const std::string& address, absl::string_view flag);

  ListeningSocket(ListeningSocket&& other) noexcept;
  ListeningSocket& operator=(ListeningSocket&&) = delete;
  ~ListeningSocket() { Close(); }
  void Close();

  int descriptor() const { return descriptor_; }
  // The host as it was given, with the bound port. For port 0, the system chooses one.
  const std::string& address() const { return address_; }
  bool loopback() const;

 private:
  ListeningSocket() = default;

  int descriptor_ = -1;
  std::string address_;
};

// kUnavailable, with advice for the errno `error`.
absl::Status CannotListen(const std::string& address, int error);

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_NET_LISTENING_SOCKET_H_
