// The relay speaks plain text, or gRPC's own TLS.
#ifndef TENURE_BENCH_FLOOR_CREDENTIALS_H_
#define TENURE_BENCH_FLOOR_CREDENTIALS_H_

#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>

#include <fstream>
#include <memory>
#include <sstream>
#include <string>

namespace tenure::bench::floor {

// The directory with ca.pem, n1.pem and n1.key. Empty: plain text. Set once, by main().
inline std::string& CertificateDirectory() {
  static std::string& directory = *new std::string();
  return directory;
}

inline std::string ReadPem(const std::string& name) {
  std::ostringstream text;
  text << std::ifstream(CertificateDirectory() + "/" + name).rdbuf();
  return text.str();
}

inline std::shared_ptr<grpc::ChannelCredentials> ChannelCredentials() {
  if (CertificateDirectory().empty()) return grpc::InsecureChannelCredentials();
  return grpc::SslCredentials({.pem_root_certs = ReadPem("ca.pem")});
}

inline std::shared_ptr<grpc::ServerCredentials> ServerCredentials() {
  if (CertificateDirectory().empty()) return grpc::InsecureServerCredentials();
  grpc::SslServerCredentialsOptions options;
  options.pem_key_cert_pairs.push_back({ReadPem("n1.key"), ReadPem("n1.pem")});
  return grpc::SslServerCredentials(options);
}

}  // namespace tenure::bench::floor

#endif  // TENURE_BENCH_FLOOR_CREDENTIALS_H_
