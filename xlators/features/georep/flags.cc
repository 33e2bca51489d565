// Creates, lists and removes the files in /.georep/flags.
#include "xlators/features/georep/flags.h"

#include <optional>
#include <string_view>

namespace ashlar::georep {
namespace {

constexpr Gfid flags_gfid = own_gfid(0x6765'6f72'6570'0003);

Name name_of_flag(const Flag& flag) {
  return {flags_gfid,
          flag.object.text() + (flag.kind == Flag::Kind::changing ? ".changing" : ".skipped")};
}

}  // namespace

Result<Void> Flags::load() {
  const Name directory{home_gfid, "flags"};
  TRY(const Site::Found found, secondary_.find(directory));
  if (!found) {
    TRY_VOID(secondary_.create(directory, directory_of(flags_gfid)));
    return secondary_.sync(directory_of(home_gfid));
  }
  TRY(const Site::Listing listing, secondary_.list(flags_gfid));
  for (const auto& entry : listing) {
    const std::string_view name = entry.first;
    if (const std::optional<Gfid> gfid = Gfid::parse(name.substr(0, Gfid::text_length)))
      flags_.insert(
          {*gfid, name.ends_with(".skipped") ? Flag::Kind::skipped : Flag::Kind::changing});
  }
  return Void{};
}

Result<Void> Flags::set(const Flag& flag) {
  if (flags_.contains(flag)) return Void{};
  TRY_VOID(ignore_error(Errno::exist, secondary_.create(name_of_flag(flag), new_own_file())));
  if (flag.kind == Flag::Kind::skipped) TRY_VOID(secondary_.sync(directory_of(flags_gfid)));
  flags_.insert(flag);
  return Void{};
}

Result<Void> Flags::clear(const Flag& flag) {
  // After a removal with an unknown outcome, set() must create the file again.
  if (flags_.erase(flag) == 0) return Void{};
  const Name name = name_of_flag(flag);
  TRY(const Site::Found file, secondary_.find(name));
  return file ? secondary_.remove(*file, name) : Void{};
}

}  // namespace ashlar::georep
