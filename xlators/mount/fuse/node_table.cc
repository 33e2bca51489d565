// Allocates nodeids, counts the kernel's lookups and keeps the nodes in LRU order.
#include "xlators/mount/fuse/node_table.h"

#include "core/check.h"
#include "core/log.h"
#include "protocol/names/short_gfid.h"

namespace ashlar::fuse {

Node& NodeTable::add(InodePtr inode) {
  if (has_lasting_ids_ && inode) {
    const std::uint64_t lasting = short_gfid::of(inode->gfid());
    const Node* other = find(lasting);
    if (!other) return add_at(lasting, std::move(inode));
    Log("fuse").warning(
        "the file handle of <gfid:{}> will not last, because <gfid:{}> has the same nodeid; "
        "replace one of them with a copy",
        inode->gfid().text(), other->inode->gfid().text());
  }
  std::uint64_t id;
  if (free_.empty()) {
    nodes_.emplace_back();
    id = nodes_.size();
  } else {
    id = free_.back();
    free_.pop_back();
  }
  return add_at(id, std::move(inode));
}

Node& NodeTable::add_at(std::uint64_t id, InodePtr inode) {
  auto& place = short_gfid::is_valid(id) ? lasting_[id] : nodes_[id - 1];
  place = std::make_unique<Node>();
  place->id = id;
  // Nodeids are reused, but a pair of nodeid and generation never is.
  if (!has_lasting_ids_)
    place->generation = ++generation_;
  else if (inode)  // the root has none yet, and keeps the kernel's generation 0
    place->generation = short_gfid::generation_of(inode->gfid());
  place->inode = std::move(inode);
  ++count_;
  append(*place);
  return *place;
}

Node& NodeTable::count_lookup(Node& node) {
  ++node.nlookup;
  if (observer_) observer_->node_changed(node);
  return node;
}

Node& NodeTable::restore(std::uint64_t id, InodePtr inode, bool is_root_alias) {
  if (id > nodes_.size() && !short_gfid::is_valid(id)) nodes_.resize(id);
  Node& node = add_at(id, std::move(inode));
  if (!node.inode) {
    node.kind = Node::Kind::aux_gfid_dir;
    aux_dir_ = id;
  } else if (is_root_alias) {
    root_alias_ = id;
  } else {
    by_gfid_.emplace(node.inode->gfid(), &node);
  }
  return node;
}

void NodeTable::end_restore(std::uint64_t generation) {
  generation_ = generation;
  free_.clear();
  for (std::uint64_t id = nodes_.size(); id > 0; --id)
    if (!nodes_[id - 1]) free_.push_back(id);
}

Node& NodeTable::enter(InodePtr inode) {
  Node* node = find(inode->gfid());
  if (!node) {
    const Gfid gfid = inode->gfid();
    node = &add(std::move(inode));
    by_gfid_.emplace(gfid, node);
  } else {
    touch(*node);
  }
  return count_lookup(*node);
}

Node& NodeTable::set_root(InodePtr inode) {
  Node* root = find(root_id);
  if (!root) {
    root = &add({});
    check(root->id == root_id, "the root is the first node");
    root->nlookup = 1;
  } else {
    by_gfid_.erase(root->inode->gfid());
  }
  root->inode = std::move(inode);
  root->is_resolved = true;
  by_gfid_.emplace(root->inode->gfid(), root);
  return *root;
}

Node& NodeTable::enter_aux_dir() {
  Node* node = find(aux_dir_);
  if (!node) {
    node = &add({});
    node->kind = Node::Kind::aux_gfid_dir;
    aux_dir_ = node->id;
  }
  return count_lookup(*node);
}

Node& NodeTable::enter_root_alias() {
  Node* node = find(root_alias_);
  if (!node) {
    node = &add(find(root_id)->inode);
    root_alias_ = node->id;
  }
  return count_lookup(*node);
}

Node* NodeTable::find(const Gfid& gfid) const {
  auto found = by_gfid_.find(gfid);
  return found == by_gfid_.end() ? nullptr : found->second;
}

Node* NodeTable::find_lasting(std::uint64_t id) const {
  const auto found = lasting_.find(id);
  return found == lasting_.end() ? nullptr : found->second.get();
}

Gfid NodeTable::gfid_of(std::uint64_t id) const {
  if (const Node* node = find(id); node && node->inode) return node->inode->gfid();
  if (forgotten_.empty()) return Gfid::null();
  const Gfid& gfid = forgotten_[id % forgotten_.size()];
  return short_gfid::of(gfid) == id ? gfid : Gfid::null();
}

void NodeTable::place(Node& node, std::uint64_t parent, std::string_view name) {
  if (node.inode && node.inode->is_dir() && (node.parent != parent || node.name != name)) {
    displace(node);
    directories_.insert_or_assign(std::tuple(parent, std::string(name)), node.id);
  }
  node.parent = parent;
  node.name = name;
}

void NodeTable::displace(const Node& node) {
  const auto found = directories_.find(std::tuple(node.parent, std::string_view(node.name)));
  if (found != directories_.end() && found->second == node.id) directories_.erase(found);
}

Node* NodeTable::find_directory(std::uint64_t parent, std::string_view name) const {
  const auto found = directories_.find(std::tuple(parent, name));
  return found == directories_.end() ? nullptr : find(found->second);
}

void NodeTable::forget(std::uint64_t id, std::uint64_t count) {
  Node* node = find(id);
  if (!node || id == root_id) return;
  node->nlookup -= std::min(node->nlookup, count);
  if (observer_ && node->nlookup > 0) observer_->node_changed(*node);
  if (node->nlookup > 0) return;
  if (observer_) observer_->node_forgotten(*node);
  displace(*node);
  if (id == root_alias_)
    root_alias_ = 0;
  else if (node->inode)
    by_gfid_.erase(node->inode->gfid());
  if (id == aux_dir_) aux_dir_ = 0;
  unlink(*node);
  if (short_gfid::is_valid(id)) {
    constexpr std::size_t forgotten_max = 65536;
    forgotten_.resize(forgotten_max);
    forgotten_[id % forgotten_max] = node->inode->gfid();
    lasting_.erase(id);
  } else {
    nodes_[id - 1].reset();
    free_.push_back(id);
  }
  --count_;
}

void NodeTable::clear() {
  by_gfid_.clear();
  directories_.clear();
  nodes_.clear();
  lasting_.clear();
  free_.clear();
  count_ = 0;
  aux_dir_ = root_alias_ = 0;
  lru_first_ = lru_last_ = nullptr;
}

void NodeTable::touch(Node& node) {
  unlink(node);
  append(node);
}

void NodeTable::unlink(Node& node) {
  (node.lru_before ? node.lru_before->lru_after : lru_first_) = node.lru_after;
  (node.lru_after ? node.lru_after->lru_before : lru_last_) = node.lru_before;
}

void NodeTable::append(Node& node) {
  node.lru_before = lru_last_;
  node.lru_after = nullptr;
  (lru_last_ ? lru_last_->lru_after : lru_first_) = &node;
  lru_last_ = &node;
}

}  // namespace ashlar::fuse
