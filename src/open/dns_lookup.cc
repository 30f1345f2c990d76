#include "open/dns_lookup.h"

#include <memory>
#include <utility>
#include <vector>

#include "open/schemes.h"
#if defined(TENURE_WITH_GRPC) || defined(TENURE_WITH_HTTP2)
#include "transport/net/resolver.h"
#endif

namespace tenure {

#if defined(TENURE_WITH_GRPC) || defined(TENURE_WITH_HTTP2)
backends::NameOptions::LookUp LookUpInDns(Loop& loop, std::string name) {
  return [resolver = std::make_shared<net::Resolver>(&loop),
          name = std::move(name)](backends::NameOptions::Found found) {
    resolver->Resolve(name, [&cache = *resolver, name,
                             found = std::move(found)](const net::Addresses& addresses) mutable {
      // Skipping all addresses ends the cached answer.
      for (const std::string& each : addresses.value_or(std::vector<std::string>()))
        cache.Skip(name, each);
      std::move(found)(addresses);
    });
  };
}

absl::StatusOr<std::vector<std::string>> LookUpOnce(const std::string& name) {
  return net::LookUp(name);
}
#else
// No client can connect, so nothing calls it.
// NOLINTNEXTLINE(performance-unnecessary-value-param): the other definition moves from it
backends::NameOptions::LookUp LookUpInDns(Loop& /*loop*/, std::string /*name*/) { return nullptr; }

absl::StatusOr<std::vector<std::string>> LookUpOnce(const std::string& /*name*/) {
  return MissingTransport(TransportKind::kDefault);
}
#endif

}  // namespace tenure
