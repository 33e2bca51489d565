// The directories and rules that assign files to storage classes. glusterd stores them, and a
// rebalance process applies them (docs/internals/storage-classes.md).
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"

namespace ashlar::classes {

inline constexpr std::size_t directories_max = 1000, rules_max = 100;

/// Whether both gfids stand for one directory, which has a new one after a restore from the recycle
/// bin.
bool is_same_directory(const Gfid& one, const Gfid& other);

/// A directory whose class has been set.
struct Directory {
  Gfid gfid;
  std::string path;  ///< As it was when the class was set. Only messages use it.
  std::string class_name;
};

/// A regular file matches a rule if all conditions that the rule has hold.
struct Rule {
  std::string name, class_name;
  std::string path;     ///< As it was when the rule was added; empty if any directory will do.
  Gfid directory;       ///< The directory that had that path.
  std::string pattern;  ///< A glob for the file's name; empty if any name will do.
  std::optional<std::int64_t> older_than_s;
  std::optional<std::uint64_t> larger_than_bytes;
};

/// What applies within one directory. A default value is the scope above the root.
struct Scope {
  std::string class_name;  ///< Empty if neither the directory nor an ancestor has one.
  /// By rule: its `path` is this directory or an ancestor.
  std::bitset<rules_max> is_below_path;
};

struct FileFacts {
  const std::string& name;
  std::uint64_t bytes = 0;
  std::int64_t age_s = 0;
};

struct Policy {
  std::vector<Directory> directories;
  std::vector<Rule> rules;  ///< The first that matches applies.

  /// One word of text, which is empty if there are neither directories nor rules.
  std::string encode() const;
  /// errors  inval: the text is not a result of `encode`
  static Result<Policy> decode(std::string_view text);

  /// Null if the directory has no class of its own.
  const Directory* find(const Gfid& directory) const;
  /// The scope of a directory whose parent has the scope `parent`.
  Scope enter(Scope parent, const Gfid& directory) const;
  /// The first rule that the file matches, or null.
  const Rule* match(const Scope& scope, const FileFacts& file) const;
};

/// kind  "class" or "rule"
/// errors  inval: a class or a rule cannot have this name
Result<Void> check_name(std::string_view kind, std::string_view name);

/// Reads the words after `rule add`. The caller fills in Rule::directory.
/// errors  inval, with a detail for the administrator
Result<Rule> parse_rule(std::span<const std::string> words);

}  // namespace ashlar::classes
