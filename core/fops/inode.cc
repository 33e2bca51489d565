// The inode table with its LRU list, and open files.
#include "core/inode.h"

#include "core/check.h"

namespace ashlar {

void Inode::release() {
  if (--references_ == 0) table_.unused(*this);
}

InodeTable::InodeTable(std::size_t lru_max) : lru_max_(lru_max) {}

InodeTable::~InodeTable() {
  for (auto& [gfid, inode] : inodes_)
    check(inode->references_ == 0, "no reference to an inode outlives its table");
}

InodePtr InodeTable::intern(const Gfid& gfid, std::uint32_t type) {
  check(!gfid.is_null(), "an inode has a gfid");
  std::unique_ptr<Inode>& place = inodes_[gfid];
  if (!place) {
    place = std::make_unique<Inode>(*this, gfid);
  } else if (place->references_ == 0) {
    unlink_lru(*place);
  }
  if (type & S_IFMT) place->set_type(type);
  return InodePtr(place.get());
}

InodePtr InodeTable::find(const Gfid& gfid) {
  auto found = inodes_.find(gfid);
  if (found == inodes_.end()) return {};
  if (found->second->references_ == 0) unlink_lru(*found->second);
  return InodePtr(found->second.get());
}

void InodeTable::forget(const Gfid& gfid) {
  auto found = inodes_.find(gfid);
  if (found == inodes_.end() || found->second->references_ > 0) return;
  unlink_lru(*found->second);
  inodes_.erase(found);
}

void InodeTable::set_lru_max(std::size_t lru_max) {
  lru_max_ = lru_max;
  trim();
}

void InodeTable::drop_slots() {
  for (auto& [gfid, inode] : inodes_) inode->slots_.drop_all();
}

void InodeTable::unused(Inode& inode) {
  inode.lru_before_ = lru_last_;
  inode.lru_after_ = nullptr;
  (lru_last_ ? lru_last_->lru_after_ : lru_first_) = &inode;
  lru_last_ = &inode;
  ++lru_size_;
  trim();
}

void InodeTable::unlink_lru(Inode& inode) {
  (inode.lru_before_ ? inode.lru_before_->lru_after_ : lru_first_) = inode.lru_after_;
  (inode.lru_after_ ? inode.lru_after_->lru_before_ : lru_last_) = inode.lru_before_;
  --lru_size_;
}

void InodeTable::trim() {
  while (lru_size_ > lru_max_) {
    Inode& oldest = *lru_first_;
    unlink_lru(oldest);
    // Taken out of the map first: a slot's destructor may drop references to other inodes.
    auto node = inodes_.extract(oldest.gfid());
  }
}

Fd::Fd(InodePtr inode, std::int32_t flags, std::int32_t pid)
    : inode_(std::move(inode)), flags_(flags), pid_(pid) {
  ++inode_->open_fds_;
}

Fd::~Fd() {
  slots_.drop_all();
  if (!anonymous_) --inode_->open_fds_;
}

FdPtr Fd::anonymous(InodePtr inode, std::int32_t flags) {
  auto* fd = new Fd(std::move(inode), flags);
  fd->anonymous_ = true;
  --fd->inode_->open_fds_;
  return FdPtr(fd);
}

std::string describe(const Loc& loc) {
  const Gfid gfid = loc.is_named() ? loc.pargfid() : loc.gfid();
  std::string text = "<gfid:" + gfid.text() + ">";
  if (loc.is_named()) text += "/" + loc.name;
  return text;
}

}  // namespace ashlar
