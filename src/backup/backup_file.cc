#include "backup/backup_file.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/require.h"

namespace tenure::backup {
namespace {

constexpr absl::string_view kMagic = "TENUREBK";
constexpr std::uint64_t kFormat = 1;

void AppendNumber(std::uint64_t number, std::string* bytes) {
  for (int shift = 56; shift >= 0; shift -= 8) bytes->push_back(static_cast<char>(number >> shift));
}

std::uint64_t PopNumber(absl::string_view* bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes->substr(0, 8))
    number = number << 8 | static_cast<unsigned char>(byte);
  bytes->remove_prefix(8);
  return number;
}

// `bytes` follow the format number.
BackupInfo ParseInfo(absl::string_view bytes) {
  BackupInfo info;
  info.cluster.high = PopNumber(&bytes);
  info.cluster.low = PopNumber(&bytes);
  info.revision = PopNumber(&bytes);
  info.time = absl::FromUnixMillis(static_cast<std::int64_t>(PopNumber(&bytes)));
  info.keys = PopNumber(&bytes);
  info.bytes = PopNumber(&bytes);
  return info;
}

absl::Status Unusable(absl::string_view why) {
  return absl::DataLossError(absl::StrCat(why, "; use another copy, or an earlier backup"));
}

absl::Status OfLaterRelease(absl::string_view what) {
  return absl::UnimplementedError(absl::StrCat("needs a later release of Tenure: ", what));
}

}  // namespace

std::string EncodeHeader(const BackupInfo& info) {
  std::string header(kMagic);
  for (const std::uint64_t number :
       {kFormat, info.cluster.high, info.cluster.low, info.revision,
        static_cast<std::uint64_t>(absl::ToUnixMillis(info.time)), info.keys, info.bytes}) {
    AppendNumber(number, &header);
  }
  return header;
}

std::optional<ClusterId> ClusterInHeader(absl::string_view bytes) {
  if (bytes.size() < kHeaderBytes || !absl::StartsWith(bytes, kMagic)) return std::nullopt;
  bytes.remove_prefix(kMagic.size());
  return PopNumber(&bytes) == kFormat ? ParseInfo(bytes).cluster : ClusterId();
}

absl::Status BackupParser::Add(absl::string_view bytes) {
  read_bytes_ += bytes.size();
  tail_.append(bytes.data(), bytes.size());
  const std::size_t content = tail_.size() - std::min(tail_.size(), kChecksumBytes);
  AddContent(absl::string_view(tail_).substr(0, content));
  tail_.erase(0, content);
  if (!absl::StartsWith(kMagic, (header_ + tail_).substr(0, kMagic.size())))
    return absl::DataLossError("is not a backup of Tenure, or its first bytes are damaged");
  if (info_.has_value() && read_bytes_ > info_->bytes) {
    return Unusable(absl::StrCat("is damaged: it is longer than the ", info_->bytes,
                                 " bytes that it should have"));
  }
  return absl::OkStatus();
}

void BackupParser::AddContent(absl::string_view bytes) {
  checksum_.Add(bytes);
  if (header_.size() < kHeaderBytes) {
    const absl::string_view part = bytes.substr(0, kHeaderBytes - header_.size());
    header_.append(part.data(), part.size());
    bytes.remove_prefix(part.size());
    if (header_.size() < kHeaderBytes) return;
    absl::string_view fields = absl::string_view(header_).substr(kMagic.size());
    format_ = PopNumber(&fields);
    if (format_ == kFormat) info_ = ParseInfo(fields);
  }
  // Finish() reports the decoder's error, once the checksum has shown whether it is damage.
  if (info_.has_value()) decoder_.Add(bytes).IgnoreError();
}

absl::StatusOr<LoadedBackup> BackupParser::Finish() {
  if (header_.size() < kHeaderBytes)
    return Unusable(absl::StrCat("is cut off: it has only ", read_bytes_, " bytes"));
  if (read_bytes_ < expected_bytes()) {
    return Unusable(
        absl::StrCat("is cut off: it has ", read_bytes_, " of ", expected_bytes(), " bytes"));
  }
  if (checksum_.Finish() != tail_) return Unusable("is damaged: its checksum does not match");
  if (!info_.has_value()) return OfLaterRelease(absl::StrCat("it has format ", format_));
  absl::StatusOr<machine::Machine> state = decoder_.Finish();
  if (absl::IsUnimplemented(state.status())) return OfLaterRelease(state.status().message());
  if (!state.ok()) return Unusable(absl::StrCat("cannot be loaded: ", state.status().message()));
  if (state->version() == 0 || state->revision() != info_->revision ||
      state->key_count() != info_->keys) {
    return Unusable("is damaged: its header does not match its snapshot");
  }
  return LoadedBackup{*info_, *std::move(state)};
}

}  // namespace tenure::backup
