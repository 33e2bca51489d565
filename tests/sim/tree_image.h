#pragma once

#include <sys/stat.h>

#include <map>
#include <string>

namespace ashlar::sim {

/// A copy in memory of a brick directory, including .glusterfs.
struct TreeImage {
  struct Node {
    struct stat st{};
    std::map<std::string, std::string> xattrs;
    std::string data;  ///< The content of a regular file, or the target of a symbolic link.
  };

  /// Reads names, attributes and xattrs. The caller fills in the content of regular files.
  static TreeImage of(const std::string& brick);
  /// Makes the directory equal to the image. No process may be using the directory.
  void write_to(const std::string& brick) const;

  /// Paths relative to the brick, each with a leading slash; the root is "".
  std::map<std::string, ino_t> names;
  std::map<ino_t, Node> nodes;
};

/// Returns the xattrs of a path as they are stored, without following a symbolic link.
std::map<std::string, std::string> stored_xattrs_of(const std::string& path);

/// The same with the names of the protocol. It aborts if a brick of the user form has stored a
/// trusted.* xattr. The mapping is repeated here, so that it checks that of the product.
std::map<std::string, std::string> xattrs_of(const std::string& path);

}  // namespace ashlar::sim
