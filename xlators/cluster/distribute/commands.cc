// Implements the xattr commands with the rebalance's own code.
#include "xlators/cluster/distribute/commands.h"

#include <optional>
#include <vector>

#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {
namespace {

/// Each command is known with and without the prefix "trusted.".
std::optional<std::string_view> argument_of(const Dict& xattrs, std::string_view command) {
  if (const auto value = xattrs.get_text(command)) return value;
  return xattrs.get_text(command.substr(command.find('.') + 1));
}

constexpr std::string_view fix_layout_command = "trusted.distribute.fix.layout",
                           migrate_command = "trusted.distribute.migrate-data";

}  // namespace

bool Commands::is_command(const Dict& xattrs) {
  return argument_of(xattrs, fix_layout_command) || argument_of(xattrs, migrate_command);
}

Result<Void> Commands::run(Call& call, const InodePtr& inode, const Dict& xattrs) {
  if (call.uid != 0) return raise(Errno::perm, "only root may rebalance");
  if (xattrs.size() > 1) return raise(Errno::inval, "a command must be the only xattr");
  Lookup look{.loc = Loc::of(inode)};
  TRY(const Lookup::Reply found, xlator().fop(call, look));
  const Shield shield;  // an interrupted migration would be left to the next rebalance
  if (const auto argument = argument_of(xattrs, migrate_command)) {
    if (found.stat.is_dir()) return raise(Errno::isdir);
    return is_single() ? raise(Errno::exist) : migrate(inode, argument == "force");
  }
  if (!found.stat.is_dir()) return raise(Errno::notdir);
  if (is_single()) return Void{};
  return Rebalance(parts_, Rebalance::Command::fix_layout).fix_directory(inode);
}

Result<Void> Commands::migrate(const InodePtr& inode, bool is_forced) {
  Call call{.pid = pids::rebalance};
  Migrator migrator(parts_.migrator, call, {.even_to_fuller = is_forced});
  TRY(const Child source, parts_.migrator.lookup.relocate(call, inode));
  TRY(const std::vector<Loc> names, migrator.find_names(source, inode->gfid()));
  if (names.empty()) return raise(Errno::again, "the file was removed or has migrated meanwhile");
  TRY_VOID(parts_.migrator.directories.refresh_layout(call, names.front().parent));
  TRY(const Migrator::Outcome outcome, migrator.migrate(names.front()));
  if (outcome.verdict == Verdict::stays) return raise(Errno::exist);
  if (outcome.verdict == Verdict::moved) return Void{};
  log_.warning("{}: not migrated: {}", describe(names.front()), outcome.why);
  return raise(Errno::busy);
}

}  // namespace ashlar::distribute
