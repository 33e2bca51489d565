// Creates the lister's directory, and compares its listings with it.
#include "tests/sim/lister.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "core/runtime/reached.h"

namespace ashlar::sim {
namespace {

constexpr const char* directory = "still";
constexpr std::uint64_t owner = 30;

}  // namespace

void Lister::prepare() {
  const Using process(cluster_.client(0));
  Session session(cluster_, *process, owner);
  const auto make_all = [&]() -> Result<Void> {
    TRY(const Session::Place top, session.find(*paths_.insert(directory).first));
    TRY_VOID(session.make(top.loc, new_gfid(random_), Mkdir{.mode = 0755}));
    for (const char* name : {"/a", "/b", "/ca", "/db"}) {
      TRY(const Session::Place place,
          session.find(*paths_.insert(std::string(directory) + name).first));
      TRY_VOID(session.make(place.loc, new_gfid(random_), Mknod{.mode = S_IFREG | 0644}));
    }
    return session.sync_directory(session.root());
  };
  if (const Result<Void> made = make_all(); !made)
    cluster_.trace().wrong("the lister's files cannot be created: {}", describe(made.error()));
}

void Lister::run(const bool& is_over) {
  constexpr int listings_max = 8;
  for (int i = 0; i < listings_max && !is_over && !paths_.empty(); ++i) {
    const Using process(cluster_.client(random_.below(Cluster::clients)));
    if (!process->is_killed) {
      Session session(cluster_, *process, owner);
      const Result<Void> listed = list(session);
      if (!listed && (cluster_.is_calm || !is_uncertain(listed.error().code)))
        cluster_.trace().wrong("{} cannot list an unchanged directory: {}", process->name,
                               describe(listed.error()));
    }
    this_fiber::sleep_for(std::chrono::milliseconds(random_.below(20)));
  }
}

Result<Void> Lister::list(Session& session) {
  constexpr std::uint32_t batch_bytes = 300;
  TRY(const Session::Place place, session.find(directory));
  if (!place.stat) return fail(Errno::noent);
  const auto pause = [&] { this_fiber::sleep_for(std::chrono::milliseconds(random_.below(40))); };
  TRY(const std::vector<DirEntry> entries, session.list(place.loc.inode, batch_bytes, pause));
  std::multiset<std::string> listed = {directory};
  for (const DirEntry& entry : entries) listed.insert(fmt::format("{}/{}", directory, entry.name));
  reached("a directory is listed while files migrate");
  if (std::ranges::equal(listed, paths_)) return Void{};
  return fail(Errno::proto, "sim", fmt::format("the listing has {}", fmt::join(listed, " ")));
}

}  // namespace ashlar::sim
