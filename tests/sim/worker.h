#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/model.h"
#include "tests/sim/session.h"

namespace ashlar::sim {

/// An application on one of the clients. It acts on one domain at a time, which it has for itself
/// meanwhile unless the domain is raced, and tells the domain's model what came of it. Some of its
/// files stay open from one burst to the next.
class Worker {
 public:
  Worker(Cluster& cluster, std::size_t client, std::uint64_t owner, Domains& domains)
      : cluster_(cluster),
        client_(client),
        owner_(owner),
        domains_(domains),
        plan_(cluster.streams().workload.fork()) {}

  void run(int bursts);
  /// Closes the files that have stayed open.
  void finish();

 private:
  struct Opened {
    OpenFilePtr open;
    Gfid gfid;
    std::string what;
    bool is_appending = false;
    bool is_locked = false;  ///< It has, or may have, the lock.
    bool had_lock = false;
    bool has_late_writes = false;  ///< Buffered after another owner had got its lock.
    bool had_lost_writes = false;  ///< Its writes were failing when it was closed.
    const FdPtr& fd() const { return open->fd; }
    bool appends() const { return is_appending; }
  };
  struct Operation {
    void (Worker::*act)();
    std::uint64_t weight;
  };

  void burst(Domain& domain, RandomStream random);
  void resume_files();
  void close_flushed(const Opened& file);
  void call(Process& process, const std::function<void()>& action);
  void drop_lost_files();
  bool may_see_old_attributes() const;
  void populate();
  void act();
  void make_file() { make(free_path(), false); }
  void make_directory() { make(free_path(), true); }
  void make(const std::string& path, bool is_dir);
  void make_special();
  void unlink();
  bool note_unlink(const Session::Place& place, const Step& step, const std::string& path);
  void rmdir();
  void rename_any();
  void rename(const std::string& from, const std::string& to);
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
  void fsync(Opened& file);
  void write(Opened& file, std::size_t block);
  void write_several(Opened& file);
  void write_all(Opened& file);
  void append(Opened& file);
  Result<Write::Reply> send_write(Opened& file, std::size_t block, std::uint64_t number,
                                  std::size_t blocks = 1);
  void note_write(Opened& file, const Session::BlockWrite& write);
  /// parts  what a failure may leave of the write
  void note_write(Opened& file, const Result<Write::Reply>& outcome, const Step& step,
                  std::vector<Step> parts, const std::string& what);
  void note_flush(Opened& file, const Result<Void>& outcome, const std::string& what);
  void clear(const Opened& file);
  void lock(Opened& file);
  void unlock(Opened& file);
  void adopt(FdPtr fd, const std::string& path);
  void close(Opened& file);
  void close_most();
  void await_last_request();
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
  void copy(const FdPtr& from, const Object& source, Opened& to, CopiedBlocks range);
  // worker_delegations.cc
  void acquire_directories();
  void extract_files();
  void save_files();
  bool write_new_file(const std::string& path);
  void compare_with_bricks();
  void sync_logged_changes();
  void doubt_refused_changes();

  /// A change of several pieces of a striped file could be cut short.
  bool may_tear() const { return cluster_.shape().is_striped && !cluster_.is_calm; }
  std::size_t block_bytes() const { return cluster_.volume().block_bytes(); }
  std::uint64_t draw(std::uint64_t bound) { return random_.below(bound); }
  /// A path in the domain.
  std::string path();
  /// One that nearly always leads to an object that `fits`, if the model has such an object.
  std::string path_there(bool (*fits)(const Object&) = nullptr);
  std::string file_path() {
    return path_there([](const Object& one) { return !one.is_dir && !one.is_link; });
  }
  /// One that is mostly free, and in a directory that exists.
  std::string free_path();
  /// Looks the path up, and tells the model nothing.
  std::optional<Session::Place> find_quietly(const std::string& path);
  /// Checks the answer of a lookup, which also fixes the outcome of a change of that name in doubt.
  void note_lookup(const std::string& path, const Session::Place& place);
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
  bool note(const R& outcome, const Gfid& gfid, const Step& step, const std::string& what,
            bool has_fd = false);
  void refused(const Step& step, Errno code, const std::string& what);
  void said(const std::string& what, const Error* error);
  /// Reports what must not happen unless other workers use the domain at the same time.
  template <class... Args>
  void wrong(fmt::format_string<Args...> format, Args&&... args) {
    if (!domain_->is_raced()) cluster_.trace().wrong(format, std::forward<Args>(args)...);
  }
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
  Domains& domains_;
  RandomStream plan_;
  /// Each operation has its own stream, so that its outcome does not change the draws of the next.
  RandomStream random_{0};
  Domain* domain_ = nullptr;    ///< Of the burst.
  Session* session_ = nullptr;  ///< Of the operation.
  std::string user_;
  std::string failed_changes_;  ///< Session::failed_logged_changes() at the last result.
  std::vector<Opened> opened_;
  std::map<std::string, std::vector<Opened>> kept_;  ///< Between bursts, by the domain's name.
  std::shared_ptr<Process> process_;                 ///< That has the files open.
  bool has_failed_lookup_ = false;                   ///< In this operation.
  std::uint64_t numbers_ = 0, bursts_ = 0;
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
bool Worker::note(const R& outcome, const Gfid& gfid, const Step& step, const std::string& what,
                  bool has_fd) {
  if (!outcome) cluster_.interrupted_files.insert(gfid);
  // A request without a descriptor does not reach a file that has no name.
  const bool may_be_gone = !has_fd && may_be_nameless(gfid);
  if (!outcome && (may_be_gone || has_lost_lock(gfid, outcome.error().code))) {
    said(what, &outcome.error());
    domain_->unknown(step);
    return false;
  }
  return note(outcome, step, what);
}

}  // namespace ashlar::sim
