// The bytes of a session file: a header, and then slots of one size.
#ifndef TENURE_OPEN_TAKEOVER_FILE_CONTENT_H_
#define TENURE_OPEN_TAKEOVER_FILE_CONTENT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "tenure/types.h"

namespace tenure::takeover {

struct ProcessId {
  std::uint64_t pid = 0;
  std::uint64_t start_ticks = 0;  // since the boot

  friend bool operator==(const ProcessId&, const ProcessId&) = default;
};

// Where the records were written. They mean nothing anywhere else.
struct FilePlace {
  std::string boot_id;
  std::uint64_t device = 0;
  std::uint64_t inode = 0;

  friend bool operator==(const FilePlace&, const FilePlace&) = default;
};

struct SessionRecord {
  SessionId session = 0;  // 0: the slot is free
  InstanceKey key = {};

  friend bool operator==(const SessionRecord&, const SessionRecord&) = default;
};

// No slot crosses a sector or a page.
inline constexpr std::size_t kHeaderBytes = 256;
inline constexpr std::size_t kSlotBytes = 64;
inline constexpr std::size_t kSlotsMax = 65'536;

struct FileContent {
  FilePlace place;
  ProcessId writer;
  std::vector<SessionRecord> slots = {};
};

std::string EncodeHeader(const FilePlace& place, const ProcessId& writer);
std::string EncodeSlot(const SessionRecord& record);
// std::nullopt for an unknown header. An unknown slot is free.
std::optional<FileContent> DecodeContent(absl::string_view bytes);
// False if the bytes may be somebody's data: neither from any release, nor blank.
bool MayOverwrite(absl::string_view bytes);

}  // namespace tenure::takeover

#endif  // TENURE_OPEN_TAKEOVER_FILE_CONTENT_H_
