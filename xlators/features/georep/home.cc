// Reads and writes the files in /.georep (docs/internals/geo-replication.md).
#include "xlators/features/georep/home.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <string_view>

namespace ashlar::georep {
namespace {

constexpr std::size_t state_bytes_max = std::size_t{1} << 20;
constexpr const char* token_name = "receiver";

Name promotion_marker(const std::string& acceptance) {
  return {home_gfid, "promoted-" + acceptance};
}

}  // namespace

Result<Iatt> Home::provide(const Name& name, const Iatt& like) {
  TRY(const Site::Found found, site_.find(name));
  if (found) return *found;
  TRY_VOID(site_.create(name, like));
  TRY_VOID(site_.sync(directory_of(name.parent)));
  return like;
}

Result<Void> Home::create() {
  TRY(const Iatt home, provide({Gfid::root(), home_name}, directory_of(home_gfid)));
  if (home.gfid != home_gfid)
    return fail(Errno::exist, "georep", "/.georep was not created by geo-replication; rename it");
  TRY_VOID(provide({home_gfid, "parked"}, directory_of(parking_gfid)));
  return Void{};
}

Result<std::optional<Home::State>> Home::load() {
  TRY_VOID(site_.find(Gfid::root()));  // distribute needs its layout, as after a mount
  TRY(const Site::Found home, site_.find(Name{Gfid::root(), home_name}));
  TRY(const Site::Found file, home ? site_.find(Name{home->gfid, "state"}) : std::nullopt);
  if (!file) return std::nullopt;
  TRY(const std::string text, site_.read(site_.fd(*file, O_RDONLY), 0, state_bytes_max));
  const std::size_t end = text.find('\n');
  const std::optional<Gfid> primary = Gfid::parse(text.substr(0, Gfid::text_length));
  if (!primary || end == std::string::npos || end <= Gfid::text_length) return std::nullopt;
  return State{.acceptance = text.substr(Gfid::text_length + 1, end - Gfid::text_length - 1),
               .primary = *primary,
               .progress = text.substr(end + 1)};
}

Result<Gfid> Home::replace(const std::string& name, std::string_view text) {
  const Name temporary{home_gfid, name + ".new"};
  TRY(const Site::Found left, site_.find(temporary));
  if (left) TRY_VOID(site_.remove(*left, temporary));
  TRY(const Iatt file, site_.create(temporary, new_own_file()));
  TRY_VOID(site_.write(site_.fd(file, O_RDWR), 0, text));
  TRY_VOID(site_.sync(file));
  TRY_VOID(site_.rename(file, temporary, {home_gfid, name}));
  return file.gfid;
}

Result<Void> Home::store(const State& state) {
  TRY_VOID(replace(
      "state", fmt::format("{} {}\n{}", state.primary.text(), state.acceptance, state.progress)));
  return Void{};
}

Result<Gfid> Home::receiver_token() {
  TRY(const Site::Found file, site_.find(Name{home_gfid, token_name}));
  return file ? file->gfid : Gfid::null();
}

Result<Gfid> Home::replace_receiver_token() { return replace(token_name, ""); }

Result<bool> Home::is_promoted(const std::string& acceptance) {
  TRY(const Site::Found marker, site_.find(promotion_marker(acceptance)));
  return marker.has_value();
}

Result<Void> Home::promote(const std::string& acceptance) {
  TRY_VOID(site_.find(Gfid::root()));
  TRY_VOID(create());
  TRY_VOID(provide(promotion_marker(acceptance), new_own_file()));
  return Void{};
}

}  // namespace ashlar::georep
