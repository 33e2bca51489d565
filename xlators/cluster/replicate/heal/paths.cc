// Heals the paths to an object that the caller knows only by its gfid.
#include "xlators/cluster/replicate/heal/healer.h"

namespace ashlar::replicate {
namespace {

/// The brick returns all paths of a file in one string, "/a/b:/a/c". A name may end in ":" too, so
/// the whole string is also a candidate.
std::vector<std::string_view> possible_paths(std::string_view text) {
  std::vector<std::string_view> paths = {text};
  for (std::size_t end; (end = text.find(":/")) != std::string_view::npos;) {
    paths.push_back(text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  if (paths.size() > 1) paths.push_back(text);
  return paths;
}

}  // namespace

std::uint32_t Healer::heal_paths(const Call& caller, const InodePtr& object, std::size_t having) {
  constexpr std::string_view paths_key = "glusterfs.gfidtopath";
  const InodePtr keep = object;
  Call call = own_call(caller);
  const auto reply =
      group_.wind(having, call, Getxattr{.loc = Loc::of(object), .name_ = std::string(paths_key)});
  const auto text = reply ? reply->dict.get_text(paths_key) : std::nullopt;
  if (!text) return 0;  // the brick keeps no gfid2path xattrs
  std::uint32_t missed = 0;
  for (const std::string_view path : possible_paths(*text)) {
    const Result<bool> is_missed = heal_path(caller, having, path);
    if (!is_missed) group_.log().debug("{} is not healed: {}", path, describe(is_missed.error()));
    missed += is_missed.value_or(false);
  }
  return missed;
}

/// Returns true if another child still lacks the last name, and may have missed its creation.
/// errors  noent: the child has no such path · those of heal_name()
Result<bool> Healer::heal_path(const Call& caller, std::size_t having, std::string_view path) {
  Call call = own_call(caller);
  InodePtr at = group_.inodes().root();
  while (!path.empty()) {
    path.remove_prefix(1);
    const std::string entry(path.substr(0, path.find('/')));
    path.remove_prefix(entry.size());
    if (at->is_root() && entry.starts_with(anonymous_prefix)) return group_.raise(Errno::noent);
    const Lookup look{.loc = Loc::of(at, entry)};
    const Answers<Lookup> answers = group_.wind_all(group_.up(), call, look);
    if (!answers[having] || !*answers[having]) return group_.raise(Errno::noent);
    if (!without_object(answers).empty()) {
      TRY(const Healed healed, heal_name(caller, at, entry));
      if (healed == Healed::incomplete && path.empty() && group_.up() != group_.all())
        return is_name_indexed(call, having, look.loc);
    }
    at = group_.inodes().intern((**answers[having]).stat);
  }
  return false;
}

}  // namespace ashlar::replicate
