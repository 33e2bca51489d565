// XDR primitives, and the encodings of Iatt and Flock.
#include "rpc/codec/xdr.h"

#include <algorithm>

namespace ashlar {
namespace {

constexpr std::size_t padding_of(std::size_t size) { return (4 - size % 4) % 4; }

}  // namespace

std::byte* XdrWriter::grow(std::size_t count) {
  if (buffer_.size() - size_ < count) {
    IoBuf larger = IoBuf::allocate(std::max(buffer_.size() * 2, size_ + count));
    if (size_ > 0) std::memcpy(larger.data(), buffer_.data(), size_);
    buffer_ = std::move(larger);
  }
  std::byte* place = buffer_.data() + size_;
  size_ += count;
  return place;
}

void XdrWriter::raw(std::span<const std::byte> bytes) {
  if (!bytes.empty()) std::memcpy(grow(bytes.size()), bytes.data(), bytes.size());
}

void XdrWriter::bytes(std::string_view bytes) {
  u32(static_cast<std::uint32_t>(bytes.size()));
  raw(bytes);
  if (const std::size_t padding = padding_of(bytes.size())) std::memset(grow(padding), 0, padding);
}

void XdrWriter::terminated(std::string_view text) {
  const std::size_t size = text.size() + 1;
  u32(static_cast<std::uint32_t>(size));
  raw(text);
  const std::size_t zeros = 1 + padding_of(size);
  std::memset(grow(zeros), 0, zeros);
}

void XdrWriter::patch_u32(std::size_t offset, std::uint32_t value) {
  value = byteswapped(value);
  std::memcpy(buffer_.data() + offset, &value, sizeof value);
}

Gfid XdrReader::gfid() {
  Gfid gfid;
  const std::string_view bytes = raw(gfid.bytes.size());
  if (!bytes.empty()) std::memcpy(gfid.bytes.data(), bytes.data(), bytes.size());
  return gfid;
}

std::string_view XdrReader::raw(std::size_t count) {
  if (count > bytes_.size()) {
    ok_ = false;
    bytes_ = {};
    return {};
  }
  const std::string_view view(reinterpret_cast<const char*>(bytes_.data()), count);
  bytes_ = bytes_.subspan(count);
  return view;
}

std::string_view XdrReader::bytes() {
  const std::size_t size = u32();
  const std::string_view view = raw(size);
  if (ok_) raw(padding_of(size));
  return ok_ ? view : std::string_view{};
}

std::string_view XdrReader::text() {
  const std::string_view view = bytes();
  return view.substr(0, view.find('\0'));
}

namespace xdr {

void write_iatt(XdrWriter& out, const Iatt& iatt) {
  out.gfid(iatt.gfid);
  for (std::uint64_t v : {iatt.flags, iatt.ino, iatt.dev, iatt.rdev, iatt.size, iatt.blocks,
                          iatt.attributes, iatt.attributes_mask})
    out.u64(v);
  const FileTime times[] = {iatt.atime, iatt.mtime, iatt.ctime, iatt.btime};
  for (const FileTime& time : times) out.i64(time.sec);
  for (const FileTime& time : times) out.u32(time.nsec);
  for (std::uint32_t v : {iatt.nlink, iatt.uid, iatt.gid, iatt.blksize, iatt.mode}) out.u32(v);
}

void read_iatt(XdrReader& in, Iatt& iatt) {
  iatt.gfid = in.gfid();
  for (std::uint64_t* v : {&iatt.flags, &iatt.ino, &iatt.dev, &iatt.rdev, &iatt.size, &iatt.blocks,
                           &iatt.attributes, &iatt.attributes_mask})
    *v = in.u64();
  FileTime* const times[] = {&iatt.atime, &iatt.mtime, &iatt.ctime, &iatt.btime};
  for (FileTime* time : times) time->sec = in.i64();
  for (FileTime* time : times) time->nsec = in.u32();
  for (std::uint32_t* v : {&iatt.nlink, &iatt.uid, &iatt.gid, &iatt.blksize, &iatt.mode})
    *v = in.u32();
}

void write_iatt_old(XdrWriter& out, const Iatt& iatt) {
  out.gfid(iatt.gfid);
  out.u64(iatt.ino);
  out.u64(iatt.dev);
  for (std::uint32_t v : {iatt.mode, iatt.nlink, iatt.uid, iatt.gid}) out.u32(v);
  out.u64(iatt.rdev);
  out.u64(iatt.size);
  out.u32(iatt.blksize);
  out.u64(iatt.blocks);
  for (const FileTime& time : {iatt.atime, iatt.mtime, iatt.ctime}) {
    out.u32(static_cast<std::uint32_t>(time.sec));
    out.u32(time.nsec);
  }
}

void read_iatt_old(XdrReader& in, Iatt& iatt) {
  iatt.gfid = in.gfid();
  iatt.ino = in.u64();
  iatt.dev = in.u64();
  for (std::uint32_t* v : {&iatt.mode, &iatt.nlink, &iatt.uid, &iatt.gid}) *v = in.u32();
  iatt.rdev = in.u64();
  iatt.size = in.u64();
  iatt.blksize = in.u32();
  iatt.blocks = in.u64();
  for (FileTime* time : {&iatt.atime, &iatt.mtime, &iatt.ctime}) {
    time->sec = in.u32();
    time->nsec = in.u32();
  }
  iatt.flags = iatt.mode ? Iatt::has_all_but_btime : 0;
}

void write_flock(XdrWriter& out, const Flock& flock) {
  out.u32(flock.type);
  out.u32(flock.whence);
  out.i64(flock.start);
  out.i64(flock.len);
  out.u32(flock.pid);
  out.bytes(flock.lk_owner.view());
}

void read_flock(XdrReader& in, Flock& flock) {
  flock.type = in.u32();
  flock.whence = in.u32();
  flock.start = in.i64();
  flock.len = in.i64();
  flock.pid = in.u32();
  const std::string_view owner = in.bytes();
  if (owner.size() > LkOwner::bytes_max) return in.fail();
  flock.lk_owner.size = static_cast<std::uint8_t>(owner.size());
  std::ranges::copy(owner, flock.lk_owner.bytes.begin());
}

}  // namespace xdr
}  // namespace ashlar
