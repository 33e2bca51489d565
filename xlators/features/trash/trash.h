// The translator features/trash and its options.
#pragma once

#include "core/xlator.h"
#include "missed_names.h"

namespace ashlar {

/// The name of a directory in the volume's root. The parser refuses anything else, so that `volume
/// set` refuses it too.
struct FolderName {
  std::string text = ".trashcan";
};

template <>
struct detail::OptionType<FolderName> {
  static constexpr std::string_view name = "text";
  static Result<FolderName> parse(std::string_view text) {
    if (text.empty() || text == "." || text == ".." || text.find('/') != text.npos)
      return fail(Errno::inval, {},
                  "a plain name: the trash folder lies in the root of the volume");
    return FolderName{std::string(text)};
  }
  static double number(const FolderName&) { return 0; }
  static std::string print(const FolderName& value) { return value.text; }
};

// features/trash: keeps deleted files, and copies of truncated ones, in a directory of the volume.
//
// Place     brick graph, above storage. One child.
// Promise   with option trash on, a file of up to trash-max-filesize whose last name is removed
//           is renamed into trash-dir, and one that is truncated is copied there first. If that
//           fails, for example for lack of space, the fop goes ahead and the brick logs it.
class Trash final : public Xlator {
 public:
  struct Options {
    bool trash = false;
    FolderName folder;
    std::string eliminated;
    Size max_size{5u << 20};
    bool internal = false;
    std::string brick;
    static constexpr auto keys = std::tuple{
        key("trash", &Options::trash, "Keep deleted files and copies of truncated ones"),
        key("trash-dir", &Options::folder, "Name of the folder, in the root of the volume"),
        key("trash-eliminate-path", &Options::eliminated,
            "Folders whose files are deleted at once, separated by commas"),
        key("trash-max-filesize", &Options::max_size, "Larger files are deleted at once")
            .range(0, 1 << 30),
        key("trash-internal-op", &Options::internal,
            "Also keep files that heal and rebalance delete"),
        key("brick-path", &Options::brick,
            "Accepted; the paths in the trash are those of the volume")};
  };
  Trash(Setup setup, Options options);

  Result<Void> init() override;
  Result<Void> reconfigure(const OptionMap& map) override;

  using Xlator::fop;
  Result<Unlink::Reply> fop(Call& call, Unlink& op) override;
  Result<Link::Reply> fop(Call& call, Link& op) override;
  Result<Truncate::Reply> fop(Call& call, Truncate& op) override;
  Result<Ftruncate::Reply> fop(Call& call, Ftruncate& op) override;
  Result<Open::Reply> fop(Call& call, Open& op) override;
  Result<Setattr::Reply> fop(Call& call, Setattr& op) override;
  Result<Mkdir::Reply> fop(Call& call, Mkdir& op) override;
  Result<Rmdir::Reply> fop(Call& call, Rmdir& op) override;
  Result<Rename::Reply> fop(Call& call, Rename& op) override;

 private:
  struct Place {
    InodePtr directory;
    bool is_exposed = false;  ///< More users may reach it than the original directory.
  };

  /// Creates the trash directory, or renames it to the configured name. Suspends.
  Result<Void> prepare();
  /// No request names the directories of the trash, so features/delegations must be told of their
  /// changes.
  void report_change(const Gfid& directory) {
    notify_parents(CacheInvalidation{.gfid = directory});
  }
  bool concerns(const Call& call) const {
    return options_.trash && (!call.is_internal() || options_.internal);
  }
  /// True if a user's request names the trash directory itself.
  bool is_trash_folder(const Call& call, const Loc& loc) const;
  /// Returns the attributes of a file with its true size, or nothing if the file is not to be kept.
  /// xdata  that of the request, from which an arbiter learns the size
  std::optional<Iatt> worth_keeping(const Call& call, Iatt stat, const Dict& xdata) const;

  /// Returns the path of a directory, or the only path of a file. Suspends.
  Result<std::string> path_of(Call& own, const InodePtr& inode);
  /// Returns the directory in the trash that mirrors `path`, and creates it with the original's
  /// owner and mode. Returns null if files from `path` are not kept.
  Result<Place> trash_directory_for(Call& own, std::string_view path);
  Result<Lookup::Reply> enter(Call& own, const InodePtr& parent, std::string_view name,
                              const Lookup::Reply& original, const std::string& seed);
  /// Derives the gfid of a new directory from `seed`. It skips the gfids of earlier directories
  /// that a user has renamed, for example to restore them. Suspends.
  Result<Gfid> unused_gfid(Call& own, std::string seed);
  /// Returns the xattrs that make heal compare all names of a directory on those replicas that
  /// `directory` blames for anything. Suspends.
  Result<Dict> blame_for_all_names(Call& own, const InodePtr& directory);
  FileTime time_of(const Call& call) const {
    return call.time == FileTime{} ? lane().wall_time() : call.time;
  }
  /// Returns the first name for the file that is free, after `skipped` such names. Suspends.
  Result<Loc> free_name(Call& own, const InodePtr& place, std::string_view name, FileTime when,
                        std::size_t skipped);

  /// Returns nothing if the file is not to be kept.
  Result<std::optional<Unlink::Reply>> move_to_trash(const Call& call, const Unlink& op);
  /// Deletes a piece of a striped file that is not kept, and reports if it had data. Suspends.
  Result<Unlink::Reply> delete_piece(Call& call, Unlink& op);
  /// Returns the only name of a file if that is in the trash. Suspends.
  Result<std::optional<Loc>> name_in_trash(Call& own, const InodePtr& file);
  Result<Void> keep_copy(const Call& call, const InodePtr& inode, std::uint64_t new_size,
                         const Dict& xdata);
  Result<Void> copy_data(Call& own, const InodePtr& from, const FdPtr& to, std::uint64_t size);
  /// Calls keep_copy if the trash applies to this request. A failure is only logged.
  void before_truncate(const Call& call, const InodePtr& inode, std::uint64_t new_size,
                       const Dict& xdata);

  Options options_;
  const bool is_arbiter_;
  trash::MissedNames missed_;
};

}  // namespace ashlar
