// Walks the volume, and checks names, attributes and content.
#include "tests/sim/outages/inspection.h"

#include <fmt/ranges.h>

#include "core/runtime/reached.h"

namespace ashlar::sim {
namespace {

class Inspection {
 public:
  Inspection(Session& session, PromisedTree& tree, Trace& trace, std::string occasion,
             bool is_healed)
      : session_(session),
        tree_(tree),
        trace_(trace),
        occasion_(std::move(occasion)),
        is_healed_(is_healed) {}

  void run() {
    tree_.paths.clear();
    directories_ = {{"", session_.root()}};
    while (!directories_.empty()) {
      const auto directory = directories_.extract(directories_.begin());
      check_directory(directory.key(), directory.mapped());
    }
    if (is_complete_)
      for (auto& [gfid, object] : tree_.objects) check_links(gfid, object);
  }

 private:
  template <class... Args>
  void wrong(fmt::format_string<Args...> format, Args&&... args) {
    trace_.wrong("{} ({})", fmt::format(format, std::forward<Args>(args)...), occasion_);
  }
  static std::string label(const Gfid& gfid) {
    return gfid.is_null() ? "nothing" : gfid.text().substr(0, 8);
  }
  void unreadable(std::string_view action, const std::string& path, const Error& error) {
    is_complete_ = false;
    wrong("enough bricks are up, but a client cannot {} /{}: {}", action, path, describe(error));
  }

  /// A program opens a name without a listing, which would show distribute where the files are.
  std::set<std::string> find_missing_names(const InodePtr& directory) {
    std::set<std::string> missing;
    if (!has_several_sets_) return missing;
    reached("names are looked up before their directory is listed");
    for (const auto& [name, target] : tree_.names) {
      if (name.first != directory->gfid()) continue;
      const auto found = session_.make(Loc::of(directory, name.second),
                                       session_.graph().lane().new_gfid(), Lookup{});
      if (!found && found.error() == Errno::noent) missing.insert(name.second);
    }
    return missing;
  }

  void check_directory(const std::string& path, const InodePtr& directory) {
    const std::set<std::string> missing = find_missing_names(directory);
    const Result<std::vector<DirEntry>> entries = session_.list(directory, 1 << 16);
    if (!entries) return unreadable("list", path, entries.error());
    std::set<std::string> listed;
    for (const DirEntry& entry : *entries) {
      if (entry.name.starts_with('.')) continue;  // the recycle bin
      if (!listed.insert(entry.name).second) wrong("{} is twice in /{}", entry.name, path);
      tree_.names.try_emplace({directory->gfid(), entry.name});
    }
    for (const auto& [name, target] : tree_.names)
      if (name.first == directory->gfid())
        check_name(path_in(path, name.second), Loc::of(directory, name.second),
                   listed.contains(name.second), missing.contains(name.second));
  }

  void check_name(const std::string& path, const Loc& loc, bool is_listed, bool was_missing) {
    const PromisedTree::Name name{loc.pargfid(), loc.name};
    Promise<Gfid>& target = tree_.names.at(name);
    const bool must_work = is_healed_ || target.values().size() == 1 || tree_.is_needed(name);
    const auto failed = [&](std::string_view action, const Error& error) {
      if (must_work) return unreadable(action, path, error);
      reached("tolerated: a file that need not exist is unreadable before heal");
    };
    const auto found = session_.make(loc, session_.graph().lane().new_gfid(), Lookup{});
    if (!found && found.error() != Errno::noent) return failed("look up", found.error());
    const Gfid gfid = found ? found->stat.gfid : Gfid::null();
    if (found && !tree_.objects.contains(gfid) && !tree_.is_needed(name)) adopt(target, gfid);
    if (!target.allows(gfid)) {
      is_complete_ = false;
      return wrong("/{} has lost a change of names that {}: it leads to {} instead of {}", path,
                   target.reason(), label(gfid), label(*target.values().rbegin()));
    }
    if (must_work && is_listed != found.has_value())
      wrong("/{} is {}", path, is_listed ? "listed but not found" : "found but not listed");
    // Some sets may lose or keep a directory that nothing depends on (known-faults.md).
    if (must_work && was_missing && found && (!found->stat.is_dir() || tree_.is_needed(name)))
      wrong("/{} is found only after its directory has been listed", path);
    if (is_healed_ || tree_.are_names_final) target.settle(gfid);
    if (!found) return;
    found_[gfid].push_back("/" + path);
    const InodePtr inode = session_.inode(found->stat);
    if (found->stat.is_dir() && found_[gfid].size() == 1) directories_[path] = inode;
    if (const Result<Void> read = check_object(path, inode, found->stat); !read)
      return failed("read", read.error());
    tree_.paths[path] = gfid;
  }

  /// A journal can commit a new name without its gfid, and a lookup then assigns another one.
  void adopt(Promise<Gfid>& target, const Gfid& gfid) {
    const Gfid created = *target.values().rbegin();
    if (created.is_null()) return;
    reached("tolerated: a creation that was never synced survives with another gfid");
    tree_.objects[gfid] = tree_.objects.at(created);
    target.set(false, gfid);
  }

  Result<Void> check_object(const std::string& path, const InodePtr& inode, const Iatt& stat) {
    PromisedObject& object = tree_.objects.at(stat.gfid);
    const std::string what = fmt::format("/{} {}", path, label(stat.gfid));
    if (!object.is_dir) {
      TRY(const Open::Reply opened, session_.send(Open{.loc = Loc::of(inode), .flags = O_RDONLY}));
      constexpr auto bytes_max = PromisedObject::records_max * PromisedObject::record_bytes;
      TRY(const std::string data, session_.read_bytes(opened.fd, bytes_max + 1));
      if (const auto objection = object.objection(data))
        wrong("{} {}", what, *objection);
      else if (is_healed_)
        object.bytes.settle(data.size());
    }
    const auto xattr = session_.send(Getxattr{.loc = Loc::of(inode), .name_ = sim_xattr});
    if (!xattr && xattr.error() != Errno::nodata) return std::unexpected(xattr.error());
    const std::uint64_t number =
        xattr ? std::stoull(std::string(xattr->dict.get_text(sim_xattr).value_or("0"))) : 0;
    const std::uint32_t mode = stat.mode & ALLPERMS;
    if (!object.xattr.allows(number))
      wrong("{} has lost an xattr that {}: it has {} instead of {}", what, object.xattr.reason(),
            number, fmt::join(object.xattr.values(), " or "));
    // Until heal has finished, a directory can show an earlier mode (docs/reference/guarantees.md).
    if (!object.mode.allows(mode) && (is_healed_ || !object.is_dir))
      wrong("{} has lost a mode that {}: it has {:o} instead of {:o}", what, object.mode.reason(),
            mode, fmt::join(object.mode.values(), " or "));
    if (!is_healed_) return Void{};
    object.xattr.settle(number);
    object.mode.settle(mode);
    return Void{};
  }

  void check_links(const Gfid& gfid, PromisedObject& object) {
    const std::vector<std::string>& paths = found_[gfid];
    const std::set<std::size_t>& allowed = object.links.values();
    if (paths.size() > *allowed.rbegin() && paths.size() > 1)
      wrong("a rename is not atomic: {} has both names, {}", label(gfid),
            fmt::join(paths, " and "));
    else if (!allowed.contains(paths.size()))
      wrong("{} has lost a link count that {}: it has {} names instead of {}", label(gfid),
            object.links.reason(), paths.size(), fmt::join(allowed, " or "));
    else if (is_healed_)
      object.links.settle(paths.size());
  }

  Session& session_;
  PromisedTree& tree_;
  Trace& trace_;
  const std::string occasion_;
  const bool is_healed_;
  const bool has_several_sets_ = session_.shape().groups > 1;
  bool is_complete_ = true;                      ///< No error has hidden a name.
  std::map<std::string, InodePtr> directories_;  ///< Those that are yet to be listed.
  std::map<Gfid, std::vector<std::string>> found_;
};

}  // namespace

void inspect_tree(Session& session, PromisedTree& tree, Trace& trace, const std::string& occasion,
                  bool is_healed) {
  trace.add(Trace::operation, "{} reads everything", session.process().name);
  Inspection(session, tree, trace, occasion, is_healed).run();
}

}  // namespace ashlar::sim
