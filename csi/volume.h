// Volume: a connection to a volume or a snapshot through libgfapi. Every function blocks, and any
// thread may call it.
#pragma once

#include <glusterfs/api/glfs-handles.h>
#include <glusterfs/api/glfs.h>

#include <memory>
#include <string>
#include <vector>

#include "csi/status.h"

namespace ashlar::csi {

struct CloseObject {
  void operator()(glfs_object_t* object) const { ::glfs_h_close(object); }
};
using Object = std::unique_ptr<glfs_object_t, CloseObject>;

/// Ignores the result of closing, so sync a file that was written.
struct CloseFile {
  void operator()(glfs_fd_t* file) const { ::glfs_close(file); }
};
using OpenFile = std::unique_ptr<glfs_fd_t, CloseFile>;

struct CloseDirectory {
  void operator()(glfs_fd_t* directory) const { ::glfs_closedir(directory); }
};
using OpenDirectory = std::unique_ptr<glfs_fd_t, CloseDirectory>;

class Volume {
 public:
  /// name    a volume, or "/snaps/SNAPSHOT/VOLUME"
  /// errors  not_found: the pool has no such volume · unavailable: no server or no brick answers
  static Outcome<std::shared_ptr<Volume>> open(const std::vector<std::string>& servers,
                                               const std::string& name);
  Volume(const Volume&) = delete;
  Volume& operator=(const Volume&) = delete;
  ~Volume() { ::glfs_fini(instance_); }

  glfs_t* get() const { return instance_; }

  /// errors  not_found: the path does not exist or names something else
  Outcome<Object> find_directory(const std::string& path) const;
  Outcome<bool> has_directory(const std::string& path) const;
  /// Returns the names in a directory, without "." and "..". `path` appears only in messages.
  Outcome<std::vector<std::string>> list(glfs_object_t* directory, const std::string& path) const;
  /// A missing directory has no names.
  Outcome<std::vector<std::string>> list(const std::string& path) const;
  /// Reads a file of at most 64 KiB.
  Outcome<std::string> read(const std::string& path) const;

  /// These changes are durable when they return. A new directory has the mode 700, and an existing
  /// one is left alone.
  Outcome<Void> make_directory(const std::string& path) const;
  Outcome<Void> replace_file(const std::string& path, const std::string& contents) const;
  Outcome<Void> rename(const std::string& from, const std::string& to) const;
  Outcome<Void> sync_directory(const std::string& path) const;

 private:
  explicit Volume(glfs_t* instance) : instance_(instance) {}

  glfs_t* const instance_;
};

}  // namespace ashlar::csi
