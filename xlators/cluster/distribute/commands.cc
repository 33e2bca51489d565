// Implements the xattr commands with the rebalance's own code.
#include "xlators/cluster/distribute/commands.h"

#include <chrono>
#include <optional>
#include <vector>

#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/retry_limits.h"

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

Result<Migrator::Outcome> Commands::try_to_migrate(const InodePtr& inode, bool is_forced) {
  Call call{.pid = pids::rebalance};
  TRY(const Child source, parts_.migrator.lookup.relocate(call, inode));
  // A client does not know the rules, so the file stays in its class.
  const StorageClasses& classes = parts_.migrator.placement.classes();
  Migrator migrator(parts_.migrator, call,
                    {.even_to_fuller = is_forced,
                     .moves_clones = is_forced,
                     .classes = classes.are_several() ? classes.of(source) : ClassSet{}});
  TRY(const std::vector<Loc> names, migrator.find_names(source, inode->gfid()));
  if (names.empty()) return raise(Errno::again, "it was removed or has migrated meanwhile");
  TRY_VOID(parts_.migrator.directories.refresh_layout(call, names.front().parent));
  return migrator.migrate(names.front());
}

/// A client that changes the file can cancel its migration, as in a rebalance.
Result<Void> Commands::migrate(const InodePtr& inode, bool is_forced) {
  Result<Migrator::Outcome> outcome = try_to_migrate(inode, is_forced);
  const auto is_canceled = [&] { return !outcome && outcome.error() == Errno::again; };
  for (int attempt = 1; attempt < retry_limits::migration && is_canceled(); ++attempt) {
    this_fiber::sleep_for(std::chrono::milliseconds(1 << attempt));
    outcome = try_to_migrate(inode, is_forced);
  }
  if (outcome && outcome->verdict == Verdict::moved) return Void{};
  if (outcome && outcome->verdict == Verdict::stays) return raise(Errno::exist);
  log_.warning("<gfid:{}>: not migrated: {}", inode->gfid().text(),
               outcome ? outcome->why : describe(outcome.error()));
  // The kernel would turn EAGAIN from a setxattr into EOPNOTSUPP.
  return outcome || is_canceled() ? raise(Errno::busy) : std::unexpected(outcome.error());
}

}  // namespace ashlar::distribute
