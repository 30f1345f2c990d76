#include "storage/sqlite/format.h"

#include <openssl/rand.h>

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/keep_openssl.h"
#include "base/sha256.h"
#include "codec/decoder.h"
#include "codec/encoder.h"
#include "codec/log_fields.h"

namespace tenure {
namespace {

// The message StoredHead of storage.proto. Its digests are strings, so that decoding can detect a
// wrong length.
struct StoredHead : sqlite::Head {
  std::string trimmed_digest_bytes;
  std::string last_digest_bytes;
};

// Wraps a field of message type, so that the encoder omits it while its empty() is true.
template <typename T>
struct UnlessEmpty {
  explicit UnlessEmpty(T& field) : value(field) {}
  void Write(auto& out, int number) const {
    if (!value.empty()) out.Write(number, value);
  }
  void Clear() { value = {}; }
  void Read(auto& in, int number) { in.Read(number, value); }
  T& value;
};

}  // namespace

TENURE_FIELDS(StoredHead, 0, Fixed(r.held.cluster.high), Fixed(r.held.cluster.low),
              r.held.self.name, Fixed(r.held.self.incarnation), r.held.hard_state.term,
              r.held.hard_state.vote.name, Fixed(r.held.hard_state.vote.incarnation),
              r.held.trimmed_through, r.held.trimmed_term, r.held.trimmed_stamp_ns,
              SharedPart(r.held.trimmed_configuration), r.trimmed_digest_bytes, r.last_index,
              r.last_digest_bytes, UnlessEmpty(r.held.snapshot), r.first_piece, r.piece_count,
              r.next_piece, r.held.attested, r.held.hard_state.promise_max_ns,
              r.held.hard_state.diverged_at, r.held.hard_state.abstains, r.log_follows);

}  // namespace tenure

namespace tenure::sqlite {
namespace {

// ---- Digests

// Encodes the number as eight little-endian bytes, whatever the machine's byte order.
std::string Fixed64(std::uint64_t number) {
  std::string bytes(8, '\0');
  for (char& byte : bytes) {
    byte = static_cast<char>(number & 0xff);
    number >>= 8;
  }
  return bytes;
}

std::uint64_t FromFixed64(absl::string_view bytes) {
  std::uint64_t number = 0;
  for (std::size_t i = 8; i-- > 0;) number = number << 8 | static_cast<unsigned char>(bytes[i]);
  return number;
}

// A tag that is hashed first, so that different kinds of data never have the same digest.
enum class What : char { kEntry = 'e', kPiece = 'p', kSeal = 's', kHead = 'h' };

// The digest of the tag `what` and the concatenated `parts`. For each tag, all parts but the last
// have fixed lengths, so the concatenation is unambiguous.
Digest DigestOf(What what, std::initializer_list<absl::string_view> parts) {
  const char tag = static_cast<char>(what);
  Sha256 sha256;
  sha256.Add({&tag, 1});
  for (const absl::string_view part : parts) sha256.Add(part);
  const std::string whole = sha256.Finish();
  Digest digest;
  std::copy_n(whole.begin(), digest.size(), digest.begin());
  return digest;
}

bool ToDigest(absl::string_view bytes, Digest* digest) {
  if (bytes.size() != digest->size()) return false;
  std::ranges::copy(bytes, digest->begin());
  return true;
}

constexpr std::size_t kNonceBytes = sizeof(Nonce);
constexpr std::size_t kDigestBytes = sizeof(Digest);

std::string Seal(const Nonce& nonce, std::uint64_t transaction) {
  std::string seal =
      absl::StrCat(absl::string_view(nonce.data(), nonce.size()), Fixed64(transaction));
  absl::StrAppend(&seal, View(DigestOf(What::kSeal, {seal})));
  return seal;
}

}  // namespace

// ---- Entries and pieces

Digest EntryDigest(const Digest& before, Index index, absl::string_view content) {
  return DigestOf(What::kEntry, {View(before), Fixed64(index), content});
}

Digest PieceDigest(std::uint64_t number, std::uint64_t begin, absl::string_view content) {
  return DigestOf(What::kPiece, {Fixed64(number), Fixed64(begin), content});
}

std::string EncodeEntry(const raft::Entry& entry) { return codec::Encode(entry); }

absl::StatusOr<raft::Entry> DecodeEntry(absl::string_view content) {
  raft::Entry entry;
  if (!codec::Decode(content, entry).well_formed) return absl::DataLossError("it cannot be parsed");
  if (entry.kind > raft::kLastEntryKind) {
    return absl::DataLossError("it is of a kind that this version does not know");
  }
  return entry;
}

// ---- The head

absl::StatusOr<Nonce> DrawNonce() {
  KeepOpenSsl();
  Nonce nonce;
  if (RAND_bytes(reinterpret_cast<unsigned char*>(nonce.data()), nonce.size()) != 1) {
    return absl::UnavailableError("OpenSSL gives no random number: check openssl.cnf");
  }
  return nonce;
}

std::string EncodeHead(const Head& head) {
  const std::string seal = Seal(head.nonce, head.transaction);
  const std::string bytes = codec::Encode(StoredHead{head, std::string(View(head.trimmed_digest)),
                                                     std::string(View(head.last_digest))});
  return absl::StrCat(seal, View(DigestOf(What::kHead, {seal, bytes})), bytes);
}

absl::StatusOr<Head> DecodeHead(absl::string_view record) {
  if (record.size() < kSealBytes + kDigestBytes) return absl::DataLossError("its head is cut off");
  const absl::string_view seal = record.substr(0, kSealBytes);
  const absl::string_view digest = record.substr(kSealBytes, kDigestBytes);
  const absl::string_view bytes = record.substr(kSealBytes + kDigestBytes);
  if (View(DigestOf(What::kHead, {seal, bytes})) != digest) {
    return absl::DataLossError("its head does not match its digest");
  }
  StoredHead head;
  std::copy_n(seal.begin(), kNonceBytes, head.nonce.begin());
  head.transaction = ReadSeal(head.nonce, seal);
  if (head.transaction == 0 || !codec::Decode(bytes, head).well_formed ||
      !ToDigest(head.trimmed_digest_bytes, &head.trimmed_digest) ||
      !ToDigest(head.last_digest_bytes, &head.last_digest)) {
    return absl::DataLossError("its head cannot be parsed");
  }
  return static_cast<Head&&>(head);
}

std::uint64_t ReadSeal(const Nonce& nonce, absl::string_view bytes) {
  if (bytes.size() < kSealBytes) return 0;
  const std::uint64_t transaction = FromFixed64(bytes.substr(kNonceBytes, 8));
  return bytes.substr(0, kSealBytes) == Seal(nonce, transaction) ? transaction : 0;
}

}  // namespace tenure::sqlite
