// Slots: the private state that each translator attaches to an inode, an fd or a client.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace ashlar {

/// Base of what an xlator keeps with an inode, an fd or a client. Destructors do not suspend; what
/// must suspend goes to the xlator's nursery.
class Slot {
 public:
  Slot() = default;
  virtual ~Slot() = default;
  Slot(const Slot&) = delete;
  Slot& operator=(const Slot&) = delete;

 private:
  friend class Slots;
  Slot* next_ = nullptr;
  std::uint32_t index_ = 0;
};

/// One place for each xlator of a graph, by Xlator::index. A list, as most xlators keep nothing
/// with most files, of which there are many: one that has no slots takes 8 bytes.
class Slots {
 public:
  Slots() = default;
  ~Slots() { drop_all(); }
  Slots(const Slots&) = delete;
  Slots& operator=(const Slots&) = delete;

  /// What was put there, or nullptr. T is the type that this xlator puts there.
  template <class T>
  T* get(std::size_t index) const {
    Slot* slot = first_;
    while (slot && slot->index_ < index) slot = slot->next_;
    return slot && slot->index_ == index ? static_cast<T*>(slot) : nullptr;
  }
  template <class T>
  T& get_or_make(std::size_t index) {
    if (T* slot = get<T>(index)) return *slot;
    return put(index, std::make_unique<T>());
  }
  /// Replaces what was there.
  template <class T>
  T& put(std::size_t index, std::unique_ptr<T> slot) {
    drop(index);
    Slot*& link = find_link(index);
    T* made = slot.release();
    Slot* base = made;
    base->index_ = static_cast<std::uint32_t>(index);
    base->next_ = std::exchange(link, base);
    return *made;
  }
  void drop(std::size_t index) {
    Slot*& link = find_link(index);
    if (link && link->index_ == index) delete std::exchange(link, link->next_);
  }
  /// Each slot is found until it is destroyed: its destructor may look at itself and those after
  /// it, but neither puts nor drops one here.
  void drop_all() {
    while (first_) {
      Slot* next = first_->next_;
      delete first_;
      first_ = next;
    }
  }

 private:
  /// What points to the slot of this index, or would.
  Slot*& find_link(std::size_t index) {
    Slot** link = &first_;
    while (*link && (*link)->index_ < index) link = &(*link)->next_;
    return *link;
  }

  Slot* first_ = nullptr;  ///< In the order of their indices.
};

}  // namespace ashlar
