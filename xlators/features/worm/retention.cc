// Reads and writes the retention state of a file, and applies its rules.
#include "xlators/features/worm/retention.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <charconv>
#include <limits>
#include <vector>

#include "core/graph.h"
#include "protocol/fops/file_client.h"

namespace ashlar::worm {
namespace {

constexpr KeyName start_time_xattr{"trusted.start_time"}, worm_file_xattr{"trusted.worm_file"},
    state_xattr{"trusted.reten_state"};
constexpr std::int64_t committed_bit = 1, retained_bit = 2, legal_hold_bit = 4, enterprise_bit = 8;

/// Parses numbers that are separated by slashes, as far as they are valid.
std::vector<std::int64_t> numbers_in(std::string_view text) {
  std::vector<std::int64_t> numbers;
  for (std::int64_t number = 0;
       std::from_chars(text.data(), text.data() + text.size(), number).ec == std::errc{};) {
    numbers.push_back(number);
    text.remove_prefix(std::min(text.find('/'), text.size() - 1) + 1);
  }
  return numbers;
}

}  // namespace

bool Retention::is_own_xattr(std::string_view name) {
  return name == start_time_xattr.text || name == worm_file_xattr.text || name == state_xattr.text;
}

void Retention::mark_new(const Call& call, Dict& xdata) const {
  xdata.set_bytes(start_time_xattr, std::to_string(now_s(call)) + '\0');
  xdata.set_bytes(worm_file_xattr, std::string("1") + '\0');
}

/// All replicas must decide alike, so they use the client's time stamp. A client whose clock is
/// wrong must not end a retention, so the stamp has to be close to the brick's time.
std::int64_t Retention::now_s(const Call& call) const {
  constexpr std::int64_t skew_max_s = 10;
  const std::int64_t own = self_.lane().wall_time().sec;
  return call.time.sec >= own - skew_max_s && call.time.sec <= own + skew_max_s ? call.time.sec
                                                                                : own;
}

/// Returns nothing if there is no such file, or if it is not subject to retention.
Result<std::optional<Retention::File>> Retention::read_state(const Call& call, const Loc& loc) {
  Lookup look{.loc = loc.is_named() ? Loc::of(loc.parent, loc.name) : loc};
  look.xdata.set_int(start_time_xattr, 0);
  look.xdata.set_int(state_xattr, 0);
  TRY(const auto found, FileClient::below(self_, {}).find(std::move(look)));
  if (!found || !found->stat.is_regular()) return std::nullopt;
  // The source of a migration keeps its xattrs when it becomes a linkto file.
  if (found->stat.mode == (S_IFREG | S_ISVTX) && found->stat.size == 0) return std::nullopt;
  File file{.stat = found->stat};
  if (const auto text = found->xdata.get_text(state_xattr)) {
    const std::vector<std::int64_t> state = numbers_in(*text);
    if (state.size() < 3)
      return fail(Errno::io, self_.name(),
                  fmt::format("{}: the xattr {} is damaged; remove it on the brick", describe(loc),
                              state_xattr.text));
    // GlusterFS has the end only in the atime, which a read may change.
    file.commit = {state[0], state[1], state[2], state.size() > 3 ? state[3] : file.stat.atime.sec};
    return file;
  }
  const std::vector<std::int64_t> start =
      numbers_in(found->xdata.get_text(start_time_xattr).value_or(""));
  if (start.empty()) return std::nullopt;
  file.is_due = std::max(start[0], file.stat.mtime.sec) <= now_s(call) - policy_.auto_commit_s;
  return file;
}

/// As read_state, but commits the file if that is due.
Result<std::optional<Retention::File>> Retention::examine(const Call& call, const Loc& loc) {
  TRY(std::optional<File> file, read_state(call, loc));
  if (file && file->is_due) TRY_VOID(commit(call, *file));
  return file;
}

Result<Void> Retention::commit(const Call& call, File& file) {
  const std::int64_t now = now_s(call), left = std::numeric_limits<std::int64_t>::max() - now;
  file.commit = {
      .bits = committed_bit | retained_bit | (policy_.is_enterprise ? enterprise_bit : 0),
      .period_s = policy_.period_s,
      .auto_commit_s = policy_.auto_commit_s,
      .end_s = now + std::min(policy_.period_s, left)};
  TRY_VOID(store(file));
  TRY_VOID(set_time(file.stat, setattr_valid::atime, file.commit->end_s));
  committed_(file.stat.gfid);
  return Void{};
}

Result<Void> Retention::store(const File& file) {
  const Commit state = file.commit.value_or(Commit{});
  Setxattr op{.loc = loc_of(file.stat)};
  op.dict.set_bytes(state_xattr, fmt::format("{}/{}/{}/{}", state.bits, state.period_s,
                                             state.auto_commit_s, state.end_s) +
                                     '\0');
  return FileClient::below(self_, {}).perform(std::move(op));
}

Result<Void> Retention::set_time(const Iatt& file, std::uint32_t which, std::int64_t seconds) {
  Setattr op{
      .loc = loc_of(file), .stbuf = {.atime = {seconds}, .mtime = {seconds}}, .valid = which};
  return FileClient::below(self_, {}).perform(std::move(op));
}

Result<Void> Retention::check_change(const Call& call, const Loc& loc) {
  TRY(const std::optional<File> file, examine(call, loc));
  if (file && file->commit) return refuse();
  return Void{};
}

Result<Void> Retention::check_access(const Call& call, const Loc& loc) {
  TRY(const std::optional<File> file, read_state(call, loc));
  if (file && (file->commit || file->is_due)) return refuse();
  return Void{};
}

Result<Void> Retention::check_write(const Call& call, const Loc& loc) {
  TRY(const std::optional<File> file, examine(call, loc));
  if (!file) return Void{};
  if (file->commit) return refuse();
  // An arbiter drops writes. Without their time it would commit a file that is still being written.
  const auto is_arbiter = [](const XlatorSpec& one) { return one.type == "features/arbiter"; };
  if (file->stat.mtime.sec >= now_s(call) || std::ranges::none_of(self_.graph().spec(), is_arbiter))
    return Void{};
  return set_time(file->stat, setattr_valid::mtime, now_s(call));
}

Result<Void> Retention::check_removal(const Call& call, const Loc& loc) {
  TRY(const std::optional<File> file, examine(call, loc));
  if (!file || !file->commit) return Void{};
  const Commit& state = *file->commit;
  const bool is_retained = (state.bits & retained_bit) != 0 && now_s(call) < state.end_s;
  if (is_retained || (state.bits & legal_hold_bit) != 0 || !policy_.allows_removal) return refuse();
  return Void{};
}

template <class F>
Result<PrePostReply> Retention::set_attributes(Call& call, F& op) {
  TRY(std::optional<File> file, examine(call, Loc::of(InodePtr(target_inode(op)))));
  if (!file) return self_.next(call, op);
  const auto sets = [&](std::uint32_t bit) { return (op.valid & bit) != 0; };
  if (!file->commit) {
    // The permission to change the mode is checked below this translator.
    TRY(PrePostReply reply, self_.next(call, op));
    // An older mtime, as rsync sets it, must not make the file appear idle.
    if (sets(setattr_valid::mtime)) {
      Setxattr restart{.loc = loc_of(file->stat)};
      restart.dict.set_bytes(start_time_xattr, std::to_string(now_s(call)) + '\0');
      TRY_VOID(FileClient::below(self_, {}).perform(std::move(restart)));
    }
    if (!sets(setattr_valid::mode) || (op.stbuf.mode & 0222) != 0) return reply;
    TRY_VOID(commit(call, *file));
    reply.poststat.atime = {file->commit.value_or(Commit{}).end_s};
    return reply;
  }
  Commit& state = *file->commit;
  const std::int64_t earliest = (state.bits & enterprise_bit) ? state.end_s : file->stat.mtime.sec;
  // Anybody who may write a file can set its times to the present, which must not end a retention.
  // With the sticky bit, the file could pass for a linkto file.
  if (sets(setattr_valid::atime_now) ||
      (sets(setattr_valid::mtime) && op.stbuf.mtime != file->stat.mtime) ||
      (sets(setattr_valid::atime) && op.stbuf.atime.sec < earliest) ||
      (sets(setattr_valid::mode) && (op.stbuf.mode & 07777) == S_ISVTX))
    return refuse();
  TRY(PrePostReply reply, self_.next(call, op));
  if (!sets(setattr_valid::atime)) return reply;
  state.bits |= retained_bit;
  state.end_s = op.stbuf.atime.sec;
  TRY_VOID(store(*file));
  return reply;
}

template Result<PrePostReply> Retention::set_attributes(Call&, Setattr&);
template Result<PrePostReply> Retention::set_attributes(Call&, Fsetattr&);

}  // namespace ashlar::worm
