// Builds the heal index of a copy from its counters. See docs/internals/snapshots.md.
#include "xlators/storage/posix/snapshots/heal_marks.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <system_error>

#include "core/process/single_user.h"
#include "protocol/encoding/zeros.h"
#include "protocol/snapshot.h"
#include "xlators/storage/posix/metadata/xattrop.h"

namespace ashlar::posix {
namespace {

constexpr std::string_view afr_dirty_xattr = "trusted.afr.dirty";
constexpr std::size_t afr_value_bytes = 12, afr_counter_bytes = 4;

void raise_counters(XattrList& xattrs, const std::string& name, const std::string& operand) {
  auto xattr = std::ranges::find(xattrs, name, &XattrList::value_type::first);
  if (xattr == xattrs.end()) xattr = xattrs.emplace(xattrs.end(), name, "");
  xattr->second.resize(operand.size());
  const bool is_64 = name == names::disperse_counter;
  xattr->second =
      xattrop_result(is_64 ? XattropFlags::add64 : XattropFlags::add32, xattr->second, operand);
}

/// Granular entry heal examines only the indexed names, unless the data counter is raised too.
void request_full_entry_heal(std::string& counters) {
  if (counters.size() == afr_value_bytes &&
      !has_only_zeros(std::string_view(counters).substr(2 * afr_counter_bytes)))
    counters[afr_counter_bytes - 1] |= 1;
}

Errno add_index_entry(const Brick& copy, const std::string& list, const std::string& name) {
  const std::string directory = "indices/" + list + '/';
  for (std::size_t end = directory.find('/'); end != std::string::npos;
       end = directory.find('/', end + 1))
    if (::mkdirat(copy.private_dir(), directory.substr(0, end).c_str(), record_directory_mode()) !=
            0 &&
        errno != EEXIST)
      return last_errno();
  const int made =
      ::mknodat(copy.private_dir(), (directory + name).c_str(), S_IFREG | record_file_mode(), 0);
  return made == 0 || errno == EEXIST ? Errno::ok : last_errno();
}

/// Heal needs the names of a dirty directory to recognize an interrupted rename.
Errno index_changed_names(const Brick& source, const Brick& copy, const Gfid& gfid,
                          std::set<std::string> changed) {
  const std::string list = "entry-changes/" + gfid.text();
  const auto indexed = list_directory("indices/" + list, source.private_dir());
  if (!indexed) return indexed.error().code;
  changed.insert(indexed->begin(), indexed->end());
  for (const std::string& name : changed)
    if (const Errno added = add_index_entry(copy, list, name); added != Errno::ok) return added;
  return Errno::ok;
}

}  // namespace

void HealMarks::add(const Dict& request) {
  if (const auto name = request.get_text(capture::fields::changed_name))
    changed_names.emplace(*name);
  for (const auto& [key, value] : request) {
    const std::string operand = key.text().starts_with("trusted.") ? on_disk(value) : "";
    if (has_only_zeros(operand)) continue;
    std::string& merged = operands[std::string(key.text())];
    merged.resize(operand.size());
    std::ranges::transform(merged, operand, merged.begin(),
                           [](char a, char b) { return static_cast<char>(a | b); });
  }
}

Errno prepare_heal(const Brick& source, const Brick& copy, const Gfid& gfid, bool is_directory,
                   const HealMarks& marks, XattrList& xattrs) {
  for (const auto& [name, operand] : marks.operands) raise_counters(xattrs, name, operand);
  bool is_dirty = false, is_pending = false;
  for (auto& [name, value] : xattrs) {
    const bool is_afr = name.starts_with(names::counter);
    if ((!is_afr && name != names::disperse_counter) || has_only_zeros(value)) continue;
    (name == afr_dirty_xattr ? is_dirty : is_pending) = true;
    if (is_directory && is_afr && name != afr_dirty_xattr) request_full_entry_heal(value);
  }
  Errno outcome = is_pending ? add_index_entry(copy, "xattrop", gfid.text()) : Errno::ok;
  if (outcome == Errno::ok && is_dirty) outcome = add_index_entry(copy, "dirty", gfid.text());
  if (outcome == Errno::ok && is_dirty && is_directory)
    outcome = index_changed_names(source, copy, gfid, marks.changed_names);
  return outcome;
}

}  // namespace ashlar::posix
