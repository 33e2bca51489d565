// Reads and writes .glusterfs/quota: a header and four tables, each followed by a line
// with a dash. An exact state has two more tables.
#include "xlators/features/accounting/state_file.h"

#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstddef>
#include <string_view>
#include <vector>

#include "core/storage/files.h"

namespace ashlar::quota {
namespace {

/// Earlier versions wrote " exact". They counted the lengths of files, and each file in only one
/// directory, so their figures serve as estimates.
constexpr std::string_view separator = "-\n", exact_word = " exact-2\n",
                           estimate_word = " estimate\n";

}  // namespace

Result<SavedState> StateFile::read() const {
  TRY(const std::string content, read_file(path(), SIZE_MAX));
  std::vector<std::string_view> parts;
  std::string_view rest = content;
  for (std::size_t end = 0; (end = rest.find(separator)) != std::string_view::npos;
       rest.remove_prefix(end + separator.size()))
    parts.push_back(rest.substr(0, end));
  SavedState state{.is_exact = !parts.empty() && parts[0].ends_with(exact_word)};
  if (parts.size() != (state.is_exact ? 7U : 5U) || !rest.empty())
    return fail(Errno::inval, "quota", path() + " is incomplete");
  const char* const after =
      std::from_chars(parts[0].begin(), parts[0].end(), state.quota_version).ptr;
  if (after != parts[0].end()) std::from_chars(after + 1, parts[0].end(), state.counted_groups);
  TRY(state.limits, decode_limits(parts[1]));
  TRY(state.elsewhere, decode_usage(parts[2]));
  TRY(const UsageTable own, decode_usage(parts[3]));
  for (const auto& [account, usage] : own) state.ledger.set_usage(account, usage);
  if (!state.is_exact) return state;
  TRY_VOID(state.ledger.decode_parents(parts[4]));
  TRY_VOID(state.ledger.decode_links(parts[5]));
  TRY_VOID(state.ledger.decode_holes(parts[6]));
  return state;
}

Result<Void> StateFile::write(const SavedState& state) const {
  std::string text = std::to_string(state.quota_version);
  if (state.counted_groups != 0) text += ' ' + std::to_string(state.counted_groups);
  text.append(state.is_exact ? exact_word : estimate_word).append(separator);
  text.append(encode(state.limits)).append(separator);
  text.append(encode(state.elsewhere)).append(separator);
  text.append(encode(state.ledger.all_usage())).append(separator);
  text.append(state.is_exact ? state.ledger.encode_parents() : "").append(separator);
  if (state.is_exact) {
    text.append(state.ledger.encode_links()).append(separator);
    text.append(state.ledger.encode_holes()).append(separator);
  }
  Errno code = state.is_exact ? sync_file_system(directory_) : Errno::ok;
  if (code == Errno::ok) code = replace_file(path(), text, SyncPolicy::contents_and_name);
  if (code != Errno::ok) return fail(code, "quota", "cannot write " + path());
  return Void{};
}

Result<Void> StateFile::remove() const {
  const bool is_gone = ::unlink(path().c_str()) == 0 || errno == ENOENT;
  const Errno code = is_gone ? sync_directory(directory_) : last_errno();
  if (code != Errno::ok) return fail(code, "quota", "cannot remove " + path());
  return Void{};
}

}  // namespace ashlar::quota
