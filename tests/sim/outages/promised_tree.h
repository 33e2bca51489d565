// PromisedTree: what a volume has promised about its files and names.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/gfid.h"
#include "tests/sim/outages/promise.h"

namespace ashlar::sim {

inline constexpr std::string_view was_synced = "was synced";

/// A file or a directory. A file consists of records, which are not aligned to sectors or stripes.
struct PromisedObject {
  static constexpr std::size_t record_bytes = 100, records_max = 100;

  /// Returns the bytes that the write with this number puts into a record. Number 0 is a hole.
  static std::string record_data(std::uint64_t number, std::size_t record);

  void write(bool is_acknowledged, std::size_t begin, std::size_t end, std::uint64_t number);
  void truncate(bool is_acknowledged, std::size_t end);
  /// Applies to the data and the attributes, but not to the names.
  void make_durable(std::string_view reason);
  /// Returns what is wrong with the content of the whole file.
  std::optional<std::string> objection(std::string_view data) const;

  bool is_dir = false;
  Promise<std::size_t> links, bytes;
  Promise<std::uint32_t> mode;
  Promise<std::uint64_t> xattr;
  std::vector<Promise<std::uint64_t>> records;
};

struct PromisedTree {
  /// The gfid of a directory, and a name in it.
  using Name = std::pair<Gfid, std::string>;

  /// Records that the name leads to `gfid`, or to nothing if that is null.
  void set_name(bool is_acknowledged, const Name& name, const Gfid& gfid) {
    names[name].set(is_acknowledged, gfid);
  }
  void add_link(bool is_acknowledged, const Gfid& gfid);
  void drop_link(bool is_acknowledged, const Gfid& gfid);
  void sync_directory(const Gfid& directory);
  void make_durable(std::string_view reason);
  /// More bricks than the redundancy have lost power.
  void lose_unsynced();
  /// Whether the directory can have an entry, now or after a power loss.
  bool may_have_names(const Gfid& directory) const;
  /// Whether the name must exist, or may lead to an object that must exist.
  bool is_needed(const Name& name) const;

  /// While this is set, what a client sees under a name must stay, even before heal.
  bool are_names_final = false;
  std::map<Gfid, PromisedObject> objects;
  std::map<Name, Promise<Gfid>> names;
  /// The object of each path, as the application has last seen or changed it.
  std::map<std::string, Gfid> paths;
};

/// The path of the root is empty.
inline std::string path_in(const std::string& directory, const std::string& name) {
  return directory.empty() ? name : directory + "/" + name;
}

}  // namespace ashlar::sim
