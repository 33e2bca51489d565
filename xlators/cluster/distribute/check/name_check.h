// The names pass of the volume check (docs/internals/volume-check.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "protocol/check/messages.h"
#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/migration/migrator.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

/// Serves one request of the check: lists a directory, or examines and repairs a name. All methods
/// may suspend.
class NameCheck : Component {
 public:
  NameCheck(const MigratorParts& parts, Call call)
      : Component(parts.context), parts_(parts), call_(std::move(call)) {}

  Result<Ipc::Reply> serve(const Ipc& op);

 private:
  /// The next step that repairs a name.
  enum class Action : std::uint8_t {
    relink,        ///< What a lookup does for an inconsistent name.
    empty_linkto,  ///< The linkto file is needed, but its data is not.
    move_aside,    ///< Another file has the name too.
    drop_copy,     ///< A second copy of the same file has the name too.
  };
  struct Diagnosis {
    fsck::Finding finding;
    Action action = Action::relink;
    Child child = 0;  ///< Has the object that the action concerns.
    Iatt stat = {};   ///< Of that object.
    Place place = {};
  };
  /// What all subvolumes have under one name.
  struct Name {
    Loc loc;
    std::string path;
    Child hashed = 0;
    bool is_miss_final = false;  ///< Clients look for the name only on `hashed`.
    Answers<Lookup> answers = {};
  };
  struct LockedName {
    Name name;
    LockSet files;
    std::optional<NamespaceLock> names;
  };
  struct Listing;

  // list.cc
  Result<fsck::NamesReply> list(const fsck::NamesRequest& request);
  void consider(Listing& listing, Child child, DirEntry& entry);
  Result<Void> screen(Listing& listing, const std::string& entry);
  Result<Void> add_subdirectory(Listing& listing, const std::string& entry);

  // diagnosis.cc
  Result<Void> look_up(Name& name);
  Result<std::optional<Diagnosis>> diagnose(const Name& name);
  Result<std::optional<Diagnosis>> find_endangered_copy(const Name& name);
  std::optional<Diagnosis> diagnose_directory(const Name& name) const;
  std::optional<Diagnosis> diagnose_files(const Name& name, const Place& place) const;
  std::optional<Diagnosis> diagnose_linktos(const Name& name, const Place& place) const;
  Diagnosis about(const Name& name, Child child, fsck::Kind kind, std::string condition) const;

  // repair.cc
  Result<fsck::Verdict> examine(const fsck::Examination& request);
  Result<LockedName> lock(const fsck::Suspect& suspect);
  Result<LockedName> lock_unchanged(const fsck::Suspect& suspect, const Diagnosis& seen);
  Result<std::string> relink(const Name& name, const Diagnosis& diagnosis);
  Result<std::string> empty_linkto(LockedName& locked, const Diagnosis& diagnosis);
  Result<std::string> move_aside(const Name& name, const Diagnosis& diagnosis);
  Result<std::string> drop_copy(const fsck::Examination& request, const Diagnosis& diagnosis);

  Xlator& subvolume(Child child) const { return *xlator().children()[child]; }

  const MigratorParts parts_;
  const Call call_;
};

}  // namespace ashlar::distribute
