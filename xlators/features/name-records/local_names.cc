// A rollback first withdraws the object that a change has named, and then restores the one that it
// has removed.
#include "xlators/features/name-records/local_names.h"

#include <sys/stat.h>

#include <algorithm>

#include "core/runtime/reached.h"
#include "protocol/brick/salvage_requests.h"
#include "protocol/fops/gone.h"
#include "protocol/recovery/requests.h"

namespace ashlar::name_votes {
namespace {

template <class F>
Result<typename F::Reply> send_to(Xlator& xlator, F op, Call call = {.pid = pids::translator}) {
  return xlator.fop(call, op);
}

}  // namespace

LocalNames::LocalNames(Xlator& owner) : owner_(owner), storage_(&owner) {
  while (!storage_->children().empty()) storage_ = storage_->children().front();
}

Loc LocalNames::loc_of(const Name& name) const {
  return Loc::of(owner_.inodes().intern(name.directory), name.name);
}

Result<Iatt> LocalNames::look_up(const Name& name) const {
  Lookup look{.loc = loc_of(name)};
  look.xdata.set_int(listing_keys::gfids_only, 1);
  TRY(const auto found, unless_gone(send_to(*storage_, std::move(look))));
  return found ? found->stat : Iatt{};
}

Result<bool> LocalNames::shows(const Effect& effect) const {
  TRY(const Iatt found, look_up(effect.name));
  return found.gfid == effect.after;
}

Result<Undo> LocalNames::prepare_undo(Effect effect) const {
  Undo undo;
  if (effect.source) {
    TRY(const Iatt moved, look_up(*effect.source));
    effect.after = moved.gfid;
    undo.moves_directory = moved.is_dir() && effect.source->directory != effect.name.directory;
  }
  TRY(const Iatt old, look_up(effect.name));
  effect.before = old.gfid;
  if (old.is_dir()) {
    TRY(undo.directory, save_directory(old));
  }
  if (old.is_regular() && old.nlink == 1 && !effect.source && effect.after.is_null())
    undo.deleted_mode = old.mode;
  undo.effect = std::move(effect);
  return undo;
}

Result<SavedDirectory> LocalNames::save_directory(const Iatt& stat) const {
  TRY(const Getxattr::Reply all,
      send_to(*storage_, Getxattr{.loc = Loc::of(owner_.inodes().intern(stat))}));
  SavedDirectory saved{.stat = stat};
  for (const auto& [key, value] : all.dict)
    saved.xattrs.push_back({std::string(key.text()), on_disk(value)});
  return saved;
}

Result<Void> LocalNames::control_held(std::uint32_t request, const Gfid& file) const {
  Ipc op{.op = request};
  op.xdata.set_gfid(keys::gfid_req, file);
  TRY_VOID(send_to(*storage_, std::move(op)));
  return Void{};
}

Result<std::string> LocalNames::cache_epoch() const {
  TRY(const Getxattr::Reply reply,
      send_to(*storage_, Getxattr{.loc = Loc::of(owner_.inodes().root()),
                                  .name_ = std::string(cache_epoch_keys::epoch.text)}));
  return std::string(reply.dict.get_text(cache_epoch_keys::epoch).value_or(""));
}

Result<Void> LocalNames::roll_back(const Undo& undo, const ClientPtr& owner) const {
  const Effect& effect = undo.effect;
  const Call call{.pid = pids::self_heal, .client = owner};
  TRY(Iatt found, look_up(effect.name));
  if (!found.gfid.is_null() && found.gfid == effect.after)
    TRY_VOID(withdraw(call, effect, std::exchange(found, {})));
  if (undo.directory) TRY_VOID(restore_directory(call, effect, *undo.directory));
  if (undo.removes_file() && found.gfid.is_null()) TRY_VOID(restore_file(call, undo));
  if (undo.deleted_mode) TRY_VOID(restore_mode(call, effect, *undo.deleted_mode));
  if (undo.removes_file()) mark_ctime(call, effect.before);
  if (!effect.after.is_null() && effect.created_type == 0) mark_ctime(call, effect.after);
  return Void{};
}

/// The object keeps the ctime of the change, because caches rely on a ctime that never goes back.
/// Heal therefore gives it to the other bricks.
void LocalNames::mark_ctime(Call call, const Gfid& object) const {
  Xattrop mark{.loc = Loc::of(owner_.inodes().intern(object)), .xdata = late_mark::request()};
  // features/index logs a failure and repeats the request.
  static_cast<void>(send_to(*owner_.children().front(), std::move(mark), std::move(call)));
}

Result<Void> LocalNames::withdraw(Call call, const Effect& effect, const Iatt& object) const {
  Xlator& graph = *owner_.children().front();
  Loc loc = loc_of(effect.name);
  loc.inode = owner_.inodes().intern(object);
  if (effect.source) {
    reached("name records: a rename is rolled back");
    TRY_VOID(send_to(graph, Rename{.from = loc, .to = loc_of(*effect.source)}, std::move(call)));
  } else if (object.is_dir()) {
    TRY_VOID(send_to(graph, Rmdir{.loc = loc}, std::move(call)));
  } else {
    Unlink op{.loc = loc};
    salvage::exempt(op.xdata);  // no client has seen this name
    op.xdata.set_int(rollback_key, 0);
    TRY_VOID(send_to(graph, std::move(op), std::move(call)));
  }
  return Void{};
}

/// A brick without a free block unlinks even a held file, although it refuses to rename over one.
Result<Void> LocalNames::restore_file(Call call, const Undo& undo) const {
  const Effect& effect = undo.effect;
  Link link{.from = Loc::of(owner_.inodes().intern(effect.before)), .to = loc_of(effect.name)};
  if (undo.deleted_mode) link.xdata.set_int(rollback_key, 0);
  TRY(const auto linked, unless_gone(send_to(*owner_.children().front(), link, std::move(call))));
  if (linked)
    reached("name records: a removed file is restored");
  else
    Log(owner_.name())
        .warning("{}: the file was not kept, so self-heal must restore it", describe(link.to));
  return Void{};
}

Result<Void> LocalNames::restore_mode(Call call, const Effect& effect, std::uint32_t saved) const {
  constexpr std::uint32_t hidden_bits = S_IRWXG | S_IRWXO;
  TRY(const Iatt file, look_up(effect.name));
  if (file.gfid != effect.before || (file.mode & hidden_bits) != 0 || (saved & hidden_bits) == 0)
    return Void{};
  const Setattr open_up{.loc = Loc::of(owner_.inodes().intern(file)),
                        .stbuf = {.mode = file.mode | (saved & hidden_bits)},
                        .valid = setattr_valid::mode};
  TRY_VOID(send_to(*owner_.children().front(), open_up, std::move(call)));
  return Void{};
}

Result<Void> LocalNames::restore_directory(Call call, const Effect& effect,
                                           const SavedDirectory& saved) const {
  Xlator& graph = *owner_.children().front();
  const Loc self = Loc::of(owner_.inodes().intern(effect.before, S_IFDIR));
  Dict xattrs;
  for (const SavedXattr& one : saved.xattrs) xattrs.set_bytes(DictKey(one.name), one.value);
  Mkdir make{.loc = loc_of(effect.name), .mode = saved.stat.mode & ALLPERMS, .xdata = xattrs};
  make.xdata.set_gfid(keys::gfid_req, effect.before);
  call.time = saved.stat.ctime;
  call.time_flags = time_flags::ctime | time_flags::mtime | time_flags::atime;
  if (const auto made = send_to(graph, std::move(make), call);
      !made && made.error() != Errno::exist)
    return std::unexpected(made.error());
  call.time_flags = time_flags::ctime;
  // The new directory has inherited the default ACL of its parent.
  TRY(const Getxattr::Reply present, send_to(*storage_, Getxattr{.loc = self}));
  for (const auto& [key, value] : present.dict)
    if (key.text().starts_with("system.") && !xattrs.contains(key.text()))
      TRY_VOID(send_to(graph, Removexattr{.loc = self, .name_ = std::string(key.text())}, call));
  using namespace setattr_valid;
  const Setattr attributes{
      .loc = self, .stbuf = saved.stat, .valid = mode | uid | gid | atime | mtime};
  TRY_VOID(send_to(graph, attributes, call));
  reached("name records: a removed directory is restored");
  return Void{};
}

}  // namespace ashlar::name_votes
