// Reads the heal index and the changelogs of a brick of a replica 2 set.
#include "xlators/protocol/server/lead/partner_blame.h"

#include <cstddef>
#include <optional>

#include "core/keys.h"
#include "core/runtime/reached.h"
#include "protocol/cluster/lag.h"
#include "protocol/fops/gone.h"

namespace ashlar::server {
namespace {

constexpr std::size_t word_bytes = 4, word_count = 3, entry_word = 2;

std::string_view word_of(std::string_view counter, std::size_t word) {
  const std::size_t start = word * word_bytes;
  return counter.size() < start + word_bytes ? std::string_view()
                                             : counter.substr(start, word_bytes);
}

bool is_nonzero(std::string_view word) { return word.find_first_not_of('\0') != word.npos; }
bool is_positive(std::string_view word) { return is_nonzero(word) && (word.front() & 0x80) == 0; }

}  // namespace

PartnerBlame::PartnerBlame(Xlator& brick, std::string_view partner)
    : brick_(brick), counter_("trusted.afr." + std::string(partner)) {}

BlameWords PartnerBlame::raised_by(const Dict& operands) const {
  const std::string_view added = operands.get_bytes(counter_).value_or("");
  BlameWords words = 0;
  for (std::size_t word = 0; word < word_count; ++word)
    if (is_positive(word_of(added, word))) words |= 1U << word;
  return words;
}

Result<Void> PartnerBlame::store(const Gfid& gfid, BlameWords words) const {
  TRY(const Changelog changelog, read_changelog(gfid));
  words &= ~changelog.stored_words;
  if (words == 0) return Void{};
  std::string added(word_bytes * word_count, '\0');
  for (std::size_t word = 0; word < word_count; ++word)
    added[(word + 1) * word_bytes - 1] = static_cast<char>(words >> word & 1U);
  Call call{.pid = pids::self_heal};
  Xattrop op{.loc = Loc::of(brick_.inodes().intern(gfid)), .flags = XattropFlags::add32};
  op.dict.set_bytes(DictKey(counter_), std::move(added));
  const Result<Xattrop::Reply> reply = brick_.fop(call, op);
  if (!reply && !is_gone(reply)) return std::unexpected(reply.error());
  return Void{};
}

Result<PartnerBlame::Changelog> PartnerBlame::read_changelog(const Gfid& gfid) const {
  Call call{.pid = pids::heal_info};
  Lookup op{.loc = Loc::of(brick_.inodes().intern(gfid))};
  op.xdata.set_uint(DictKey(counter_), word_bytes * word_count);
  op.xdata.set_uint(keys::afr_dirty, word_bytes * word_count);
  op.xdata.set_int(keys::unlinked_lookup, 1);
  const Result<Lookup::Reply> reply = brick_.fop(call, op);
  if (is_gone(reply)) return Changelog{};
  if (!reply) return std::unexpected(reply.error());
  Changelog changelog;
  for (std::size_t word = 0; word < word_count; ++word)
    if (is_nonzero(word_of(reply->xdata.get_bytes(counter_).value_or(""), word)))
      changelog.words |= 1U << word;
  changelog.stored_words = changelog.words;
  // The highest byte of a word of the dirty xattr has the fault mark.
  const std::string_view dirty = reply->xdata.get_bytes(keys::afr_dirty).value_or("");
  changelog.has_split_name = is_positive(word_of(dirty, entry_word).substr(0, 1));
  // On a directory, the data word only asks heal to compare all names.
  if (reply->stat.is_dir() && (changelog.words & 1U) != 0)
    changelog.words = (changelog.words & ~1U) | (1U << entry_word);
  return changelog;
}

Result<BlameWords> PartnerBlame::disputable_words(const Gfid& gfid) const {
  TRY(const Changelog changelog, read_changelog(gfid));
  return changelog.has_split_name ? changelog.words : changelog.words & ~(1U << entry_word);
}

Result<bool> PartnerBlame::exists(
    const std::function<Result<BlameWords>(const Gfid&)>& ask_partner) const {
  for (const std::int64_t entries_max : {lag::pending_min, lag::pending_max}) {
    Call call{.pid = pids::translator};
    Ipc list{.op = lag::check_ipc};
    list.xdata.set_int(lag::pending, entries_max);
    TRY(const Ipc::Reply listing, brick_.fop(call, list));
    const std::optional<std::string_view> gfids = listing.xdata.get_bytes(lag::pending);
    if (!gfids) return false;
    for (std::size_t at = 0; at < gfids->size(); at += Gfid::text_length) {
      const std::optional<Gfid> gfid = Gfid::parse(gfids->substr(at, Gfid::text_length));
      if (!gfid) continue;
      TRY(const Changelog changelog, read_changelog(*gfid));
      if (changelog.words == 0) continue;
      // A partner that cannot be asked disputes nothing.
      if ((changelog.words & ~ask_partner(*gfid).value_or(0)) != 0) return true;
      reached("lead: an object in split brain does not keep a brick waiting");
    }
    if (listing.xdata.contains(lag::is_whole_index)) return false;
  }
  return true;
}

}  // namespace ashlar::server
