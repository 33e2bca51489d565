// Reads and writes the files in /.georep (docs/internals/geo-replication.md).
#include "xlators/features/georep/home.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <string_view>

namespace ashlar::georep {
namespace {

constexpr std::size_t state_bytes_max = std::size_t{1} << 20;

/// The bit keeps it apart from the fixed gfids.
Iatt new_own_file() {
  return {.gfid = own_gfid(Lane::current().random() | std::uint64_t{1} << 63), .mode = S_IFREG};
}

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
    return fail(Errno::exist, "georep", "/.georep was not created by geo-replication; remove it");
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

Result<Void> Home::store(const State& state) {
  const Name temporary{home_gfid, "state.new"};
  TRY(const Site::Found left, site_.find(temporary));
  if (left) TRY_VOID(site_.remove(*left, temporary));
  const Iatt file = new_own_file();
  TRY_VOID(site_.create(temporary, file));
  TRY_VOID(site_.write(
      site_.fd(file, O_RDWR), 0,
      fmt::format("{} {}\n{}", state.primary.text(), state.acceptance, state.progress)));
  TRY_VOID(site_.sync(file));
  return site_.rename(file, temporary, {home_gfid, "state"});
}

Result<bool> Home::is_promoted(const std::string& acceptance) {
  TRY(const Site::Found marker, site_.find(promotion_marker(acceptance)));
  return marker.has_value();
}

Result<std::uint64_t> Home::promote(const std::string& acceptance) {
  TRY_VOID(site_.find(Gfid::root()));
  TRY_VOID(create());
  TRY_VOID(provide(promotion_marker(acceptance), new_own_file()));
  TRY(const Site::Listing parked, site_.list(parking_gfid));
  if (parked.empty()) return 0;
  TRY(const Iatt found,
      provide({Gfid::root(), "georep-lost+found"}, directory_of(Lane::current().new_gfid())));
  for (const auto& entry : parked) {
    TRY(const Site::Found object, site_.find(Name{parking_gfid, entry.first}));
    if (object)
      TRY_VOID(site_.rename(*object, {parking_gfid, entry.first}, {found.gfid, entry.first}));
  }
  TRY_VOID(site_.sync(found));
  return parked.size();
}

}  // namespace ashlar::georep
