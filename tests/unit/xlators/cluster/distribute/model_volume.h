// A volume that consists only of layouts and of the hashes and sizes of its files.
#pragma once

#include <algorithm>
#include <cmath>
#include <numeric>
#include <random>
#include <string>
#include <vector>

#include "xlators/cluster/distribute/layout/planner.h"

namespace ashlar::distribute {

class ModelVolume {
 public:
  struct File {
    std::uint32_t hash = 0;
    std::uint64_t bytes = 0;
  };
  struct Directory {
    std::uint32_t seed = 0;
    std::vector<File> files;
    Layout layout{0};
  };
  using Tree = std::vector<Directory>;
  /// What a rebalance has moved, as parts of the whole volume.
  struct Moved {
    Load all;
    Load off_usable;  ///< From subvolumes that stay.
    std::size_t layouts = 0;
    bool lacked_room = false;
  };

  /// Directories with these numbers of files, whose sizes are spread from 256 bytes to 1 MiB.
  static Tree tree_of(const std::vector<std::size_t>& file_counts) {
    std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): the tree must not vary
    const auto draw = [&] { return static_cast<std::uint32_t>(random()); };
    Tree tree;
    for (const std::size_t count : file_counts) {
      Directory& directory = tree.emplace_back(Directory{.seed = draw()});
      for (std::size_t i = 0; i < count; ++i)
        directory.files.push_back({draw(), (1u << 20) >> std::max(draw() % 13, draw() % 13)});
    }
    return tree;
  }
  /// Like /usr/share: most of the 1,000 directories have a few files, and one has a quarter of all.
  static Tree software_tree() {
    std::vector<std::size_t> counts;
    for (std::size_t i = 0; i < 1000; ++i) {
      const std::size_t rank = (i * 617 + 300) % 1000 + 1;
      counts.push_back(rank == 1 ? 5000 : 2000 / rank);
    }
    return tree_of(counts);
  }

  /// Gives each directory the layout that mkdir gives it.
  ModelVolume(Tree tree, const std::vector<std::uint32_t>& weights, bool is_shuffled = false)
      : tree_(std::move(tree)) {
    Assignment how{.weights = weights, .is_shuffled = is_shuffled};
    for (const std::uint32_t weight : weights) {
      how.names.push_back("v-client-" + std::to_string(how.names.size()));
      goal.subvolumes.push_back({.weight = weight});
    }
    for (Directory& directory : tree_) {
      directory.layout = Layout(weights.size());
      how.start = directory.seed;
      assign_ranges(directory.layout, how);
      for (std::size_t child = 0; child < weights.size(); ++child)
        directory.layout[child].presence = Presence::present;
      for (const File& file : directory.files) goal.volume = goal.volume + load_of(file);
    }
  }

  void add(std::uint32_t weight, std::size_t count = 1) {
    goal.subvolumes.resize(goal.subvolumes.size() + count, {.weight = weight});
    for (Directory& directory : tree_) {
      Layout longer(goal.subvolumes.size());
      for (std::size_t child = 0; child < longer.size(); ++child)
        longer[child] = child < directory.layout.size() ? directory.layout[child]
                                                        : Layout::Entry{Presence::present, {}};
      directory.layout = longer;
    }
  }
  void remove(std::size_t child) { goal.subvolumes[child].is_usable = false; }

  /// `process_of` says which process reaches directory i first. Each has its own totals.
  template <class ProcessOf>
  Moved rebalance(std::size_t processes, ProcessOf process_of) {
    std::vector placed(processes, std::vector<Placed>(goal.subvolumes.size()));
    Moved moved;
    for (std::size_t i = 0; i < tree_.size(); ++i) {
      Directory& directory = tree_[i];
      Histogram files;
      for (const File& file : directory.files) files.add(file.hash, file.bytes);
      goal.seed = directory.seed;
      std::vector<Placed>& own = placed[process_of(i)];
      const auto planned = plan_ranges(directory.layout, goal, files, own);
      if (!planned) continue;
      add_placed(own, directory.layout, planned->layout, files);
      moved.lacked_room |= planned->lacked_room;
      ++moved.layouts;
      for (const File& file : directory.files) {
        const std::size_t source = directory.layout.child_at(file.hash).value();
        if (source == planned->layout.child_at(file.hash).value()) continue;
        moved.all = moved.all + part_of(file);
        if (goal.subvolumes[source].is_usable) moved.off_usable = moved.off_usable + part_of(file);
      }
      directory.layout = planned->layout;
    }
    return moved;
  }
  Moved rebalance() {
    return rebalance(1, [](std::size_t) { return std::size_t{0}; });
  }

  /// The most that a subvolume holds, as a multiple of its fair share.
  Load fullest() const {
    std::vector<Load> held(goal.subvolumes.size());
    for (const Directory& directory : tree_) {
      for (const File& file : directory.files) {
        Load& sum = held[directory.layout.child_at(file.hash).value()];
        sum = sum + part_of(file);
      }
    }
    Load most;
    for (std::size_t child = 0; child < held.size(); ++child) {
      most.files = std::max(most.files, held[child].files / share_of(child));
      most.bytes = std::max(most.bytes, held[child].bytes / share_of(child));
    }
    return most;
  }
  /// The widest range of any directory, as a multiple of its subvolume's fair share.
  double widest() const {
    double most = 0;
    for (const Directory& directory : tree_) {
      for (std::size_t child = 0; child < directory.layout.size(); ++child) {
        const Range& range = directory.layout[child].range;
        most = std::max(most, (range.stop - range.start) / share_of(child) / hash_values);
      }
    }
    return most;
  }
  double share_of(std::size_t child) const {
    double total = 0;
    for (const auto& one : goal.subvolumes) total += one.is_usable ? one.weight : 0;
    return goal.subvolumes[child].weight / total;
  }
  const Tree& tree() const { return tree_; }

  LayoutGoal goal;

 private:
  static Load load_of(const File& file) { return {1, static_cast<double>(file.bytes)}; }
  Load part_of(const File& file) const {
    return {1 / goal.volume.files, static_cast<double>(file.bytes) / goal.volume.bytes};
  }

  Tree tree_;
};

}  // namespace ashlar::distribute
