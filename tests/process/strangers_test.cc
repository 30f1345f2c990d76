// Tests that a member process survives malformed data on its port (X2 in tests/pitfalls.md, and
// similar cases).
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/process/cluster.h"
#include "tests/support/watch.h"
#include "tests/transport/net/stranger.h"
#include "transport/streams/client_stream.h"

namespace tenure::process {
namespace {

using net::ClientHelloMessage;
using net::Data;
using net::Http2Preface;
using net::kClientMethod;
using net::kPeerMethod;
using net::Opening;
using net::Prefix;
using net::Stranger;

// Returns the value of a memory field of /proc/PID/status, in KiB.
std::int64_t MemoryKib(pid_t pid, const std::string& field) {
  std::ifstream status(absl::StrCat("/proc/", pid, "/status"));
  for (std::string name; status >> name;) {
    std::int64_t kib = 0;
    if (name == field + ":" && status >> kib) return kib;
  }
  ADD_FAILURE() << "no " << field;
  return 0;
}

class MalformedInputTest : public ProcessTest {
 protected:
  void ExpectServes() {
    const Result held = RunTenure({"lock", "a", "--", "true"}, cluster_.endpoints());
    EXPECT_EQ(held.status, 0) << held.err;
  }

  Cluster cluster_;
};

TEST_F(MalformedInputTest, X2_GarbageAndOversizedMessagesCloseTheConnectionAndUseLittleMemory) {
  const int leader = cluster_.AwaitLeader();
  ExpectServes();
  const pid_t pid = cluster_.member(leader).pid();
  const std::int64_t resident = MemoryKib(pid, "VmHWM");
  const std::int64_t mapped = MemoryKib(pid, "VmPeak");

  std::vector<std::unique_ptr<Stranger>> strangers;
  for (const std::string& bytes :
       {std::string(1000, 'x'), std::string("GET / HTTP/1.1\r\n\r\n"), std::string(64, '\xff'),
        Http2Preface() + std::string(1000, '\xff'),
        Opening(kClientMethod) + Data(Prefix(5) + "\xff\xff\xff\xff\xff"),
        Opening(kPeerMethod) + Data(Prefix(5) + "\xff\xff\xff\xff\xff"),
        // These announce a gRPC message of 1 GiB: the first two as the first message, the third
        // after Tenure's hello message.
        Opening(kClientMethod) + Data(Prefix(1 << 30) + "x"),
        Opening(kPeerMethod) + Data(Prefix(1 << 30) + "x"),
        Opening(kClientMethod) + Data(ClientHelloMessage() + Prefix(1 << 30) + "x")}) {
    strangers.push_back(std::make_unique<Stranger>(cluster_.address(leader)));
    strangers.back()->Write(bytes);
  }
  // This connection sends one byte at a time and never finishes its gRPC message.
  Stranger slow(cluster_.address(leader));
  slow.Write(Opening(kClientMethod) + Data(ClientHelloMessage() + Prefix(1'000'000)));
  ExpectServes();
  EXPECT_TRUE(Eventually([&] { return !slow.Write(Data("x")) || slow.ClosedWithin(20); }));
  for (const auto& stranger : strangers) EXPECT_TRUE(stranger->Closed());

  ExpectServes();
  EXPECT_TRUE(cluster_.member(leader).running());
  EXPECT_LT(MemoryKib(pid, "VmHWM") - resident, 16 << 10);
  EXPECT_LT(MemoryKib(pid, "VmPeak") - mapped, 512 << 10);
}

}  // namespace
}  // namespace tenure::process
