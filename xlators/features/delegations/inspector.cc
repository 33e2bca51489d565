// Lists a directory, and checks its entries for pending heal and for the locks of other clients.
#include "inspector.h"

#include <fcntl.h>

#include <string_view>

#include "protocol/names/reserved_names.h"
#include "protocol/recovery/requests.h"

namespace ashlar::delegation {
namespace {

constexpr KeyName afr_counters{"trusted.afr.*"};
constexpr KeyName dirty_index_count{"glusterfs.xattrop_dirty_count"};
constexpr KeyName ancestry{"glusterfs.ancestry.dentry"};
constexpr std::uint32_t page_bytes = 128 * 1024;

std::unexpected<Error> refusal(std::string reason) {
  return fail(Errno::again, {}, std::move(reason));
}

Result<Void> report_heal(Inspector::Findings& findings, std::string_view reason) {
  if (!findings.accepts_heal) return refusal(std::string(reason));
  findings.report.needs_heal = true;
  return Void{};
}

/// The hash is independent of the order of the entries, and leaves out those that each brick has
/// for itself.
void add_to_hash(GrantReport& report, const Gfid& parent, std::string_view name, const Gfid& gfid) {
  const ReservedName* reserved = parent == Gfid::root() ? find_reserved_name(name) : nullptr;
  if (reserved && reserved->is_private_to_brick) return;
  report.entries += name_key(parent, name) ^ object_key(gfid);
}

void request_counters(Dict& xdata) {
  xdata.set_int(afr_counters, 0);
  xdata.set_int(disperse_keys::dirty, 0);
}

void request_lock_counts(Dict& xdata) {
  xdata.set_int(keys::inodelk_count, 0);
  xdata.set_int(keys::entrylk_count, 0);
}

bool counts_locks(const Dict& xdata) {
  return xdata.get_int(keys::inodelk_count).value_or(0) > 0 ||
         xdata.get_int(keys::entrylk_count).value_or(0) > 0;
}

/// Without the counters, storage need not examine the files that it has seen before.
Result<Readdir::Reply> read_page(Xlator& self, Call& call, const FdPtr& fd, std::uint64_t offset,
                                 bool reads_counters) {
  const auto send = [&](auto read) {
    request_lock_counts(read.xdata);
    return self.next(call, read);
  };
  Dict xdata;
  if (!reads_counters) {
    xdata.set_int(listing_keys::gfids_only, 1);
    return send(Readdir{.fd = fd, .offset = offset, .size = page_bytes, .xdata = xdata});
  }
  request_counters(xdata);
  return send(Readdirp{.fd = fd, .offset = offset, .size = page_bytes, .xdata = xdata});
}

}  // namespace

void Inspector::record_lock_request(Inode& inode, HolderId sender) {
  Lockers& lockers = inode.slots().get_or_make<Lockers>(self_.index());
  lockers.are_several |= lockers.last_request != 0 && lockers.last != sender;
  lockers.last = sender;
  lockers.last_request = ++lock_requests_;
}

Inspector::Lockers* Inspector::lockers_of(const Gfid& gfid) const {
  const InodePtr inode = self_.inodes().find(gfid);
  return inode ? inode->slots().get<Lockers>(self_.index()) : nullptr;
}

bool Inspector::was_locked_meanwhile(const Findings& findings, HolderId sender) const {
  return std::ranges::any_of(findings.objects, [&](const Gfid& gfid) {
    const Lockers* lockers = lockers_of(gfid);
    return lockers && lockers->last_request > findings.began && !lockers->is_only(sender);
  });
}

void Inspector::forget_lockers(const Gfid& gfid, std::uint64_t asked) {
  const InodePtr inode = self_.inodes().find(gfid);
  const Lockers* lockers = inode ? inode->slots().get<Lockers>(self_.index()) : nullptr;
  if (lockers && lockers->last_request <= asked) inode->slots().drop(self_.index());
}

Result<bool> Inspector::is_locked(Call& call, const Gfid& gfid) {
  const std::uint64_t began = lock_requests_;
  Lookup count{.loc = Loc::of(self_.inodes().intern(gfid))};
  request_lock_counts(count.xdata);
  TRY(const Lookup::Reply counted, self_.next(call, count));
  if (counts_locks(counted.xdata)) return true;
  forget_lockers(gfid, began);
  return false;
}

bool Inspector::is_locked_by_another(const Gfid& gfid, HolderId sender) {
  const Lockers* lockers = lockers_of(gfid);
  Call call;
  // No client can change an object that the brick cannot look up.
  return lockers && !lockers->is_only(sender) && is_locked(call, gfid).value_or(false);
}

void Inspector::forget_earlier_lockers(const InodePtr& inode, HolderId sender) {
  const Lockers* lockers = inode->slots().get<Lockers>(self_.index());
  Call call;
  // After a failure the lockers stay, which can only cause a refusal.
  if (lockers && lockers->last != sender) (void)is_locked(call, inode->gfid());
}

/// The sender's own change in progress is no obstacle, although it has made the object dirty.
Result<Void> Inspector::check_object(Call& call, HolderId sender, Findings& findings,
                                     const Gfid& gfid, const Dict& xdata) {
  if (xdata.contains(lookup_keys::xattrs_incomplete))
    return refusal("an object has too many xattrs to find its heal counters");
  bool is_dirty = false, is_blaming = false;
  for (const auto& [key, value] : xdata) {
    const bool is_dirty_key = key == keys::afr_dirty || key == disperse_keys::dirty;
    if (!is_dirty_key && !key.text().starts_with("trusted.afr.")) continue;
    if (on_disk(value).find_first_not_of('\0') == std::string::npos) continue;
    (is_dirty_key ? is_dirty : is_blaming) = true;
  }
  if (is_dirty || is_blaming) findings.report.unsettled.push_back(gfid);
  if (is_blaming) TRY_VOID(report_heal(findings, "an object needs heal"));
  if (!is_dirty && !counts_locks(xdata)) {
    forget_lockers(gfid, findings.began);
    return Void{};
  }
  const Lockers* lockers = lockers_of(gfid);
  if (!is_dirty && (!lockers || lockers->is_only(sender))) return Void{};
  TRY(const bool has_locks, is_locked(call, gfid));
  if (has_locks) {
    lockers = lockers_of(gfid);
    if (lockers && lockers->is_only(sender)) return Void{};
    return refusal("another client may have a lock");
  }
  return is_dirty ? report_heal(findings, "an object may need heal") : Void{};
}

Result<bool> Inspector::has_heal_backlog(Call& call) {
  Getxattr ask{.loc = Loc::of(self_.inodes().root()), .name_ = std::string(dirty_index_count.text)};
  TRY(const Getxattr::Reply reply, self_.next(call, ask));
  return reply.dict.get_int(dirty_index_count) != 0;
}

/// Reads names only, so that a directory that is too large costs little.
Result<Void> Inspector::check_size(Call& call, const FdPtr& fd, std::size_t limit) {
  std::uint64_t offset = 0;
  for (std::size_t count = 0;;) {
    Readdir read{.fd = fd, .offset = offset, .size = page_bytes};
    TRY(const Readdir::Reply page, self_.next(call, read));
    count += page.entries.size();
    if (count > limit) return refusal("the directory is too large");
    if (page.at_end || page.entries.empty()) return Void{};
    offset = page.entries.back().d_off;
  }
}

Result<Void> Inspector::find_name(Call& call, const InodePtr& directory, Findings& findings) {
  if (directory->is_root()) return Void{};
  Readdirp ask{.fd = Fd::anonymous(directory, O_RDONLY | O_DIRECTORY), .size = page_bytes};
  ask.xdata.set_int(ancestry, 1);
  ask.xdata.set_int(listing_keys::gfids_only, 1);
  TRY(const Readdirp::Reply path, self_.next(call, ask));
  if (path.entries.size() < 2) return refusal("the directory has no name");
  findings.parent = path.entries[path.entries.size() - 2].stat.gfid;
  findings.name = path.entries.back().name;
  add_to_hash(findings.report, findings.parent, findings.name, directory->gfid());
  return Void{};
}

Result<Inspector::Findings> Inspector::inspect(const ClientPtr& client, HolderId sender,
                                               const InodePtr& directory, std::size_t limit,
                                               bool accepts_heal) {
  Call call{.client = client};
  Findings findings{
      .objects = {directory->gfid()}, .began = lock_requests_, .accepts_heal = accepts_heal};
  Lookup look{.loc = Loc::of(directory)};
  look.xdata.set_text(keys::link_count, std::string(keys::xattrop_index_count.text));
  recovery_keys::request(look.xdata);
  request_counters(look.xdata);
  request_lock_counts(look.xdata);
  TRY(const Lookup::Reply found, self_.next(call, look));
  const bool is_unverified = recovery_keys::unverified_in(found.xdata).has_value();
  if (is_unverified) TRY_VOID(report_heal(findings, "the brick is unverified"));
  TRY_VOID(check_object(call, sender, findings, directory->gfid(), found.xdata));
  // The counters of the entries are read only if the heal index has any entry, or may have lost
  // some.
  bool reads_counters = is_unverified || found.xdata.get_int(keys::link_count) != 0;
  if (!reads_counters) {
    TRY(reads_counters, has_heal_backlog(call));
  }
  Opendir open{.loc = Loc::of(directory)};
  TRY(const Opendir::Reply opened, self_.next(call, open));
  const bool has_low_limit = limit < unlisted_entries_max;
  if (has_low_limit) TRY_VOID(check_size(call, opened.fd, limit));
  for (std::uint64_t offset = 0;;) {
    TRY(const Readdir::Reply page, read_page(self_, call, opened.fd, offset, reads_counters));
    for (const DirEntry& entry : page.entries) {
      if (entry.name == "." || entry.name == "..") continue;
      if (!entry.stat.is_valid()) return refusal("an entry is being changed or has no gfid");
      TRY_VOID(check_object(call, sender, findings, entry.stat.gfid, entry.dict));
      // If a brick has missed a link or an unlink, only the directory of that name shows it.
      if (reads_counters && !entry.stat.is_dir() && entry.stat.nlink > 1)
        findings.report.unsettled.push_back(entry.stat.gfid);
      findings.objects.push_back(entry.stat.gfid);
      add_to_hash(findings.report, directory->gfid(), entry.name, entry.stat.gfid);
    }
    if (page.at_end || page.entries.empty()) break;
    if (offset == 0 && !has_low_limit)
      TRY_VOID(check_size(call, opened.fd, std::min(limit, entries_max)));
    offset = page.entries.back().d_off;
  }
  TRY_VOID(find_name(call, directory, findings));
  return findings;
}

bool Inspector::has_room() {
  constexpr std::uint64_t bytes_min = 256 << 20, inodes_min = 10'000;
  Call call;
  Statfs ask{.loc = Loc::of(self_.inodes().root())};
  const Result<Statfs::Reply> reply = self_.next(call, ask);
  if (!reply) return false;
  const Statvfs& space = reply->statfs;
  // btrfs does not count inodes.
  return space.bavail * space.frsize >= bytes_min &&
         (space.files == 0 || space.ffree >= inodes_min);
}

}  // namespace ashlar::delegation
