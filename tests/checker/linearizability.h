// Decides whether a history of concurrent calls on one object is linearizable. Each call must
// appear to take effect at one moment between its start and its end, with the result that it got.
//
// Sources:
// - Wing and Gong, "Testing and verifying concurrent objects" (1993), for the search.
// - Lowe, "Testing for linearizability" (2017), for caching the configurations already tried.
// - Horn and Kroening, "Faster linearizability checking via P-compositionality" (2015), for the
//   linked list of starts and ends from which calls are lifted.
//
// The caller must partition a history by key first, and check one object at a time.
#ifndef TENURE_TESTS_CHECKER_LINEARIZABILITY_H_
#define TENURE_TESTS_CHECKER_LINEARIZABILITY_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <unordered_set>
#include <utility>
#include <vector>

namespace tenure::checker {

inline constexpr std::int64_t kNeverEnds = std::numeric_limits<std::int64_t>::max();

// One call. An `optional` call has an unknown outcome and no end. It may have taken effect at any
// time after its start, or never.
template <typename Operation>
struct Call {
  Operation operation;
  std::int64_t start = 0;
  std::int64_t end = kNeverEnds;
  bool optional = false;
};

enum class Verdict : std::uint8_t {
  kLinearizable,
  kViolated,
  kUnknown,  // the search gave up at its budget; tests treat this as a failure
};

struct Result {
  Verdict verdict = Verdict::kUnknown;
  std::uint64_t configurations = 0;  // (set of calls, state) pairs that the search visited
  bool fast = false;                 // CheckLock() decided without a search
  std::size_t stuck = 0;  // for a violation: index of the call at which the search got stuck
};

// A Model is a value type that holds the object's state. It provides:
//   using Operation = ...;
//   bool Step(const Operation&);  // false, with no change, if the operation's result is impossible
//   std::uint64_t Hash() const;
//   operator==
//
// Two calls count as concurrent if one ends at the exact time at which the other starts.
template <typename Model>
class Search {
 public:
  using Operation = typename Model::Operation;

  Search(const std::vector<Call<Operation>>& calls, std::uint64_t budget)
      : calls_(calls), budget_(budget), done_((calls.size() + 63) / 64) {
    std::vector<Node> order;
    for (std::size_t i = 0; i < calls.size(); ++i) {
      order.push_back({.call = i, .time = calls[i].start, .start = true});
      if (calls[i].optional) continue;
      order.push_back({.call = i, .time = calls[i].end, .start = false});
      ++mandatory_;
    }
    std::stable_sort(order.begin(), order.end(), [](const Node& a, const Node& b) {
      return a.time != b.time ? a.time < b.time : a.start > b.start;
    });
    // nodes_[0] is the head of a linked list of all nodes. Index 0 also marks the list's end.
    nodes_.push_back({});
    for (const Node& node : order) nodes_.push_back(node);
    end_of_.resize(calls.size(), 0);
    for (std::size_t n = 1; n < nodes_.size(); ++n) {
      nodes_[n].before = n - 1;
      nodes_[n].after = n + 1 < nodes_.size() ? n + 1 : 0;
      if (!nodes_[n].start) end_of_[nodes_[n].call] = n;
    }
    nodes_[0].after = nodes_.size() > 1 ? 1 : 0;
  }

  Result Run(Model state) {
    std::size_t at = nodes_[0].after;
    std::size_t left = mandatory_;
    while (left > 0) {
      const bool start = at != 0 && nodes_[at].start;
      if (start) {
        const std::size_t call = nodes_[at].call;
        Model next = state;
        if (next.Step(calls_[call].operation) && Remember(call, next)) {
          if (configurations_ > budget_) return {Verdict::kUnknown, configurations_};
          path_.push_back({at, state});
          state = std::move(next);
          Lift(at);
          if (!calls_[call].optional) --left;
          at = nodes_[0].after;
          continue;
        }
        at = nodes_[at].after;
        continue;
      }
      // The search has reached the end of a call that is not linearized yet, or has tried all
      // candidates. So it undoes its last choice.
      if (at != 0 && path_.size() >= longest_) {
        longest_ = path_.size();
        stuck_ = nodes_[at].call;
      }
      if (path_.empty()) return {Verdict::kViolated, configurations_, false, stuck_};
      const std::size_t undo = path_.back().first;
      state = std::move(path_.back().second);
      path_.pop_back();
      const std::size_t call = nodes_[undo].call;
      done_[call / 64] &= ~(std::uint64_t{1} << (call % 64));
      Unlift(undo);
      if (!calls_[call].optional) ++left;
      at = nodes_[undo].after;
    }
    return {Verdict::kLinearizable, configurations_};
  }

 private:
  struct Node {
    std::size_t call = 0;
    std::int64_t time = 0;
    bool start = false;
    std::size_t before = 0;
    std::size_t after = 0;
  };
  // A point of the search: the set of calls linearized so far, and the resulting state. Different
  // orders of the same calls that reach the same state are one configuration.
  struct Configuration {
    std::vector<std::uint64_t> done;
    Model state;
    friend bool operator==(const Configuration&, const Configuration&) = default;
  };
  struct HashOf {
    std::size_t operator()(const Configuration& configuration) const {
      std::uint64_t hash = configuration.state.Hash();
      for (const std::uint64_t word : configuration.done) {
        hash = (hash ^ word) * 0x9e3779b97f4a7c15u;
        hash ^= hash >> 29;
      }
      return hash;
    }
  };

  // Marks `call` as done and returns true, unless that configuration was already visited.
  bool Remember(std::size_t call, const Model& state) {
    done_[call / 64] |= std::uint64_t{1} << (call % 64);
    if (seen_.insert({done_, state}).second) {
      ++configurations_;
      return true;
    }
    done_[call / 64] &= ~(std::uint64_t{1} << (call % 64));
    return false;
  }
  void Remove(std::size_t node) {
    nodes_[nodes_[node].before].after = nodes_[node].after;
    nodes_[nodes_[node].after].before = nodes_[node].before;
  }
  void Insert(std::size_t node) {
    nodes_[nodes_[node].before].after = node;
    nodes_[nodes_[node].after].before = node;
  }
  void Lift(std::size_t start) {
    Remove(start);
    if (const std::size_t end = end_of_[nodes_[start].call]; end != 0) Remove(end);
  }
  void Unlift(std::size_t start) {
    if (const std::size_t end = end_of_[nodes_[start].call]; end != 0) Insert(end);
    Insert(start);
  }

  const std::vector<Call<Operation>>& calls_;
  const std::uint64_t budget_;
  std::vector<Node> nodes_;
  std::vector<std::size_t> end_of_;  // each call's end node; 0: none
  std::size_t mandatory_ = 0;
  std::vector<std::uint64_t> done_;
  std::vector<std::pair<std::size_t, Model>> path_;
  std::unordered_set<Configuration, HashOf> seen_;
  std::uint64_t configurations_ = 0;
  std::size_t longest_ = 0;
  std::size_t stuck_ = 0;
};

template <typename Model>
Result CheckLinearizable(const std::vector<Call<typename Model::Operation>>& calls,
                         const Model& initial, std::uint64_t budget) {
  return Search<Model>(calls, budget).Run(initial);
}

}  // namespace tenure::checker

#endif  // TENURE_TESTS_CHECKER_LINEARIZABILITY_H_
