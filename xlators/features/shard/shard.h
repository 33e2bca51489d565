// Declares features/shard. The format and the protocols are in docs/internals/sharding.md.
#pragma once

#include <mutex>
#include <shared_mutex>

#include "core/reply_attributes.h"
#include "core/xlator.h"
#include "xlators/features/shard/file_state.h"
#include "xlators/features/shard/removals.h"
#include "xlators/features/shard/size_keeper.h"
#include "xlators/features/shard/store.h"

namespace ashlar::shard {

/// features/shard: stores a large file as many files of a fixed size.
///
/// Place    client graph, above distribute; one child.
/// Promise  callers see one file. An acknowledged write is visible to every client, and any size
///          that a client reads covers all writes acknowledged before.
/// Format   GlusterFS's; see format.h. A file keeps the block size that it was created with. A file
///          that was created without sharding stays whole.
/// Cost     within one block, the same as without sharding. A write that extends the file or
///          allocates space adds 1 round trip.
class Shard final : public EveryFopXlator<Shard> {
 public:
  struct Options {
    Size block_size{.bytes = 64 << 20};
    std::int64_t lru_limit = 16384;
    std::int64_t deletion_rate = 100;
    static constexpr auto keys = std::tuple{
        key("shard-block-size", &Options::block_size, "Size of the blocks of new files")
            .range(4096, 4398046511104.0),
        key("shard-lru-limit", &Options::lru_limit, "Number of cached shard inodes")
            .range(20, 2147483647),
        key("shard-deletion-rate", &Options::deletion_rate, "Shards removed at a time")
            .range(1, 2147483647),
    };
  };
  Shard(Setup setup, Options options);
  ~Shard() override;

  Result<Void> reconfigure(const OptionMap& map) override;
  void notify(Xlator& from, const Event& event) override;
  void dump(StateDump& out) const override;
  void fini() override;

  using EveryFopXlator<Shard>::fop;
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (call.pid == pids::gsyncd) return next(call, op);  // geo-replication copies the raw shards
    TRY_VOID(refuse_own_names(op));
    if constexpr (std::same_as<F, Read>) TRY_VOID(admit_read(call, op.fd, op.offset + op.size));
    if constexpr (std::same_as<F, Seek>) TRY_VOID(admit_read(call, op.fd, UINT64_MAX));
    return handle(call, op);
  }

 private:
  struct OpenFile final : Slot {
    /// For an O_APPEND fd, the child's fd without that flag; else null. See for_callers.
    FdPtr below;
    ledger::LossCount losses_seen = 0;
    bool has_locks = false;                   ///< POSIX locks, which are on block 0.
    bool syncs_at_close = false;              ///< See cluster::request_sync_at_close.
    std::optional<std::int64_t> sync_series;  ///< See sync_base.
  };

  // shard.cc
  template <class F>
  Result<typename F::Reply> handle(Call& call, F& op);
  template <class F>
  Result<Void> refuse_own_names(const F& op) const;
  Result<Void> refuse_own(const Loc& loc) const;
  bool has_locks(const FdPtr& fd) const;
  Result<Void> admit_read(const Call& call, const FdPtr& fd, std::uint64_t end);
  FdPtr below(const FdPtr& fd) const;
  Result<File> file_of(const Call& call, const FdPtr& fd);
  Result<File> file_of(const Call& call, const InodePtr& inode);
  Result<FileStatePtr> state_of(const Call& call, const InodePtr& inode, const FdPtr& fd);
  Result<FileStatePtr> update_state(const Iatt& stat, const Dict& xattrs, std::uint64_t asked);
  FileStatePtr known(const Gfid& gfid) const;
  static void drop_own(Dict& xdata);
  void to_logical_stat(Iatt& stat) const;
  void to_logical_prestat(Iatt& stat) const;
  /// Passes on a fop that concerns only block 0, or no sharded file.
  template <class F>
  Result<typename F::Reply> pass(Call& call, F& op) {
    FdPtr given;
    if constexpr (FdFop<F>) given = std::exchange(op.fd, below(op.fd));
    Result<typename F::Reply> reply = next(call, op);
    if constexpr (FdFop<F>) op.fd = std::move(given);
    if (!reply) return reply;
    if constexpr (requires { reply->prestat; }) to_logical_prestat(reply->prestat);
    if (Iatt* shown = attributes_in(*reply)) to_logical_stat(*shown);
    return reply;
  }
  template <class F>
  Result<StatReply> stat(Call& call, F& op);

  // names.cc
  Result<Lookup::Reply> handle(Call& call, Lookup& op);
  Result<Stat::Reply> handle(Call& call, Stat& op);
  Result<Fstat::Reply> handle(Call& call, Fstat& op);
  Result<Create::Reply> handle(Call& call, Create& op);
  Result<Mknod::Reply> handle(Call& call, Mknod& op);
  Result<Open::Reply> handle(Call& call, Open& op);
  Result<Unlink::Reply> handle(Call& call, Unlink& op);
  Result<Rmdir::Reply> handle(Call& call, Rmdir& op);
  Result<Rename::Reply> handle(Call& call, Rename& op);
  Result<Readdir::Reply> handle(Call& call, Readdir& op);
  Result<Readdirp::Reply> handle(Call& call, Readdirp& op);
  template <class F>
  Result<Readdir::Reply> list(Call& call, F& op);
  Result<bool> holds_shard_directory(const Call& call, const InodePtr& parent);
  FdPtr for_callers(FdPtr fd, std::int32_t flags) const;
  Dict with_sizes(const Dict& xdata) const;
  Result<Removals::Name> begin_removal(const Call& call, const Loc& loc, const Dict& xdata);
  void watch_unmarked(const Removals::Name& name);
  void record_removal(const Removals::Name& name);
  template <class F>
  Result<typename F::Reply> remove_name(Call& call, const F& op, const Loc& loc);

  // attributes.cc
  Result<Setattr::Reply> handle(Call& call, Setattr& op);
  Result<Fsetattr::Reply> handle(Call& call, Fsetattr& op);
  template <class F>
  Result<PrePostReply> set_attributes(Call& call, F& op);
  Result<Getxattr::Reply> handle(Call& call, Getxattr& op);
  Result<Fgetxattr::Reply> handle(Call& call, Fgetxattr& op);
  template <class F>
  Result<DictReply> get_xattr(Call& call, F& op);
  Result<Setxattr::Reply> handle(Call& call, Setxattr& op);
  Result<Fsetxattr::Reply> handle(Call& call, Fsetxattr& op);
  Result<Removexattr::Reply> handle(Call& call, Removexattr& op);
  Result<Fremovexattr::Reply> handle(Call& call, Fremovexattr& op);
  void record_write_time(const Call& call, const File& file);
  void publish_later(const File& file);
  Result<Void> store_times(const InodePtr& inode, const FileStatePtr& state);

  // locations.cc
  Result<DictReply> list_locations(const Call& call, const File& file, std::string_view wanted);

  // data.cc
  Result<Read::Reply> handle(Call& call, Read& op);
  Result<Write::Reply> handle(Call& call, Write& op);
  Result<Void> sync_for_close(Call& call, const File& file, const FdPtr& fd);
  Result<Flush::Reply> handle(Call& call, Flush& op);
  struct Segment {
    Part part;
    Payload data;  ///< Short if a hole or the end of the file follows.
    bool is_read = false;
  };
  Result<Void> read_segments(const Call& call, const File& file, const Read& op,
                             std::vector<Segment>& segments, bool asks_size);
  Result<Payload> read_segment(const Call& call, const File& file, const Read& op,
                               const Part& part);
  Result<std::uint32_t> admit_shard(const Call& call, const File& file, std::uint64_t block,
                                    const SizeKeeper::Hold* held);
  Result<Write::Reply> write_part(const Call& call, const File& file, const Write& op,
                                  const Part& part, std::uint64_t start,
                                  const SizeKeeper::Hold* held, ChangedShards& changed);
  Result<Write::Reply> write_at(const Call& call, const File& file, const Write& op,
                                std::uint64_t offset, const SizeKeeper::Hold* held);
  void after_failed_change(const Call& call, const FdPtr& fd);
  Result<Write::Reply> write(Call& call, Write& op);
  Result<Write::Reply> append(Call& call, const File& file, const Write& op);
  Result<Void> cover_growth(const Call& call, const File& file, std::uint64_t end);

  // copy_range.cc
  class RangeCopy;
  Result<CopyFileRange::Reply> handle(Call& call, CopyFileRange& op);
  Result<CopyFileRange::Reply> copy_range(Call& call, CopyFileRange op, const File& from,
                                          const File& to);

  // check.cc
  Result<Ipc::Reply> handle(Call& call, Ipc& op);

  // sync.cc
  Result<Fsync::Reply> handle(Call& call, Fsync& op);
  ledger::Account& account(const File& file) const {
    return ledger::account_of(*file.inode, *this);
  }
  Result<Void> sync_block(const Call& call, const File& file, const InodePtr& block,
                          bool is_data_only, const Dict& xdata = {});
  Result<Void> run_durable_step(const File& file, const std::function<Result<Void>()>& step);
  Result<Void> sync_size(const Call& call, const File& file);
  Result<Void> sync_attributes(const Call& call, const File& file);
  Result<Void> sync_written(const Call& call, const File& file, const Fsync& op);
  Result<Fsync::Reply> sync_base(Call call, const File& file, Fsync op);
  Result<Fsync::Reply> sync_all(const Call& call, const File& file, const Fsync& op);
  Result<Fsync::Reply> sync_for_all_clients(const Call& call, const File& file, const Fsync& op);
  Result<Void> compare_write_stamp(const Call& call, const File& file, const Fsync& op);
  Result<Void> sync_unasked(Call& call, const File& file, const FdPtr& fd);
  Result<Void> hand_over_writes(Call& call, const File& file, const FdPtr& fd);
  bool announce_writes(const InodePtr& inode, const FileStatePtr& state);
  Result<Void> sync_unknown(const Call& call, const File& file);
  Result<Void> check_truncated(const Call& call, const File& file, const WrittenShard& shard);

  // space.cc
  Result<Truncate::Reply> handle(Call& call, Truncate& op);
  Result<Ftruncate::Reply> handle(Call& call, Ftruncate& op);
  Result<Fallocate::Reply> handle(Call& call, Fallocate& op);
  Result<Discard::Reply> handle(Call& call, Discard& op);
  Result<Zerofill::Reply> handle(Call& call, Zerofill& op);
  Result<Seek::Reply> handle(Call& call, Seek& op);
  Result<std::optional<std::uint64_t>> seek_in(Call& call, const File& file, const Seek& op,
                                               std::uint64_t block);
  Result<Void> check_free_space(const Call& call, const File& file, std::uint64_t bytes);
  Result<Void> check_quota(const Call& call, const File& file, std::uint64_t offset,
                           std::uint64_t end);
  template <class F>
  Result<PrePostReply> truncate_file(Call& call, F& op, const File& file);
  template <class F>
  Result<PrePostReply> truncate_locked(Call call, const F& op, const File& file);
  Result<Void> clear_tail(const Call& call, const File& file);
  Result<Void> clear_tail_before(const Call& call, const File& file, std::uint64_t offset);
  /// Runs a change that can extend the file under the size lock, so that the gap up to `offset`
  /// reads as zeros. The caller has called clear_tail_before(), and holds no lock. That call went
  /// by the cached size, and another client may have truncated the file.
  template <class Work>
  std::invoke_result_t<Work, const SizeKeeper::Hold&> with_clear_tail(const Call& call,
                                                                      const File& file,
                                                                      std::uint64_t offset,
                                                                      Work work) {
    using Outcome = std::invoke_result_t<Work, const SizeKeeper::Hold&>;
    std::shared_lock shared(file.state->data);
    bool must_clear = false;
    const auto attempt = [&](const SizeKeeper::Hold& held) -> Outcome {
      if (offset > 0) TRY_VOID(sizes_.ensure_size_known(call, file));
      must_clear = file.state->may_expose_tail(offset);
      if (must_clear && shared.owns_lock()) return raise(Errno::again);
      if (must_clear) TRY_VOID(clear_tail(held.guard(call), file));
      return work(held);
    };
    Outcome outcome = sizes_.with_lock(call, file, attempt);
    if (!must_clear) return outcome;
    shared.unlock();
    const std::lock_guard alone(file.state->data);
    return sizes_.with_lock(call, file, attempt);
  }
  template <class F>
  Result<PrePostReply> truncate_base(Call call, F op, const File& file, std::uint64_t size);
  Result<std::int64_t> truncate_shards(const Call& call, const File& file, std::uint64_t size,
                                       std::uint64_t last);
  template <class F>
  Result<PrePostReply> change_range(Call& call, F& op, bool keeps_size);
  template <class F>
  Result<PrePostReply> change_locked_range(const Call& call, const F& op, const File& file,
                                           bool keeps_size, const SizeKeeper::Hold& held);
  template <class F>
  Result<std::optional<PrePostReply>> change_part(const Call& call, const File& file, const F& op,
                                                  const Part& part, const SizeKeeper::Hold& held,
                                                  ChangedShards& changed);

  Options options_;
  Store store_;
  SizeKeeper sizes_;
  Removals removals_;
  /// A brick has no conditional rename, so renames go without the condition until this time.
  Nanos unconditional_until_{0};
};

}  // namespace ashlar::shard
