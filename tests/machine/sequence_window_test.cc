// Compares SequenceWindow with a map, for commands and acknowledgements in any order. Snapshots and
// replies see the window only through the functions that this test compares.
#include "machine/sequence_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <vector>

namespace tenure::machine {
namespace {

constexpr std::uint64_t kWindowSize = 24;

struct WindowModel {
  void Acknowledge(Sequence through, const std::vector<Sequence>& single) {
    floor = std::max(floor, through);
    for (const Sequence sequence : single) {
      if (sequence > floor && sequence - floor <= kWindowSize) revisions[sequence] = 0;
    }
    while (revisions.contains(floor + 1) && revisions[floor + 1] == 0) ++floor;
    revisions.erase(revisions.begin(), revisions.upper_bound(floor));
  }
  SequenceWindow::State StateOf(Sequence sequence) const {
    using enum SequenceWindow::State;
    if (sequence <= floor) return kForgotten;
    if (revisions.contains(sequence)) return revisions.at(sequence) == 0 ? kForgotten : kKept;
    return sequence - floor > kWindowSize ? kBeyond : kNew;
  }

  Sequence floor = 0;
  std::map<Sequence, Revision> revisions;  // of the kept replies; 0: acknowledged
};

std::map<Sequence, Revision> SlotsOf(const SequenceWindow& window) {
  std::map<Sequence, Revision> slots;
  std::unique_ptr<const Reply> reply;
  for (Sequence sequence = 0; window.Next(sequence, &sequence, &reply);)
    slots[sequence] = reply == nullptr ? 0 : reply->revision;
  return slots;
}

TEST(SequenceWindowTest, MatchesAMapWhateverTheOrderOfCommands) {
  std::mt19937 random(1);
  SequenceWindow window;
  WindowModel model;
  const auto near_floor = [&] { return model.floor + random() % (kWindowSize + 3); };
  for (Revision revision = 1; revision <= 20'000; ++revision) {
    const Sequence sequence = near_floor();
    ASSERT_EQ(window.StateOf(sequence, kWindowSize), model.StateOf(sequence)) << revision;
    if (model.StateOf(sequence) == SequenceWindow::State::kNew) {
      window.Keep(sequence, {.revision = revision, .result = LockReleased{}});
      model.revisions[sequence] = revision;
    }
    const Sequence through = random() % 30 == 0 ? near_floor() : 0;
    std::vector<Sequence> single;
    while (random() % 2 == 0) single.push_back(near_floor());
    window.Acknowledge(through, single, kWindowSize);
    model.Acknowledge(through, single);
    ASSERT_EQ(window.floor(), model.floor) << revision;
    ASSERT_EQ(window.size(), model.revisions.size()) << revision;
    ASSERT_EQ(SlotsOf(window), model.revisions) << revision;
  }
}

}  // namespace
}  // namespace tenure::machine
