// features/locks: the lock counts in replies.
#include "xlators/features/locks/counts.h"

#include <algorithm>

#include "xlators/features/locks/locks.h"

namespace ashlar::locks {

CountRequest CountRequest::in(const Dict& xdata) {
  CountRequest asked;
  bool asks_domains = false;
  for (const auto& [key, value] : xdata) {
    const std::string_view name = key.text();
    if (!name.starts_with("glusterfs.")) continue;
    if (name == keys::inodelk_count.text) {
      asked.inodelk = true;
    } else if (name == keys::entrylk_count.text) {
      asked.entrylk = true;
    } else if (name == keys::posixlk_count.text) {
      asked.posixlk = true;
    } else if (name == keys::parent_entrylk.text) {
      asked.parent_entrylk = true;
    } else if (name == keys::inodelk_dom_count.text) {
      asked.domain = xdata.get_text(name).value_or("");
    } else if (name == keys::multi_dom_lk_count.text) {
      asks_domains = true;
    } else if (name.starts_with(domain_prefix)) {
      asked.domain_keys.emplace_back(name);
    }
  }
  if (!asks_domains) asked.domain_keys.clear();
  return asked;
}

namespace {

void set_maximum(Dict& counts, std::string_view key, std::size_t count) {
  const auto value = static_cast<std::int64_t>(count);
  counts.set_int(DictKey(key), std::max(value, counts.get_int(key).value_or(0)));
}

std::size_t count_in(InodeLocks* locks, std::string_view domain) {
  const RangeDomain* found = locks ? locks->find_domain<RangeExtent>(domain) : nullptr;
  return found ? found->count() : 0;
}

}  // namespace

void Locks::add_counts(const CountRequest& asked, Inode* inode, Dict& counts) const {
  InodeLocks* locks = inode ? find_locks(*inode) : nullptr;
  if (asked.inodelk)
    set_maximum(counts, keys::inodelk_count.text, locks ? locks->count<RangeExtent>() : 0);
  else if (!asked.domain.empty())
    set_maximum(counts, keys::inodelk_count.text, count_in(locks, asked.domain));
  if (asked.entrylk)
    set_maximum(counts, keys::entrylk_count.text, locks ? locks->count<NameExtent>() : 0);
  if (asked.posixlk)
    set_maximum(counts, keys::posixlk_count.text, locks ? locks->posix.count() : 0);
  for (const std::string& key : asked.domain_keys)
    set_maximum(counts, key,
                count_in(locks, std::string_view(key).substr(CountRequest::domain_prefix.size())));
}

void Locks::add_counts(const CountRequest& asked, const Loc& loc, const InodePtr& found,
                       Dict& counts) const {
  add_counts(asked, found ? found.get() : loc.inode.get(), counts);
  if (!asked.parent_entrylk || !loc.parent || !loc.is_named()) return;
  InodeLocks* locks = find_locks(*loc.parent);
  bool is_locked = false;
  if (locks)
    for (const NameDomain& domain : locks->name_domains)
      for (const NameDomain::Lock& lock : domain.granted)
        is_locked = is_locked || lock.extent.name == loc.name;
  set_maximum(counts, keys::parent_entrylk.text, is_locked ? 1 : 0);
}

void Locks::add_counts(const CountRequest& asked, std::vector<DirEntry>& entries) const {
  if (locked_.empty()) return;
  for (DirEntry& entry : entries)
    if (const InodePtr inode = inodes().find(entry.stat.gfid); inode && find_locks(*inode))
      add_counts(asked, inode.get(), entry.dict);
}

}  // namespace ashlar::locks
