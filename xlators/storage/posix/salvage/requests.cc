// Lists, restores and purges salvage for `gluster volume salvage`.
#include <ranges>
#include <set>

#include "protocol/brick/salvage_requests.h"
#include "xlators/storage/posix/backend/handle_check.h"
#include "xlators/storage/posix/posix.h"
#include "xlators/storage/posix/salvage/kept_fragment.h"
#include "xlators/storage/posix/salvage/salvage.h"
#include "xlators/storage/posix/snapshots/capture.h"

namespace ashlar::posix {
namespace {

Result<salvage::Copy> describe_salvaged(const Brick& brick, const Salvage::Entry& entry) {
  const Node file = brick.salvage().node(entry);
  struct stat st{};
  if (const Errno found = file.stat(st); found != Errno::ok) return fail(found);
  TRY(std::string path, last_path(brick, file));
  salvage::Copy copy{entry.gfid, entry.removed_s, static_cast<std::uint64_t>(st.st_size),
                     std::move(path), entry.is_rolled_back};
  if (!entry.is_rolled_back) return copy;
  TRY(copy.version, read_fragment_number(file, disperse_keys::version));
  TRY(copy.file_bytes, read_fragment_number(file, disperse_keys::size));
  return copy;
}

Result<salvage::Reply> list_salvaged(const Brick& brick, const salvage::Request& request) {
  salvage::Reply reply;
  const std::vector<Salvage::Entry> entries = brick.salvage().entries(request.gfid);
  for (const Salvage::Entry& entry : entries | std::views::reverse) {
    Result<salvage::Copy> copy = describe_salvaged(brick, entry);
    if (!copy && copy.error() != Errno::noent) return std::unexpected(copy.error());
    if (copy && copy->path.contains(request.text)) reply.copies.push_back(*std::move(copy));
    if (reply.copies.size() > salvage::listed_max) break;
  }
  return reply;
}

Result<salvage::Reply> count_rolled_back(const Brick& brick) {
  constexpr std::size_t examples_max = 3;
  salvage::Reply reply;
  std::set<Gfid> files;
  const std::vector<Salvage::Entry> entries = brick.salvage().entries();
  for (const Salvage::Entry& entry : entries | std::views::reverse) {
    if (!entry.is_rolled_back || !files.insert(entry.gfid).second) continue;
    // The file counts even if its path cannot be read.
    if (files.size() <= examples_max)
      reply.copies.push_back(
          describe_salvaged(brick, entry).value_or(salvage::Copy{.gfid = entry.gfid}));
  }
  reply.count = files.size();
  return reply;
}

Result<salvage::Reply> copy_rolled_back(const Brick& brick, const salvage::Request& request) {
  if (request.gfid.is_null() || request.new_file.gfid.is_null())
    return brick.fail(Errno::inval, "the request about salvage has no gfid");
  std::vector<Salvage::Entry> copies = brick.salvage().entries(request.gfid);
  std::erase_if(copies, [](const Salvage::Entry& one) { return !one.is_rolled_back; });
  if (copies.empty()) return brick.fail(Errno::noent, "salvage no longer has the fragment");
  TRY_VOID(copy_to_new_file(brick, brick.salvage().node(copies.back()), request.new_file));
  ++brick.repairs();
  return salvage::Reply{.count = 1};
}

Result<salvage::Reply> purge_salvaged(const Brick& brick, const Gfid& gfid) {
  const std::vector<Salvage::Entry> entries = brick.salvage().entries(gfid);
  for (const Salvage::Entry& entry : entries) TRY_VOID(brick.salvage().purge(entry));
  return salvage::Reply{.count = entries.size()};
}

/// Heal would take an old copy of a file that still exists for a current one, so that is refused.
/// No fop may change the brick meanwhile.
Result<salvage::Reply> restore_salvaged(const Brick& brick, const salvage::Request& request) {
  std::vector<Salvage::Entry> copies = brick.salvage().entries(request.gfid);
  std::erase_if(copies, [](const Salvage::Entry& one) { return one.is_rolled_back; });
  TRY(const fsck::Probe present, probe_handle(brick, request.gfid, 0));
  if (present.is_unlinked)
    return brick.fail(Errno::busy, "a client still has the file open; close it first");
  const bool is_in_use = present.is_linkto ? !copies.empty() : !present.is_nameless;
  if (present.has_handle && is_in_use)
    return brick.fail(Errno::exist,
                      "the file still exists; read its old copies in .glusterfs/salvage instead");
  if (copies.empty() || present.has_handle) return salvage::Reply{};
  if (request.verb == salvage::Verb::restore) {
    const Node file = brick.salvage().node(copies.back());
    const Errno labeled =
        file.set_xattr(std::string(fsck::found_as_xattr.text).c_str(), salvage::restored_label, 0);
    if (labeled != Errno::ok) return brick.fail(labeled);
    TRY_VOID(brick.salvage().restore(copies.back()));
    ++brick.repairs();
  }
  return salvage::Reply{.count = 1};
}

}  // namespace

Result<Ipc::Reply> Posix::serve_salvage(const Ipc& op) {
  using salvage::Verb;
  const auto restore = [&](const salvage::Request& request) -> Result<salvage::Reply> {
    if (capture_ && capture_->holds_space())
      return raise(Errno::busy, "a snapshot is being taken; repeat the command afterwards");
    TRY(salvage::Reply reply, offload([&] { return restore_salvaged(*brick_, request); }));
    if (request.verb != Verb::restore || reply.count == 0) return reply;
    if (const InodePtr inode = inodes().find(request.gfid)) object_of(*inode).times.forget();
    log_.info("restored <gfid:{}> from salvage", request.gfid.text());
    return reply;
  };
  const auto answer = [&](const salvage::Request& request) -> Result<salvage::Reply> {
    if (request.verb == Verb::list)
      return offload([&] { return list_salvaged(*brick_, request); }, Priority::low);
    if (request.verb == Verb::purge)
      return offload([&] { return purge_salvaged(*brick_, request.gfid); }, Priority::low);
    if (request.verb == Verb::count_rolled_back)
      return offload([&] { return count_rolled_back(*brick_); });
    if (request.verb == Verb::copy_rolled_back)
      return offload([&] { return copy_rolled_back(*brick_, request); }, Priority::low);
    if (request.verb > Verb::purge || request.gfid.is_null())
      return raise(Errno::inval, "the request about salvage has an unknown verb, or no gfid");
    const Shield shield;
    changes_.close();
    Result<salvage::Reply> reply = restore(request);
    changes_.open();
    return reply;
  };
  return fsck::answer<salvage::Request>(op, answer);
}

}  // namespace ashlar::posix
