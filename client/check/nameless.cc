// Gives a nameless file its name back, links it into /lost+found, or removes it.
#include "client/check/nameless.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>

#include "protocol/brick/salvage_requests.h"
#include "protocol/check/lost_found.h"

namespace ashlar::fsck {
namespace {

/// What the bricks have under one gfid, as seen from one subvolume.
struct Copies {
  std::vector<const Brick*> having, nameless;
  std::vector<Entry> names;  ///< As recorded; they need not exist.
  std::string last_path;
  std::string target;  ///< Of a symbolic link.
  std::uint64_t bytes = 0;
  bool is_empty = true, is_linkto = false;
  /// Another subvolume that has the file itself.
  Xlator* rival = nullptr;

  bool has_name() const { return having.size() > nameless.size(); }
};

class NamelessFile {
 public:
  NamelessFile(Volume& volume, Xlator& subvolume, const Gfid& gfid, Mode mode)
      : volume_(volume),
        subvolume_(subvolume),
        inode_(subvolume.inodes().intern(gfid)),
        mode_(mode) {}

  Result<Verdict> examine() {
    TRY(Copies copies, find_copies());
    if (copies.nameless.empty()) return Verdict();
    if (copies.has_name()) {
      Finding finding = describe_copies(
          copies, fmt::format("brick {} lacks its name", copies.nameless.front()->name));
      if (copies.names.empty()) {
        finding.remedy = Remedy::manual;
        finding.condition += ", which is not recorded; run a full heal";
      }
      if (mode_ == Mode::report || copies.names.empty()) return finding;
      TRY(const bool has_valid_name, heal_names(copies));
      if (copies.nameless.empty()) return finding.repaired("healed the name");
      if (has_valid_name) return fail(Errno::again, {}, "its name is not healed; run a full heal");
    }
    return examine_unreachable(copies);
  }

 private:
  Result<Copies> find_copies() {
    TRY(const std::vector<Probe> probes, volume_.probe(inode_->gfid()));
    Copies copies;
    Xlator* nameless_rival = nullptr;
    for (std::size_t i = 0; i < probes.size(); ++i) {
      const Brick& brick = volume_.bricks()[i];
      const Probe& probe = probes[i];
      if (brick.subvolume != &subvolume_) {
        if (probe.is_unlinked || (probe.has_handle && !probe.is_linkto))
          (probe.is_nameless ? nameless_rival : copies.rival) = brick.subvolume;
        continue;
      }
      if (!probe.has_handle) continue;
      copies.having.push_back(&brick);
      if (probe.is_nameless) copies.nameless.push_back(&brick);
      copies.names.insert(copies.names.end(), probe.names.begin(), probe.names.end());
      if (!probe.path.empty()) copies.last_path = probe.path;
      if (!probe.target.empty()) copies.target = probe.target;
      copies.bytes = std::max(copies.bytes, probe.bytes);
      copies.is_empty &= probe.is_empty;  // so an arbiter cannot make a file count as empty
      copies.is_linkto |= probe.is_linkto;
    }
    if (copies.is_linkto && !copies.rival) copies.rival = nameless_rival;
    return copies;
  }

  Finding describe_copies(const Copies& copies, std::string condition) const {
    if (!copies.last_path.empty()) condition += "; it was " + copies.last_path;
    return {.kind = Kind::nameless_file,
            .path = gfid_path(inode_->gfid()),
            .bytes = copies.bytes,
            .condition = std::move(condition),
            .objects = {inode_->gfid()}};
  }

  /// A lookup heals a name, or removes it if only a stale brick has it. Updates `copies`, and
  /// returns whether one of the names leads to the file.
  Result<bool> heal_names(Copies& copies) {
    constexpr int looks_max = 50;
    bool has_valid_name = false;
    for (const Entry& name : copies.names) {
      const Loc loc = Loc::of(subvolume_.inodes().intern(name.gfid, S_IFDIR), name.name);
      TRY(const auto found, unless_gone(send(subvolume_, volume_.call(), Lookup{.loc = loc})));
      has_valid_name |= found && found->stat.gfid == inode_->gfid();
    }
    // Disperse heals in the background.
    for (int look = 1;; ++look) {
      TRY(copies, find_copies());
      if (!has_valid_name || copies.nameless.empty() || look == looks_max) return has_valid_name;
      this_fiber::sleep_for(std::chrono::milliseconds(100));
    }
  }

  /// Returns nothing if fewer bricks have the file than a read needs.
  Result<std::optional<Iatt>> read_attributes(const Copies& copies) {
    const Xlator* const set = copies.having.front()->set;
    if (set && set->type() == "cluster/disperse") {
      TRY(const std::int64_t redundancy,
          option_text::parse_int(volume_.option(*set, "redundancy")));
      if (std::ssize(copies.having) < std::ssize(set->children()) - redundancy) return std::nullopt;
    }
    const auto found = send(subvolume_, volume_.call(), Lookup{.loc = Loc::of(inode_)});
    if (found) return found->stat;
    if (is_gone(found.error())) return std::nullopt;
    return std::unexpected(found.error());
  }

  Result<Verdict> examine_unreachable(const Copies& copies) {
    Finding finding = describe_copies(
        copies, fmt::format("{} has the file, but no name leads to it", subvolume_.name()));
    if (copies.is_empty) return mode_ == Mode::report ? finding : remove(copies, finding, mode_);
    // The linkto file of a sharded file has a size xattr, but the other subvolume has the data.
    if (copies.is_linkto && copies.bytes == 0 && copies.rival) {
      finding = describe_copies(copies, subvolume_.name() + " has a linkto file without a name");
      return mode_ == Mode::report ? finding : remove(copies, finding, Mode::purge);
    }
    if (!copies.target.empty())
      return mode_ == Mode::report ? finding : recreate_symlink(copies, finding);
    TRY(const std::optional<Iatt> file, read_attributes(copies));
    if (!file) {
      finding = describe_copies(
          copies, fmt::format("too few bricks of {} have the file to read it", subvolume_.name()));
    } else if (copies.rival) {
      finding = describe_copies(copies, fmt::format("{} has a second copy of the file on {}",
                                                    subvolume_.name(), copies.rival->name()));
    }
    if (file) finding.bytes = file->size;
    if (!file || copies.rival) finding.remedy = Remedy::purge;
    if (mode_ == Mode::report) return finding;
    if (finding.remedy == Remedy::repair) return link(finding);
    if (!file && !copies.rival) {
      TRY(finding.action, save_restored_replicas(copies, finding));
      if (!finding.action.empty()) return remove(copies, finding, Mode::purge);
    }
    if (file && file->is_regular() && !copies.is_linkto) {
      TRY(finding.action, save_unless_identical(*file, *copies.rival, finding));
      TRY(const std::optional<Iatt> now, read_attributes(copies));
      if (now && (now->size != file->size || now->mtime != file->mtime))
        return fail(Errno::busy, {}, "a client has written to the file; repeat the check");
    }
    return mode_ == Mode::purge ? remove(copies, finding, mode_) : finding;
  }

  Result<Verdict> link(const Finding& finding) {
    TRY(const LostFound lost_found, LostFound::open(volume_.distribute(), volume_.call()));
    TRY(const Loc name, lost_found.free_name(inode_->gfid().text()));
    TRY_VOID(send(subvolume_, volume_.call(), Link{.from = Loc::of(inode_), .to = name}));
    TRY_VOID(label(volume_.call(), subvolume_, inode_, finding));
    TRY_VOID(lost_found.complete(name));
    return finding.repaired("linked as " + LostFound::path_of(name));
  }

  /// To a brick's fops, a symbolic link without a name is the dangling handle of a directory. So it
  /// cannot be linked, and a lookup would remove it.
  Result<Verdict> recreate_symlink(const Copies& copies, Finding finding) {
    Xlator& volume = volume_.distribute();
    TRY(const LostFound lost_found, LostFound::open(volume, volume_.call()));
    TRY(const Loc name, lost_found.free_name(inode_->gfid().text()));
    Symlink make{.loc = name, .linkname = copies.target};
    make.xdata.set_gfid(keys::gfid_req, volume.lane().new_gfid());
    TRY(const Symlink::Reply made, send(volume, volume_.call(), std::move(make)));
    TRY_VOID(label(volume_.call(), volume, volume.inodes().intern(made.stat), finding));
    TRY_VOID(send(volume, volume_.call(), Fsyncdir{.fd = Fd::anonymous(name.parent, O_RDONLY)}));
    finding.action = "copied to " + LostFound::path_of(name);
    return remove(copies, finding, Mode::purge);
  }

  /// A link would give one gfid to two files, so the data is copied.
  Result<std::string> save_unless_identical(const Iatt& file, Xlator& rival,
                                            const Finding& finding) {
    const FileRange data{subvolume_, inode_, 0, file.size};
    TRY(const auto other, unless_gone(send(rival, volume_.call(), Lookup{.loc = Loc::of(inode_)})));
    TRY(const bool is_identical,
        other ? is_copy_of(volume_.call(), data, rival, other->stat) : false);
    if (is_identical) return "both have the same data";
    TRY(const LostFound lost_found, LostFound::open(volume_.distribute(), volume_.call()));
    TRY(const std::string path, lost_found.save(data, inode_->gfid().text(), finding));
    return "copied to " + path;
  }

  /// A link needs a quorum, so fewer replicas that were restored from salvage are copied. Returns
  /// the action, which is empty if there are none.
  Result<std::string> save_restored_replicas(const Copies& copies, const Finding& finding) {
    std::vector<FileRange> replicas;
    bool is_restored = false;
    for (const Brick* brick : copies.nameless) {
      if (!brick->set || brick->set->type() != "cluster/replicate") return "";
      Lookup look{.loc = Loc::of(inode_)};
      look.xdata.set_uint(found_as_xattr, 0);
      TRY(const Lookup::Reply found, send(*brick->xlator, volume_.call(), std::move(look)));
      is_restored |= found.xdata.get_text(found_as_xattr) == salvage::restored_label;
      if (found.stat.size > 0) replicas.push_back({*brick->xlator, inode_, 0, found.stat.size});
    }
    std::string action;
    if (!is_restored) return action;
    TRY(const LostFound lost_found, LostFound::open(volume_.distribute(), volume_.call()));
    for (const FileRange& replica : replicas) {
      TRY(const std::string path, lost_found.save(replica, inode_->gfid().text(), finding));
      action += (action.empty() ? "copied to " : " and ") + path;
    }
    return action;
  }

  /// Each brick checks again that the file has no name and is not open.
  Result<Verdict> remove(const Copies& copies, const Finding& finding, Mode mode) {
    const Examination request{
        {.kind = Kind::nameless_file, .gfid = inode_->gfid(), .path = finding.path}, mode};
    for (const Brick* brick : copies.nameless) {
      TRY(const Verdict left,
          ask<Verdict>(*brick->xlator, volume_.call(), examine_handle_ipc, request));
      if (left && !left->is_repaired)
        return fail(Errno::busy, {}, "a client has written to the file; repeat the check");
    }
    return finding.repaired(finding.action + (finding.action.empty() ? "removed" : ", removed"));
  }

  Volume& volume_;
  Xlator& subvolume_;
  const InodePtr inode_;
  const Mode mode_;
};

}  // namespace

Result<Verdict> examine_nameless(Volume& volume, Xlator& subvolume, const Gfid& gfid, Mode mode) {
  return NamelessFile(volume, subvolume, gfid, mode).examine();
}

}  // namespace ashlar::fsck
