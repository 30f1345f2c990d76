// SHA-256 by OpenSSL, with each result checked.
#ifndef TENURE_BASE_SHA256_H_
#define TENURE_BASE_SHA256_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

struct evp_md_ctx_st;

namespace tenure {

// kFailedPrecondition, with advice, if openssl.cnf leaves this process without SHA-256. Each way to
// a Coordinator, a Member or stored data calls this first, because Sha256 can return no error.
absl::Status CheckSha256();

// A failure ends the process, with the message of CheckSha256().
class Sha256 {
 public:
  Sha256();
  void Add(absl::string_view bytes);
  // 32 bytes. Call it once.
  std::string Finish();

 private:
  std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

// 32 bytes.
std::string Sha256Of(absl::string_view bytes);
// 64 hexadecimal digits.
std::string HexSha256Of(absl::string_view bytes);

}  // namespace tenure

#endif  // TENURE_BASE_SHA256_H_
