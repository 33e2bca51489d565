// The field order of every fop's request and reply. One function serves both encoding and decoding:
// `x` is one of the Writing or Reading classes of glfs4.cc.
#pragma once

#include <fcntl.h>

#include "rpc/codec/xdr.h"

namespace ashlar {

template <class M, class T>
concept IsA = std::same_as<std::remove_const_t<M>, T>;

// clang-format off
void layout(auto& x, IsA<ActiveLock> auto& m) { x(m.flock, m.client_uid, m.lk_flags); }
void layout(auto& x, IsA<Statvfs> auto& m) { x(m.bsize, m.frsize, m.blocks, m.bfree, m.bavail, m.files, m.ffree, m.favail, m.fsid, m.flag, m.namemax); }
void layout(auto& x, IsA<LeaseData> auto& m) { x(m.cmd, m.lease_type, m.lease_id, m.lease_flags); }

namespace glfs4 {

// --- Requests -----------------------------------------------------------------------------------

void request(auto& x, IsA<Lookup> auto& op) { x.inode(op.loc); x.parent(op.loc); x.unused_u32(); x.name(op.loc); x(op.xdata); }
void request(auto& x, IsA<Mknod> auto& op) { x.parent(op.loc); x(op.dev, op.mode, op.umask); x.name(op.loc); x(op.xdata); }
void request(auto& x, IsA<Mkdir> auto& op) { x.parent(op.loc); x(op.mode, op.umask); x.name(op.loc); x(op.xdata); }
void request(auto& x, IsA<Unlink> auto& op) { x.parent(op.loc); x.name(op.loc); x(op.xflags, op.xdata); }
void request(auto& x, IsA<Rmdir> auto& op) { x.parent(op.loc); x(op.xflags); x.name(op.loc); x(op.xdata); }
void request(auto& x, IsA<Symlink> auto& op) { x.parent(op.loc); x.name(op.loc); x(op.umask, op.linkname, op.xdata); }
void request(auto& x, IsA<Rename> auto& op) { x.parent(op.from); x.parent(op.to); x.name(op.from); x.name(op.to); x(op.xdata); }
void request(auto& x, IsA<Link> auto& op) { x.inode(op.from); x.parent(op.to); x.name(op.to); x(op.xdata); }
void request(auto& x, IsA<Create> auto& op) { x.parent(op.loc); x.open_flags(op.flags); x(op.mode, op.umask); x.name(op.loc); x(op.xdata); }
void request(auto& x, IsA<Put> auto& op) { x.parent(op.loc); x.name(op.loc); x(op.mode, op.umask); x.io_flags(op.flag); x(op.offset); x.bulk_size(op.data); x(op.xattr, op.xdata); }
void request(auto& x, IsA<Icreate> auto& op) { x.inode(op.loc); x(op.mode, op.xdata); }
void request(auto& x, IsA<Namelink> auto& op) { x.parent(op.loc); x.name(op.loc); x(op.xdata); }
void request(auto& x, IsA<Stat> auto& op) { x.inode(op.loc); x(op.xdata); }
void request(auto& x, IsA<Readlink> auto& op) { x.inode(op.loc); x(op.size, op.xdata); }
void request(auto& x, IsA<Truncate> auto& op) { x.inode(op.loc); x(op.offset, op.xdata); }
void request(auto& x, IsA<Open> auto& op) { x.inode(op.loc); x.open_flags(op.flags); x(op.xdata); }
void request(auto& x, IsA<Opendir> auto& op) { x.inode(op.loc); x(op.xdata); }
void request(auto& x, IsA<Statfs> auto& op) { x.inode(op.loc); x(op.xdata); }
void request(auto& x, IsA<Access> auto& op) { x.inode(op.loc); x(op.mask, op.xdata); }
void request(auto& x, IsA<Setattr> auto& op) { x.inode(op.loc); x(op.stbuf, op.valid, op.xdata); }
void request(auto& x, IsA<Setxattr> auto& op) { x.inode(op.loc); x(op.flags); x.dict_itself(op.dict); x(op.xdata); }
void request(auto& x, IsA<Getxattr> auto& op) { x.inode(op.loc); x.flagged_name(op.name_); x(op.xdata); }
void request(auto& x, IsA<Removexattr> auto& op) { x.inode(op.loc); x(op.name_, op.xdata); }
void request(auto& x, IsA<Xattrop> auto& op) { x.inode(op.loc); x(op.flags); x.dict_itself(op.dict); x(op.xdata); }
void request(auto& x, IsA<Inodelk> auto& op) { x.inode(op.loc); x(op.cmd); x.lock(op.flock); x(op.volume, op.xdata); }
void request(auto& x, IsA<Entrylk> auto& op) { x.inode(op.loc); x(op.cmd, op.type); x.flagged_name64(op.basename); x(op.volume, op.xdata); }
void request(auto& x, IsA<Lease> auto& op) { x.inode(op.loc); layout(x, op.lease); x(op.xdata); }
void request(auto& x, IsA<Getactivelk> auto& op) { x.inode(op.loc); x(op.xdata); }
void request(auto& x, IsA<Setactivelk> auto& op) { x.inode(op.loc); x(op.locks, op.xdata); }
void request(auto& x, IsA<Read> auto& op) { x.fd(op.fd); x(op.offset, op.size); x.io_flags(op.flag); x(op.xdata); }
void request(auto& x, IsA<Write> auto& op) { x.fd(op.fd); x(op.offset); x.bulk_size(op.data); x.io_flags(op.flag); x(op.xdata); }
void request(auto& x, IsA<Flush> auto& op) { x.fd(op.fd); x(op.xdata); }
void request(auto& x, IsA<Fsync> auto& op) { x.fd(op.fd); x(op.datasync, op.xdata); }
void request(auto& x, IsA<Fsyncdir> auto& op) { x.fd(op.fd); x(op.datasync, op.xdata); }
void request(auto& x, IsA<Ftruncate> auto& op) { x.fd(op.fd); x(op.offset, op.xdata); }
void request(auto& x, IsA<Fstat> auto& op) { x.fd(op.fd); x(op.xdata); }
void request(auto& x, IsA<Fsetattr> auto& op) { x.fd(op.fd); x(op.stbuf, op.valid, op.xdata); }
void request(auto& x, IsA<Lk> auto& op) { x.fd(op.fd); x(op.cmd); x.lock(op.flock); x(op.xdata); }
void request(auto& x, IsA<Readdir> auto& op) { x.fd(op.fd); x(op.offset, op.size, op.xdata); }
void request(auto& x, IsA<Readdirp> auto& op) { x.fd(op.fd); x(op.offset, op.size, op.xdata); }
void request(auto& x, IsA<Finodelk> auto& op) { x.fd(op.fd); x(op.cmd); x.lock(op.flock); x(op.volume, op.xdata); }
void request(auto& x, IsA<Fentrylk> auto& op) { x.fd(op.fd); x(op.cmd, op.type); x.flagged_name64(op.basename); x(op.volume, op.xdata); }
void request(auto& x, IsA<Fxattrop> auto& op) { x.fd(op.fd); x(op.flags); x.dict_itself(op.dict); x(op.xdata); }
void request(auto& x, IsA<Fgetxattr> auto& op) { x.fd(op.fd); x.flagged_name(op.name_); x(op.xdata); }
void request(auto& x, IsA<Fsetxattr> auto& op) { x.fd(op.fd); x(op.flags); x.dict_itself(op.dict); x(op.xdata); }
void request(auto& x, IsA<Fremovexattr> auto& op) { x.fd(op.fd); x(op.name_, op.xdata); }
void request(auto& x, IsA<Rchecksum> auto& op) { x.fd(op.fd); x(op.offset, op.len, op.flags, op.xdata); }
void request(auto& x, IsA<Fallocate> auto& op) { x.fd(op.fd); x(op.flags, op.offset, op.size, op.xdata); }
void request(auto& x, IsA<Discard> auto& op) { x.fd(op.fd); x(op.offset, op.size, op.xdata); }
void request(auto& x, IsA<Zerofill> auto& op) { x.fd(op.fd); x(op.offset, op.size, op.xdata); }
void request(auto& x, IsA<Seek> auto& op) { x.fd(op.fd); x(op.offset, op.what, op.xdata); }
void request(auto& x, IsA<CopyFileRange> auto& op) { x.two_fds(op.from, op.to); x(op.off_in, op.off_out, op.size, op.flag, op.xdata); }
void request(auto& x, IsA<Ipc> auto& op) { x(op.op, op.xdata); }

// --- Replies, after op_ret and op_errno ---------------------------------------------------------

void reply(auto& x, IsA<StatReply> auto& r) { x(r.xdata, r.stat); }
void reply(auto& x, IsA<PrePostReply> auto& r) { x(r.xdata, r.prestat, r.poststat); }
void reply(auto& x, IsA<ParentReply> auto& r) { x(r.xdata, r.preparent, r.postparent); }
void reply(auto& x, IsA<EntryReply> auto& r) { x(r.xdata, r.stat, r.preparent, r.postparent); }
void reply(auto& x, IsA<XdataReply> auto& r) { x(r.xdata); }
void reply(auto& x, IsA<DictReply> auto& r) { x(r.xdata); x.dict_itself(r.dict); x.no_iatts(2); }
void reply(auto& x, IsA<Lookup::Reply> auto& r) { x(r.xdata, r.stat, r.postparent); }
void reply(auto& x, IsA<Rename::Reply> auto& r) { x(r.xdata, r.stat, r.preoldparent, r.postoldparent, r.prenewparent, r.postnewparent); }
void reply(auto& x, IsA<Create::Reply> auto& r) { x(r.xdata, r.stat); x.fd_number(); x(r.preparent, r.postparent); }
void reply(auto& x, IsA<Open::Reply> auto& r) { x(r.xdata); x.fd_number(); }
void reply(auto& x, IsA<Opendir::Reply> auto& r) { x(r.xdata); x.fd_number(); }
void reply(auto& x, IsA<Readlink::Reply> auto& r) { x(r.xdata, r.stat, r.path); }
void reply(auto& x, IsA<Statfs::Reply> auto& r) { x(r.xdata); layout(x, r.statfs); }
void reply(auto& x, IsA<Lease::Reply> auto& r) { x(r.xdata); layout(x, r.lease); }
void reply(auto& x, IsA<Getactivelk::Reply> auto& r) { x(r.xdata, r.locks); }
void reply(auto& x, IsA<Read::Reply> auto& r) { x(r.stat); x.bulk_size(r.data); x(r.xdata); }
void reply(auto& x, IsA<Write::Reply> auto& r) { x(r.xdata, r.prestat, r.poststat); }
void reply(auto& x, IsA<Lk::Reply> auto& r) { x(r.xdata, r.flock); }
void reply(auto& x, IsA<Rchecksum::Reply> auto& r) { x(r.xdata, r.flags, r.weak_checksum); x.opaque(r.strong_checksum); }
void reply(auto& x, IsA<Seek::Reply> auto& r) { x(r.xdata, r.offset); }
void reply(auto& x, IsA<CopyFileRange::Reply> auto& r) { x(r.xdata, r.stat, r.prestat, r.poststat); }
void reply(auto& x, IsA<Readdir::Reply> auto& r) { x(r.xdata); x.entries(r.entries); }
// clang-format on

}  // namespace glfs4
}  // namespace ashlar
