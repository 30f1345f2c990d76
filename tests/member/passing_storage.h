// Wraps a member's storage and forwards every call. Tests override the calls that they change or
// count.
#ifndef TENURE_TESTS_MEMBER_PASSING_STORAGE_H_
#define TENURE_TESTS_MEMBER_PASSING_STORAGE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "tenure/storage.h"

namespace tenure::member {

class PassingStorage : public Storage {
 public:
  explicit PassingStorage(std::unique_ptr<Storage> below) : below_(std::move(below)) {}
  absl::StatusOr<Recovered> Open(const MemberId& self) override { return below_->Open(self); }
  void Write(raft::WriteBatch batch, absl::AnyInvocable<void(absl::Status) &&> done) override {
    below_->Write(std::move(batch), std::move(done));
  }
  absl::StatusOr<std::vector<raft::Entry>> Read(Index first, Index last,
                                                std::size_t max_bytes) override {
    return below_->Read(first, last, max_bytes);
  }
  absl::StatusOr<raft::Payload> ReadSnapshot(Index index, std::uint64_t offset) override {
    return below_->ReadSnapshot(index, offset);
  }
  bool durable() const override { return below_->durable(); }

 private:
  const std::unique_ptr<Storage> below_;
};

}  // namespace tenure::member

#endif  // TENURE_TESTS_MEMBER_PASSING_STORAGE_H_
