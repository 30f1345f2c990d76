// The flags of `tenure serve`.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "base/host_port.h"
#include "cli/flags/subcommand.h"
#include "config/limit_values.h"

namespace tenure::cli {
namespace {

Invocation CheckServe(ServeFlags flags) {
  if (flags.cluster.empty()) {
    if (flags.id.empty()) flags.id = "n1";
    flags.development = true;
    flags.assert_new = true;
    std::string address = kDefaultEndpoint;
    if (!flags.listen.empty()) {
      const absl::string_view port = HostPort(flags.listen).port;
      if (port.empty()) {
        return Usage("serve", absl::StrCat("--listen: '", flags.listen, "' is not host:port"));
      }
      const bool any =
          absl::StartsWith(flags.listen, "0.0.0.0:") || absl::StartsWith(flags.listen, "[::]:");
      address = any ? absl::StrCat("127.0.0.1:", port) : flags.listen;
    }
    flags.cluster = absl::StrCat(flags.id, "=", address);
  } else if (flags.id.empty()) {
    return Usage("serve",
                 absl::StrCat("--cluster needs --id: which of ", flags.cluster, " is this one?"));
  }
  if (flags.strict_restart && flags.data.empty()) {
    return Usage("serve",
                 "--strict-restart is for members with --data: without it each start is a new "
                 "incarnation, which is not trusted anyway");
  }
  if (flags.election_timeout < absl::Milliseconds(10)) {
    return Usage("serve", "--election-timeout: must be at least 10ms");
  }
  if (flags.ttl_max < absl::Seconds(1)) {
    return Usage("serve", "--ttl-max: leases last one second at least");
  }
  return flags;
}

class Serve final : public Subcommand {
 public:
  Serve(CLI::App& program, std::string* /*endpoints*/)
      : Subcommand(program, "serve",
                   "Run a member. Without --cluster: one for development, on 127.0.0.1:7400") {
    CLI::App* const serve = app();
    serve->add_option("--id", flags_.id, "This member's name, one of those in --cluster")
        ->type_name("NAME");
    serve
        ->add_option("--cluster", flags_.cluster,
                     "All members, the same on each: n1=host:port,n2=host:port,n3=host:port")
        ->type_name("LIST");
    serve->add_flag(
        "--new", flags_.assert_new,
        "Assert that no process still holds a lock of an earlier cluster. Unless every member has "
        "it, a new cluster grants nothing for the longest TTL. A member that has data ignores it");
    serve
        ->add_option("--listen", flags_.listen,
                     "The address to bind, if not this member's in --cluster")
        ->type_name("ADDR");
    serve
        ->add_option("--data", flags_.data,
                     "The directory for this member's data. Without it, the data is in memory")
        ->type_name("DIR");
    serve->add_flag("--strict-restart", flags_.strict_restart,
                    "With --data: after a start, do not vote until all other members have reported "
                    "what they know of this member. This detects outdated data before it is used");
    AddDuration(serve, "--election-timeout", &flags_.election_timeout,
                "Members start an election after one to two times this long without a leader. The "
                "same on every member");
    AddDuration(serve, "--ttl-max", &flags_.ttl_max,
                "The longest lease of a new cluster, and the most that `tenure limit` may allow");
    serve
        ->add_option("--limits", limits_,
                     "The limits of a new cluster, such as key_memory_bytes=8GiB,sessions=500000. "
                     "The same on every member. Later, `tenure limit` changes them")
        ->allow_extra_args(false)
        ->type_name("LIST");
    AddSize(serve, "--snapshot-log-bytes", &flags_.snapshot_log_bytes,
            "Take a snapshot when the log has grown by this much");
    AddSize(serve, "--log-bytes-max", &flags_.log_bytes_max,
            "The largest size of the log. Beyond it, new commands are refused");
    AddDuration(serve, "--leave-timeout", &flags_.leave_timeout,
                "In memory: how long to wait at most, after SIGTERM, until the other members have "
                "all of this member's data");
    serve
        ->add_option("--final-status", flags_.final_status,
                     "The exit status if a restart cannot help: the cluster removed this member, "
                     "its data is damaged, or its program is too old")
        ->type_name("STATUS")
        ->capture_default_str()
        ->check(CLI::Range(1, 255));
    serve
        ->add_option("--revision-floor", flags_.revision_floor,
                     "The highest known token, if all data is lost and wall clocks may have gone "
                     "back. The same on every member")
        ->type_name("TOKEN");
    serve
        ->add_option("--max-connections", flags_.max_connections,
                     "The most connections of clients and members. Each needs two open files")
        ->type_name("COUNT")
        ->capture_default_str()
        ->check(CLI::Range(16, 1 << 24));
    serve
        ->add_option("--transport", transport_,
                     "The library for the network: grpc (the default), or http2, which is faster. "
                     "Members and clients of both work together")
        ->envname("TENURE_TRANSPORT")
        ->type_name("NAME");
    AddDuration(
        serve, "--spin", &flags_.spin,
        "How long a busy member polls before it sleeps. 0 saves CPU time, and costs latency");
    serve
        ->add_option("--permissions", flags_.permissions,
                     "The rules of which client may do what, the same on every member. Needs "
                     "--require-tls")
        ->type_name("FILE")
        ->group("TLS");
    serve
        ->add_option("--audit-log", flags_.audit_log,
                     "Append a line of JSON for each break, change of members and refusal. Rotate "
                     "the file by renaming it")
        ->type_name("FILE");
  }
  Invocation Finish(const std::string& /*endpoints*/,
                    std::vector<std::string> /*command*/) override {
    flags_.tls = tls();
    if (transport_ == "grpc" || transport_ == "http2") {
      flags_.transport = transport_ == "grpc" ? TransportKind::kGrpc : TransportKind::kHttp2;
    } else if (!transport_.empty()) {
      return Usage("serve", absl::StrCat("--transport (TENURE_TRANSPORT): '", transport_,
                                         "' is neither grpc nor http2"));
    }
    const absl::StatusOr<ClusterLimits> limits = config::ParseLimits(limits_);
    if (!limits.ok()) return Usage("serve", absl::StrCat("--limits: ", limits.status().message()));
    flags_.limits = *limits;
    return CheckServe(std::move(flags_));
  }

 private:
  ServeFlags flags_;
  std::string transport_;
  std::vector<std::string> limits_;
};

}  // namespace

std::unique_ptr<Subcommand> MakeServe(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Serve>(program, endpoints);
}

}  // namespace tenure::cli
