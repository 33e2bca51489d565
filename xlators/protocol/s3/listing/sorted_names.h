// The names of a directory, in the order of S3's keys and in little memory.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ashlar::s3 {

/// The name of a subdirectory ends with a slash, so "a-b" comes before "a/", and "a0" after it.
/// If the names exceed `bytes_max`, it keeps only the lowest ones from `wanted` on.
class SortedNames {
 public:
  SortedNames(std::string wanted, std::size_t bytes_max)
      : wanted_(std::move(wanted)), bytes_max_(bytes_max) {}

  /// Declares that the names to be added are those from `wanted` to `last`, or to the end if that
  /// is empty.
  void restrict_to(std::string_view last) {
    first_ = wanted_;
    last_ = last;
  }
  /// A name may be added twice. The caller must call sort() whenever is_overfull().
  void add(std::string_view name);
  bool is_overfull() const { return memory_bytes() > bytes_max_; }
  /// Sorts, and drops duplicates and the names that do not fit. It must precede the calls below.
  void sort();

  std::size_t size() const { return offsets_.size(); }
  std::string_view operator[](std::size_t index) const { return bytes_.data() + offsets_[index]; }
  /// The index of the first name that is not below `name`.
  std::size_t lower_bound(std::string_view name) const;
  /// Whether the directory has more names after the last one here.
  bool is_cut() const { return !last_.empty(); }
  /// If is_cut(): the names are complete up to this one.
  const std::string& last() const { return last_; }
  /// If is_cut(): the lowest of the further names is not below this.
  std::string next() const { return last_ + '\x01'; }
  /// Whether a walk from `name` on can begin with these names.
  bool covers(std::string_view name) const {
    return first_ <= name && (!is_cut() || name <= last_);
  }
  std::size_t memory_bytes() const {
    return bytes_.size() + offsets_.size() * sizeof(std::uint32_t);
  }

 private:
  const std::string wanted_;
  const std::size_t bytes_max_;
  std::string bytes_;  ///< Each name is followed by NUL.
  std::vector<std::uint32_t> offsets_;
  std::string first_, last_;  ///< Where not empty, names beyond these bounds were dropped.
};

}  // namespace ashlar::s3
