// Decodes and encodes the migration state of a file.
#include "xlators/cluster/distribute/migration/state.h"

#include <fmt/format.h>

#include <charconv>

namespace ashlar::distribute {
namespace {

constexpr std::string_view disposable_value = "x";
constexpr std::string_view replaced_prefix = "r ";

/// A value that cannot be parsed leaves Role::none.
void decode_move_xattr(std::string_view text, MigrationState& state) {
  using Role = MigrationState::Role;
  if (text == disposable_value) {
    state.role = Role::disposable;
    return;
  }
  if (text.starts_with(replaced_prefix)) {
    state.role = Role::replaced;
    state.replaced_by = Gfid::parse(text.substr(replaced_prefix.size())).value_or(Gfid::null());
    return;
  }
  if (text.size() < 3 || (text[0] != 's' && text[0] != 't')) return;
  std::uint32_t bits = 0;
  const char* const stop = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data() + 2, stop, bits, 8);
  if (error != std::errc()) return;
  std::uint64_t bytes = 0;
  if (end != stop && std::from_chars(end + 1, stop, bytes).ec == std::errc()) state.size = bytes;
  state.role = text[0] == 's' ? Role::source : Role::target;
  state.mode = bits & 07777;
}

}  // namespace

MigrationState MigrationState::decode(const Iatt& stat, const Dict& xattrs, const XattrNames& names,
                                      const Xlator& distribute) {
  const std::uint32_t other_bits = stat.mode & 07777 & ~migration_bits;
  MigrationState state{.stat = stat,
                       .phase = phase_of(stat),
                       .has_linkto_xattr = xattrs.contains(names.linkto),
                       .has_move_xattr = xattrs.contains(names.move),
                       .mode = other_bits};
  if (state.has_linkto_xattr)
    if (const auto text = xattrs.get_text(names.linkto))
      state.peer = child_named(distribute, *text);
  if (state.has_move_xattr)
    if (const auto text = xattrs.get_text(names.move)) decode_move_xattr(*text, state);
  // An ACL may have changed the other bits since the xattr was written.
  if (state.phase == Phase::migrating) state.mode = other_bits | (state.mode & migration_bits);
  return state;
}

std::string MigrationState::encode_source(std::uint32_t own_mode) {
  return fmt::format("s {:04o}", own_mode & 07777);
}

std::string MigrationState::encode_target(std::uint32_t own_mode, std::uint64_t source_bytes) {
  return fmt::format("t {:04o} {}", own_mode & 07777, source_bytes);
}

std::string MigrationState::encode_disposable() { return std::string(disposable_value); }

std::string MigrationState::encode_replaced(const Gfid& by) {
  return std::string(replaced_prefix) + by.text();
}

bool MigrationState::may_be_last_copy() const {
  if (!is_linkto() || role == Role::disposable) return false;
  // The target of this source is a subvolume that this client's graph does not have yet.
  if (role == Role::source && !peer) return false;
  return is_ashlar_migration() || stat.size > 0;
}

}  // namespace ashlar::distribute
