// Looks up a directory through the whole volume, which creates it on the bricks that lack it:
//
//   heal-path SERVER VOLUME PATH
#include <climits>
#include <cstdio>
#include <cstdlib>

#include "client/journal/connection.h"
#include "core/text/text_parts.h"
#include "protocol/brick/path_heal.h"
#include "protocol/fops/file_client.h"

namespace ashlar::path_heal {
namespace {

/// Returns whether `path` is a directory. Suspends.
Result<bool> look_up_directory(Xlator& top, std::string_view path) {
  const FileClient volume(top, Call{.pid = pids::no_root_squash});
  InodePtr directory = top.inodes().root();
  TRY_VOID(volume.perform(Lookup{.loc = Loc::of(directory)}));
  for (const std::string_view name : nonempty_parts(path, '/')) {
    if (name.size() > NAME_MAX) return false;
    TRY(const auto found, volume.find(Lookup{.loc = Loc::of(directory, name)}));
    if (!found || !found->stat.is_dir()) return false;
    directory = top.inodes().intern(found->stat);
  }
  return true;
}

int heal(const char* server, const char* volume, const char* path) {
  const journal::Tool tool{.name = "heal-path", .purpose = "heal a path", .server = server};
  bool exists = false;
  const Result<Void> outcome = journal::with_graph(
      volume, tool, [&](Xlator& top, const journal::ConfirmGraph&) -> Result<Void> {
        TRY(exists, look_up_directory(top, path));
        return Void{};
      });
  if (outcome) return exists ? EXIT_SUCCESS : exit_absent;
  Log(tool.name).error("cannot look up {} in volume {}: {}", path, volume,
                       journal::error_text(outcome.error()));
  return EXIT_FAILURE;
}

}  // namespace
}  // namespace ashlar::path_heal

int main(int argc, char** argv) {
  try {
    if (argc == 4) return ashlar::path_heal::heal(argv[1], argv[2], argv[3]);
    std::fputs("Usage: heal-path SERVER VOLUME PATH\n", stderr);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "%s\n", error.what());
  }
  return EXIT_FAILURE;
}
