// Addresses of the form 127.0.0.1:PORT, for the servers of a benchmark.
#ifndef TENURE_BENCH_COMPARE_LOOPBACK_H_
#define TENURE_BENCH_COMPARE_LOOPBACK_H_

#include <sys/types.h>

#include <cstdint>
#include <string>

namespace tenure::bench {

// An address that was free a moment ago, below the range of ephemeral ports. Not thread-safe.
std::string FreeAddress();
int PortOf(const std::string& address);

// "n1=127.0.0.1:PORT,n2=...,n3=..." with free addresses.
std::string FreeCluster();

// Both return a socket. ListenAt calls Abort if it fails, and ConnectTo returns -1.
int ListenAt(const std::string& address);
int ConnectTo(const std::string& address);
// Whether the process has the TCP socket that connects these two ports.
bool HasConnection(pid_t process, int local_port, int remote_port);

// Sends `request`, and returns all that the server sends until it closes the connection or is
// silent for `limit_ms`. Empty if the server does not listen yet.
std::string Ask(const std::string& address, const std::string& request, int limit_ms = 1000);

// The TCP segments with new data that all processes of this network namespace have sent so far.
std::uint64_t TcpMessagesSent();

}  // namespace tenure::bench

#endif  // TENURE_BENCH_COMPARE_LOOPBACK_H_
