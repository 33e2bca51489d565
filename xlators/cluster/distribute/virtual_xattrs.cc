// Virtual xattrs: their values are computed from the subvolumes and are not stored.
#include "xlators/cluster/distribute/virtual_xattrs.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "protocol/cluster/locations.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/locations.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {
namespace {

constexpr std::string_view hashed_subvolume_prefix = "dht.file.hashed-subvol.";

bool is_path_info(std::string_view name) {
  return name == "trusted.glusterfs.pathinfo" || name == "glusterfs.pathinfo";
}
bool is_node_uuid(std::string_view name) {
  return name == "trusted.glusterfs.node-uuid" || name == "trusted.glusterfs.list-node-uuids";
}

/// GlusterFS's command that removes a whole tree.
constexpr std::string_view nuke_command = "glusterfs.dht.nuke";

DictReply one_text(std::string_view name, std::string text) {
  DictReply reply;
  reply.dict.set_text(DictKey(name), std::move(text));
  return reply;
}

}  // namespace

template <class F>
Result<Void> VirtualXattrs::refuse_own(const Call& call, const F& op) const {
  auto check = [&](std::string_view name) -> Result<Void> {
    if (xattrs_.is_own(name) && !call.is_internal()) return raise(Errno::opnotsupp);
    if (name == nuke_command)
      return raise(Errno::opnotsupp, fmt::format("the xattr command {} is not supported", name));
    return Void{};
  };
  if constexpr (requires { op.dict; }) {
    for (const auto& [key, value] : op.dict) TRY_VOID(check(key.text()));
    return Void{};
  } else {
    return check(op.name_);
  }
}

template Result<Void> VirtualXattrs::refuse_own(const Call&, const Setxattr&) const;
template Result<Void> VirtualXattrs::refuse_own(const Call&, const Fsetxattr&) const;
template Result<Void> VirtualXattrs::refuse_own(const Call&, const Removexattr&) const;
template Result<Void> VirtualXattrs::refuse_own(const Call&, const Fremovexattr&) const;

namespace {

/// Samba asks for the entry that a name means without regard to case; any subvolume may have it.
constexpr std::string_view real_filename = "glusterfs.get_real_filename:";

/// errors  nodata: no subvolume has the name · the error of a subvolume that could not be asked
Result<DictReply> first_found(Answers<Getxattr> answers) {
  Result<DictReply> outcome = fail(Errno::nodata);
  for (auto& answer : answers) {
    if (answer) return std::move(answer);
    if (answer.error() != Errno::nodata && !is_absent(answer.error().code))
      outcome = std::move(answer);
  }
  return outcome;
}

}  // namespace

std::optional<Result<DictReply>> VirtualXattrs::answer_xattr(Call& call, const std::string& name,
                                                             const InodePtr& inode) {
  if (name.empty() || name.starts_with("user.")) return std::nullopt;
  if (is_path_info(name)) return path_info(call, name, inode);
  if (locations::is_question(name)) return list_locations(xlator(), call, name, inode);
  if (name == class_keys::class_xattr) return storage_class(call, inode);
  if (is_node_uuid(name) && inode->is_dir() && !is_single()) return node_uuids(call, name, inode);
  if (name.starts_with(real_filename) && inode->is_dir())
    return first_found(at_all(call, Getxattr{.loc = Loc::of(inode), .name_ = name}));
  if (name == "dht.subvol.status")
    return one_text(name, std::ranges::count(is_up_, false) == 0 ? "1" : "0");
  if (name == "trusted.distribute.linkinfo") return Result<DictReply>(raise(Errno::inval));
  if (xattrs_.is_own(name) && !call.is_internal())
    return Result<DictReply>(raise(Errno::opnotsupp));
  if (!name.starts_with(hashed_subvolume_prefix)) return std::nullopt;
  if (!inode->is_dir()) return Result<DictReply>(raise(Errno::nodata));
  const auto layout = directories_.layout_of(call, inode);
  if (!layout) return Result<DictReply>(std::unexpected(layout.error()));
  const std::string_view entry = std::string_view(name).substr(hashed_subvolume_prefix.size());
  const auto child = (*layout)->child_at(rules_.hash(entry));
  if (!child) return Result<DictReply>(raise(Errno::nodata));
  return one_text(name, child_name(*child));
}

/// `(<DISTRIBUTE:name> …)`; a directory's ends with its layout.
Result<DictReply> VirtualXattrs::path_info(Call& call, const std::string& name,
                                           const InodePtr& inode) {
  Getxattr ask{.loc = Loc::of(inode), .name_ = name};
  const bool is_dir = inode->is_dir();
  std::vector<Child> places = all_;
  if (!is_dir && !is_single()) {
    TRY(const Child cached, lookup_.cached_of(call, inode));
    places = {cached};
  }
  const Answers<Getxattr> answers = at_some<Getxattr>(places, call, [&](Child) { return ask; });
  std::string text = fmt::format("(<DISTRIBUTE:{}>", this->name());
  Result<DictReply> failure = raise(Errno::nodata);
  bool is_answered = false;
  for (const auto& answer : answers) {
    if (!answer) {
      failure = std::unexpected(answer.error());
      continue;
    }
    is_answered = true;
    text += ' ';
    text += answer->dict.get_text(name).value_or(std::string_view());
  }
  if (!is_answered) return failure;
  text += ')';
  if (is_dir) {
    text = fmt::format("({} ({}-layout", text, this->name());
    if (const LayoutPtr& layout = state_of(*inode).layout)
      for (const Child child : all_)
        text += fmt::format(" ({} {} {})", child_name(child), (*layout)[child].range.start,
                            (*layout)[child].range.stop);
    text += "))";
  }
  return one_text(name, std::move(text));
}

/// Suspends; cost 1 round trip on a volume with several classes, because a run tells no client
Result<DictReply> VirtualXattrs::storage_class(Call& call, const InodePtr& inode) {
  const StorageClasses& classes = placement_.classes();
  if (!classes.are_several()) return one_text(class_keys::class_xattr, classes.name_of(0));
  Call own = as_root(call);
  Lookup look{.loc = Loc::of(inode)};
  TRY(const Lookup::Reply found, lookup_.discover(own, look));
  const InodeState& state = state_of(*inode);
  return one_text(class_keys::class_xattr, found.stat.is_dir()
                                               ? classes.text(classes.of(*state.layout))
                                               : classes.name_of(*state.cached));
}

Result<DictReply> VirtualXattrs::node_uuids(Call& call, const std::string& name,
                                            const InodePtr& inode) {
  Getxattr ask{.loc = Loc::of(inode), .name_ = name};
  const Answers<Getxattr> answers = at_all(call, ask);
  std::string text;
  for (const auto& answer : answers) {
    if (!text.empty()) text += ' ';
    const auto uuid = answer ? answer->dict.get_text(name) : std::nullopt;
    text += uuid ? std::string(*uuid) : Gfid::null().text();
  }
  return one_text(name, std::move(text));
}

}  // namespace ashlar::distribute
