// How programs such as rsync save a file.
#pragma once

#include <string>
#include <tuple>
#include <utility>

#include "volume_test.h"

namespace ashlar::delegation_test {

/// Writes the file under a temporary name that hashes like the final one, closes it, sets its
/// attributes, and renames it.
inline void save(App& app, const Loc& loc, const std::string& text) {
  const Loc temporary = Loc::of(loc.parent, "." + loc.name + ".Ab12Cd");
  std::ignore = app.attempt(Lookup{.loc = loc});
  EXPECT_FALSE(app.attempt(Lookup{.loc = temporary}));
  FdPtr fd =
      app.send(Create{.loc = temporary, .flags = O_RDWR | O_CREAT | O_EXCL, .mode = 0600}).fd;
  if (!fd) return;
  const InodePtr file = fd->inode();
  app.write(fd, text);
  app.send(Flush{.fd = std::move(fd)});
  app.send(Setattr{
      .loc = Loc::of(file), .stbuf = {.mtime = {.sec = 1000}}, .valid = setattr_valid::mtime});
  app.chmod(file, 0644);
  std::ignore = app.attempt(Lookup{.loc = loc});
  app.send(Rename{.from = temporary, .to = loc});
}

}  // namespace ashlar::delegation_test
