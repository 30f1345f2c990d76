// Whether an address stays within this machine.
#ifndef TENURE_BASE_LOOPBACK_H_
#define TENURE_BASE_LOOPBACK_H_

#include <string>

namespace tenure {

// True if the host in `address` ("host:port") is a loopback IP address or `localhost`. It asks no
// name server, so any other name is false.
bool IsLoopback(const std::string& address);

// True if the socket's own address is a loopback address. For an accepted socket, that is the
// address which the other side has connected to.
bool IsOnLoopback(int socket);

}  // namespace tenure

#endif  // TENURE_BASE_LOOPBACK_H_
