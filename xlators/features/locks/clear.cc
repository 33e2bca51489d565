// features/locks: clears locks for `gluster volume clear-locks`, and interrupts waiting requests.
#include <array>
#include <utility>

#include "core/text/text_parts.h"
#include "core/text/units_text.h"
#include "protocol/keys.h"
#include "xlators/features/locks/clear_command.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {
namespace {

using units::take;

constexpr std::string_view clear_prefix = "glusterfs.clrlk";
constexpr std::string_view interrupt_prefix = "glusterfs.intrlk";
constexpr std::array kind_names = {std::string_view("inode"), std::string_view("entry"),
                                   std::string_view("posix")};

std::optional<ByteRange> parse_range(std::string_view text) {
  std::int16_t whence = 0;
  std::int64_t start = 0, len = 0;
  const bool ok = take_number(text, whence) && take(text, ",") && take_number(text, start) &&
                  take(text, "-") && take_number(text, len) && text.empty();
  if (!ok) return {};
  const Result<ByteRange> range = ByteRange::of_posix(start, len);
  return range ? std::optional(*range) : std::nullopt;
}

bool take_kind(std::string_view& rest, ClearCommand& command) {
  if (!take(rest, ".t")) return false;
  for (std::size_t i = 0; i < kind_names.size(); ++i) {
    if (!take(rest, kind_names[i])) continue;
    command.kind = static_cast<ClearCommand::Kind>(i);
    return true;
  }
  return false;
}

bool take_state(std::string_view& rest, ClearCommand& command) {
  if (!take(rest, ".k")) return false;
  const bool is_all = take(rest, "all");
  command.takes_waiting = is_all || take(rest, "blocked");
  command.takes_granted = is_all || (!command.takes_waiting && take(rest, "granted"));
  return command.takes_waiting || command.takes_granted;
}

bool take_object(std::string_view& rest, ClearCommand& command) {
  if (rest.empty()) return true;
  if (!take(rest, ".")) return false;
  if (command.kind == ClearCommand::Kind::entry)
    command.name = rest;
  else
    command.range = parse_range(rest);
  return command.name || command.range;
}

}  // namespace

bool ClearCommand::is_command(std::string_view name) {
  return name.starts_with(clear_prefix) || name.starts_with(interrupt_prefix);
}

Result<ClearCommand> ClearCommand::parse(std::string_view name) {
  std::string_view rest = name;
  ClearCommand command{.is_interrupt = take(rest, interrupt_prefix)};
  if (!command.is_interrupt) take(rest, clear_prefix);
  bool ok = take_kind(rest, command) && take_state(rest, command) && take_object(rest, command);
  if (command.is_interrupt) ok = ok && command.kind == Kind::posix && !command.takes_granted;
  if (ok) return command;
  return fail(Errno::inval, {},
              fmt::format("{} does not say which locks to clear: it is {}.t{{inode|entry|posix}}"
                          ".k{{blocked|granted|all}}[.WHENCE,START-LEN or .NAME]",
                          name, clear_prefix));
}

std::string_view ClearCommand::kind_name() const {
  return kind_names[static_cast<std::size_t>(kind)];
}

std::optional<Result<DictReply>> Locks::clear(const Call& call, Inode* inode,
                                              const std::string& name, const Dict& xdata) {
  if (!inode || !ClearCommand::is_command(name)) return {};
  Result<ClearCommand> command = ClearCommand::parse(name);
  if (!command) return raise(command.error().code, command.error().detail);
  command->is_for_same_owner = xdata.contains(lock_keys::same_owner);
  // An interrupt cancels only requests of the caller's own client.
  if (!command->is_interrupt && call.uid != 0)
    return raise(Errno::perm, "only root may clear locks");
  if (InodeLocks* locks = find_locks(*inode)) {
    if (command->kind == ClearCommand::Kind::posix && command->takes_granted)
      if (!await_return(*locks, lane().now() + recall_timeout)) return raise(Errno::intr);
    if (command->kind == ClearCommand::Kind::inode)
      clear_in_domains<RangeExtent>(*locks, *command);
    else if (command->kind == ClearCommand::Kind::entry)
      clear_in_domains<NameExtent>(*locks, *command);
    else
      clear_posix(call, *locks, *command);
  }
  DictReply reply;
  reply.dict.set_text(DictKey(name), describe(*command));
  return reply;
}

/// The line that `volume clear-locks` prints. Suspends.
std::string Locks::describe(const ClearCommand& command) {
  if (command.granted + command.waiting == 0) return "No locks cleared.";
  // The format is <POSIX(BASE):HOST:PATH>. BASE and PATH may contain colons; HOST may not.
  const std::string place = pathinfo().value_or("");
  const std::size_t begin = place.find("):"), end = place.rfind('>');
  const bool is_known = begin != std::string::npos && end != std::string::npos && begin + 2 < end;
  return fmt::format("{}: {} blocked locks={} granted locks={}",
                     is_known ? place.substr(begin + 2, end - begin - 2) : name(),
                     command.kind_name(), command.waiting, command.granted);
}

template <class Extent>
void Locks::clear_in_domains(InodeLocks& locks, ClearCommand& command) {
  const auto matches = [&](const LockIn<Extent>& lock) {
    if constexpr (std::same_as<Extent, RangeExtent>)
      return command.matches(lock.extent.range);
    else
      return command.matches(lock.extent.name);
  };
  for (auto& domain : locks.domains<Extent>()) {
    if (command.takes_waiting) command.waiting += domain.drop_waiting(Errno::again, matches);
    if (command.takes_granted) command.granted += domain.drop_granted(matches);
  }
  serve_waiting<Extent>(locks);
}

void Locks::clear_posix(const Call& call, InodeLocks& locks, ClearCommand& command) {
  // If several requests wait for the range, an interrupt prefers those with the caller's lk-owner.
  const bool has_own = std::ranges::any_of(locks.posix.waiting(), [&](const auto& request) {
    return command.matches(request.lock.range) &&
           is_same_holder(request.lock.holder, Holder::of(call));
  });
  const auto matches = [&](const PosixLocks::Request& request) {
    if (request.is_io || !command.matches(request.lock.range)) return false;
    if (!command.is_interrupt) return true;
    const Holder& holder = request.lock.holder;
    return is_same_client(holder.client, call.client) &&
           (!(has_own || command.is_for_same_owner) || holder.owner == call.lk_owner);
  };
  if (command.takes_waiting) command.waiting = locks.posix.drop_waiting(Errno::intr, matches);
  if (command.takes_granted)
    command.granted = locks.posix.drop_granted(
        [&](const PosixLock& lock) { return command.matches(lock.range); });
  if (command.takes_granted) locks.contended_at = lane().now();
  if (command.takes_granted && locks.posix.delegation && command.matches(ByteRange())) {
    end_delegation(locks);
    ++command.granted;
  }
  serve_waiting_posix(locks);
}

}  // namespace ashlar::locks
