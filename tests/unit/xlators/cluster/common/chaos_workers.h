#pragma once

#include <fcntl.h>

#include <array>
#include <cstring>
#include <set>

#include "tests/unit/xlators/cluster/common/group_test.h"

// Clients that work while bricks come and go, and know what may be there afterwards.
namespace ashlar {

using namespace std::chrono_literals;

inline constexpr std::initializer_list<Errno> explained = {Errno::notconn, Errno::io};

/// Fails the test for errors that a lost brick does not explain.
template <class R>
bool is_done(const R& outcome, const std::string& what, std::initializer_list<Errno> also = {}) {
  if (outcome) return true;
  const Errno code = outcome.error().code;
  EXPECT_TRUE(std::ranges::count(explained, code) || std::ranges::count(also, code))
      << what << ": " << describe(outcome.error());
  this_fiber::sleep_for(50ms);
  return false;
}

/// The only writer of a file of blocks, each filled with one number. After a write that failed, a
/// block may be that number or any that was possible before, on any brick.
class Writer {
 public:
  static constexpr std::size_t blocks = 8, block_bytes = 64;

  Writer(GroupClient client, std::string name, Nanos pause_max)
      : client_(client), name_(std::move(name)), pause_max_(pause_max), possible_(blocks, {0}) {}

  void run(int steps) {
    for (int step = 0; step < steps; ++step) {
      if (!fd_ && !open()) continue;
      const std::size_t block = draw(blocks);
      switch (draw(8)) {
        case 0:
        case 1:
        case 2:
          check(client_, fd_, block);
          break;
        case 3:
          fd_ = {};
          break;
        default:
          write(block);
      }
      this_fiber::sleep_for(Nanos(draw(static_cast<std::uint64_t>(pause_max_.count()))));
    }
    fd_ = {};
  }
  void check_from(GroupClient other) {
    if (!is_made_) return;
    const auto found = other.lookup(name_);
    ASSERT_TRUE(found) << name_ << ": " << describe(found.error());
    const auto opened =
        other.send(Open{.loc = Loc::of(other.inode(found->stat)), .flags = O_RDONLY});
    ASSERT_TRUE(opened) << name_ << ": " << describe(opened.error());
    for (std::size_t block = 0; block < blocks; ++block) check(other, opened->fd, block, true);
  }

 private:
  std::uint64_t draw(std::uint64_t bound) { return client_.graph().lane().random() % bound; }
  bool open() {
    const auto made = client_.create(client_.root(), name_);
    if (!is_done(made, "create " + name_, {Errno::exist})) return false;
    is_made_ = true;
    fd_ = made->fd;
    return true;
  }
  void write(std::size_t block) {
    const std::uint64_t number = ++last_number_;
    if (is_done(client_.write(fd_, block * block_bytes, filled(number)), "write " + name_))
      possible_[block] = {number};
    else
      possible_[block].insert(number);
  }
  void check(GroupClient& client, const FdPtr& fd, std::size_t block, bool is_due = false) {
    const auto read = client.read(fd, block * block_bytes, block_bytes);
    if (is_due) {
      ASSERT_TRUE(read) << name_ << ": " << describe(read.error());
    }
    if (!is_done(read, "read " + name_)) return;
    std::string bytes = *read;
    bytes.resize(block_bytes);
    std::uint64_t number = 0;
    std::memcpy(&number, bytes.data(), sizeof number);
    EXPECT_EQ(bytes, filled(number)) << name_ << " has a torn block " << block;
    EXPECT_TRUE(possible_[block].contains(number))
        << name_ << " block " << block << " has write " << number << ", not "
        << *possible_[block].rbegin();
  }
  static std::string filled(std::uint64_t number) {
    std::string bytes(block_bytes, '\0');
    for (std::size_t at = 0; at < block_bytes; at += sizeof number)
      std::memcpy(bytes.data() + at, &number, sizeof number);
    return bytes;
  }

  GroupClient client_;
  const std::string name_;
  const Nanos pause_max_;
  bool is_made_ = false;
  FdPtr fd_;
  std::vector<std::set<std::uint64_t>> possible_;
  std::uint64_t last_number_ = 0;
};

/// Makes and removes names that nobody else uses. After a failure a name may be there or not.
class Namer {
 public:
  static constexpr std::size_t names = 4;
  Namer(GroupClient client, std::string prefix, Nanos pause_max)
      : client_(client), prefix_(std::move(prefix)), pause_max_(pause_max) {}

  void run(int steps) {
    for (int step = 0; step < steps; ++step) {
      const std::size_t i = draw(names);
      if (draw(4) == 0)
        look(client_, i, false);
      else if (draw(2) == 0)
        make(i);
      else
        remove(i);
      this_fiber::sleep_for(Nanos(draw(static_cast<std::uint64_t>(pause_max_.count()))));
    }
  }
  void check_from(GroupClient other) {
    for (std::size_t i = 0; i < names; ++i) look(other, i, true);
  }

 private:
  struct May {
    bool be_there = false, be_absent = true;
  };
  std::uint64_t draw(std::uint64_t bound) { return client_.graph().lane().random() % bound; }
  std::string name(std::size_t i) const { return prefix_ + std::to_string(i); }

  void make(std::size_t i) {
    Mknod op{.loc = Loc::of(client_.root(), name(i)), .mode = S_IFREG | 0644};
    op.xdata.set_gfid(keys::gfid_req, client_.graph().lane().new_gfid());
    note(i, client_.send(op), true, Errno::exist);
  }
  void remove(std::size_t i) {
    note(i, client_.send(Unlink{.loc = Loc::of(client_.root(), name(i))}), false, Errno::noent);
  }
  /// `unneeded`: what is said when it was so already.
  template <class R>
  void note(std::size_t i, const R& outcome, bool is_there, Errno unneeded) {
    May& may = may_[i];
    const bool was_so = !outcome && outcome.error() == unneeded;
    if (was_so) {
      EXPECT_TRUE(is_there ? may.be_there : may.be_absent)
          << name(i) << ": " << describe(outcome.error());
      return;
    }
    if (is_done(outcome, "change of " + name(i)))
      may = {.be_there = is_there, .be_absent = !is_there};
    else
      (is_there ? may.be_there : may.be_absent) = true;
  }
  void look(GroupClient& client, std::size_t i, bool is_due) {
    const auto found = client.lookup(name(i));
    const bool is_absent = !found && found.error() == Errno::noent;
    if (is_due) {
      ASSERT_TRUE(found || is_absent) << name(i) << ": " << describe(found.error());
    }
    if (!is_absent && !is_done(found, "lookup of " + name(i))) return;
    EXPECT_TRUE(found ? may_[i].be_there : may_[i].be_absent)
        << name(i) << (found ? " is there" : " is absent");
  }

  GroupClient client_;
  const std::string prefix_;
  const Nanos pause_max_;
  std::array<May, names> may_;
};

/// Stops and starts bricks, breaks connections; at most one brick is down at a time.
inline void disturb(SimGroup& group) {
  Lane& lane = Lane::current();
  while (this_fiber::sleep_for(Nanos(lane.random() % (1ull << (20 + lane.random() % 12)))) !=
         Wake::canceled) {
    const std::size_t brick = lane.random() % group.size();
    if (lane.random() % 2 == 0) {
      group.network.cut(SimGroup::host(brick));
      continue;
    }
    Shield shield;  // it is up again in the end
    group.stop(brick);
    this_fiber::sleep_for(Nanos(lane.random() % 6'000'000'000));
    group.start(brick);
  }
}

}  // namespace ashlar
