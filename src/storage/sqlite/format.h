// How the data is encoded in the rows of the database, and how damaged rows are recognised.
#ifndef TENURE_STORAGE_SQLITE_FORMAT_H_
#define TENURE_STORAGE_SQLITE_FORMAT_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tenure/raft_types.h"
#include "tenure/storage.h"

namespace tenure::sqlite {

// Marks the file as a Tenure database: the ASCII of "Tnur", stored in PRAGMA application_id. PRAGMA
// user_version holds the data format.
inline constexpr std::int64_t kApplicationId = 0x546e7572;

// The first half of a SHA-256. It protects against damage and misdirected writes, not against
// attackers.
using Digest = std::array<char, 16>;
inline absl::string_view View(const Digest& digest) { return {digest.data(), digest.size()}; }

// The digest of an entry's content, its index, and the previous entry's digest `before`. This chain
// reveals a missing or misplaced row.
Digest EntryDigest(const Digest& before, Index index, absl::string_view content);
// The digest of a snapshot part's content, number and offset. Numbers are never reused, so a
// leftover part of an earlier snapshot has another digest.
Digest PieceDigest(std::uint64_t number, std::uint64_t begin, absl::string_view content);

std::string EncodeEntry(const raft::Entry& entry);
// Returns kDataLoss with the reason if the content is invalid.
absl::StatusOr<raft::Entry> DecodeEntry(absl::string_view content);

// A random number per database, unknown to clients. So no client's data can be mistaken for a
// transaction's marker in the file (a seal, see kSealBytes).
using Nonce = std::array<char, 16>;
absl::StatusOr<Nonce> DrawNonce();

// The single metadata row, which every transaction rewrites. It records what the other tables must
// contain.
struct Head {
  Nonce nonce = {};
  // Rises by one with each transaction.
  std::uint64_t transaction = 0;
  Recovered held;  // what Storage::Open returns, but with `entries` left empty
  Index last_index = 0;
  Digest trimmed_digest = {};
  Digest last_digest = {};
  std::uint64_t first_piece = 0;
  std::uint64_t piece_count = 0;
  std::uint64_t next_piece = 0;
  bool log_follows = false;  // see Database::Checkpoint
};

std::string EncodeHead(const Head& head);
absl::StatusOr<Head> DecodeHead(absl::string_view record);

// An encoded head begins with its seal: the nonce, the number of the transaction, and a digest of
// both. A seal is so short that SQLite never splits it between two pages. So it can be found in the
// bytes of a damaged file that SQLite does not read.
inline constexpr std::size_t kSealBytes = 16 + 8 + 16;
// The transaction number in this seal. 0 if the bytes are not a seal with this nonce.
std::uint64_t ReadSeal(const Nonce& nonce, absl::string_view bytes);

}  // namespace tenure::sqlite

#endif  // TENURE_STORAGE_SQLITE_FORMAT_H_
