#pragma once

#include <memory>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/model.h"
#include "tests/sim/session.h"

namespace ashlar::sim {

/// An application on one of the clients. It acts on one domain at a time, which it has for itself
/// meanwhile, and tells the domain's model what came of it.
class Worker {
 public:
  Worker(Cluster& cluster, std::size_t client, std::uint64_t owner,
         std::vector<std::unique_ptr<Domain>>& domains)
      : cluster_(cluster),
        client_(client),
        owner_(owner),
        domains_(domains),
        plan_(cluster.streams().workload.fork()) {}

  void run(int bursts);

 private:
  /// A file that the burst has open.
  struct Opened {
    FdPtr fd;
    Gfid gfid;
    std::string what;
    bool is_locked = false;
    bool appends() const { return fd->flags() & O_APPEND; }
  };

  void burst(Domain& domain, RandomStream random);
  bool may_see_old_attributes() const;
  bool may_see_discarded_data() const;
  void act();
  void make(const std::string& path, bool is_dir);
  void make_special();
  void unlink();
  void rmdir();
  void rename();
  void link();
  void look();
  void list();
  void open();
  void truncate();
  bool note_truncation(const Result<PrePostReply>& outcome, const Gfid& gfid, std::size_t blocks,
                       const std::string& what);
  void set_mode();
  void set_xattr();
  void use(Opened& file);
  void read(const Opened& file);
  void write(const Opened& file, std::size_t block);
  void write_several(const Opened& file);
  void note_write(const Opened& file, const Session::BlockWrite& write);
  void write_all(const Opened& file);
  void append(const Opened& file);
  void clear(const Opened& file);
  void lock(const Opened& file);
  void keep_lock(Opened& file);
  void close_all();
  // worker_streams.cc
  void stream(const Opened& file);
  std::size_t blocks_at_most(const Gfid& gfid) const;
  bool has_no_new_hole(const Opened& file, std::size_t old_blocks);
  // worker_clones.cc
  struct CopiedBlocks {
    std::size_t in = 0, out = 0, count = 0;
  };
  std::vector<std::string> certain_files() const;
  void clone();
  void copy(const FdPtr& from, const Object& source, const Opened& to, CopiedBlocks range);
  // worker_delegations.cc
  void acquire_directories();
  void extract_files();
  void compare_with_bricks();
  void sync_logged_changes();

  /// Files move, or lie in pieces or fragments, or disks are bad: then applications do more of what is different there.
  bool does_more() const {
    const Shape& shape = cluster_.shape();
    return shape.grows || shape.is_sharded || shape.is_dispersed() || shape.has_bad_disks ||
           shape.has_disk_faults();
  }
  /// A change of several pieces of a striped file could be cut short.
  bool may_tear() const { return cluster_.shape().is_striped && !cluster_.is_calm; }
  std::size_t block_bytes() const { return cluster_.volume().block_bytes(); }
  std::uint64_t draw(std::uint64_t bound) { return random_.below(bound); }
  /// A path in the domain.
  std::string path();
  /// One that mostly leads to something, where histories are long or seldom get to what they are for.
  std::string path_there();
  /// Looks the path up. Without a value when it is not there, or nobody knows; what POSIX says of
  /// `step` then was compared with the model.
  std::optional<Session::Place> find(const std::string& path, const Step& step,
                                     const std::string& what);
  /// The same for what must be there.
  std::optional<Session::Place> find_there(const std::string& path, const Step& step,
                                           const std::string& what);
  /// What became of a change that was sent. True when it was done.
  template <class R>
  bool note(const R& outcome, const Step& step, const std::string& what,
            const Step* half = nullptr);
  /// What became of a change of an open or found object.
  template <class R>
  bool note(const R& outcome, const Gfid& gfid, const Step& step, const std::string& what);
  void refused(const Step& step, Errno code, const std::string& what);
  void said(const std::string& what, const Error* error);
  /// An error that says nothing about the file system.
  static bool is_uncertain(Errno code);
  /// Of a change of names: the directory is gone where most bricks are asked by its gfid, and may not be by its name. A kernel
  /// looks the path up again then.
  bool asks_again(Errno code) const { return code == Errno::stale && !cluster_.is_calm; }
  bool may_be_nameless(const Gfid& gfid) const;
  /// A brick drops the lock of a client whose connection breaks. If a rebalance then moves the
  /// file, the client cannot reclaim the lock, and the descriptor must fail.
  bool has_lost_lock(const Gfid& gfid, Errno code) const;

  Cluster& cluster_;
  const std::size_t client_;
  const std::uint64_t owner_;
  std::vector<std::unique_ptr<Domain>>& domains_;
  RandomStream plan_;
  /// Each operation has its own stream, so that its outcome does not change the draws of the next.
  RandomStream random_{0};
  Domain* domain_ = nullptr;    ///< Of the burst.
  Session* session_ = nullptr;  ///< Of the burst.
  std::string user_;
  std::vector<Opened> opened_;
  std::uint64_t numbers_ = 0;
};

template <class R>
bool Worker::note(const R& outcome, const Step& step, const std::string& what, const Step* half) {
  said(what, outcome ? nullptr : &outcome.error());
  if (outcome) {
    domain_->succeeded(step, user_ + " " + what);
  } else if (is_uncertain(outcome.error().code) || asks_again(outcome.error().code)) {
    if (half) domain_->unknown(*half);
    domain_->unknown(step);
  } else {
    refused(step, outcome.error().code, what);
  }
  return outcome.has_value();
}

template <class R>
bool Worker::note(const R& outcome, const Gfid& gfid, const Step& step, const std::string& what) {
  // A brick that was restarted does not know a file any more that has no name.
  if (!outcome && (may_be_nameless(gfid) || has_lost_lock(gfid, outcome.error().code))) {
    said(what, &outcome.error());
    domain_->unknown(step);
    return false;
  }
  return note(outcome, step, what);
}

}  // namespace ashlar::sim
