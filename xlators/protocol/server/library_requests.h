// Requests that only GlusterFS's libgfapi sends: lookups of "." and "..", and OPEN of a directory.
// The brick's translators see them in their usual forms.
#pragma once

#include <fcntl.h>

#include "core/xlator.h"
#include "protocol/keys.h"
#include "xlators/protocol/server/session.h"

namespace ashlar::server {

/// The parent of the client's root is that root. Suspends.
inline Result<InodePtr> parent_of(const Session& session, const InodePtr& directory) {
  if (directory->is_root() || directory == session.subdir) return directory;
  Call own{.pid = pids::translator};
  Readdirp ask{.fd = Fd::anonymous(directory, O_RDONLY | O_DIRECTORY), .size = 4096};
  ask.xdata.set_int(DictKey("glusterfs.ancestry.dentry"), 1);
  ask.xdata.set_int(listing_keys::gfids_only, 1);
  TRY(const Readdirp::Reply path, session.brick->fop(own, ask));
  if (path.entries.size() < 2) return fail(Errno::stale, "server");
  return directory->table().intern(path.entries[path.entries.size() - 2].stat.gfid, S_IFDIR);
}

/// Answers with lookups by gfid, so that no translator records the name. Suspends.
/// errors  notdir: the request's parent is no directory · those of the lookups
inline Result<Lookup::Reply> lookup_dot_name(const Session& session, Call& call, const Lookup& op) {
  Lookup here{.loc = Loc::of(op.loc.parent), .xdata = op.xdata};
  here.xdata.erase(keys::gfid_req);
  Lookup above = here;
  TRY(Lookup::Reply reply, session.brick->fop(call, here));
  if (!reply.stat.is_dir()) return fail(Errno::notdir, "server");
  const Iatt directory = reply.stat;
  if (op.loc.name == "..") {
    TRY(above.loc.inode, parent_of(session, op.loc.parent));
    TRY(reply, session.brick->fop(call, above));
  }
  reply.postparent = directory;
  return reply;
}

/// Opens a file, or a directory if the request is only for reading. Suspends.
inline Result<Open::Reply> open_file_or_directory(const Session& session, Call& call, Open& op) {
  const bool only_reads = (op.flags & (O_ACCMODE | O_TRUNC)) == O_RDONLY;
  const InodePtr inode = op.loc.inode;
  Result<Open::Reply> reply = session.brick->fop(call, op);
  if (reply || reply.error() != Errno::isdir || !only_reads) return reply;
  Opendir directory{.loc = Loc::of(inode->is_root() && session.subdir ? session.subdir : inode)};
  TRY(Opendir::Reply opened, session.brick->fop(call, directory));
  return Open::Reply{.fd = std::move(opened.fd)};
}

}  // namespace ashlar::server
