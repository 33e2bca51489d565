// The shards pass of the volume check (docs/internals/volume-check.md).
#pragma once

#include <optional>
#include <vector>

#include "protocol/check/lost_found.h"
#include "protocol/check/messages.h"
#include "xlators/features/shard/removals.h"

namespace ashlar::shard {

/// Serves one request of the check: lists a range of shards, or examines and repairs a suspect. All
/// methods may suspend.
class ShardCheck {
 public:
  ShardCheck(Xlator& owner, Store& store, Removals& removals, std::string size_domain, Call call)
      : owner_(owner),
        volume_(*owner.children().front()),
        store_(store),
        removals_(removals),
        size_domain_(std::move(size_domain)),
        call_(std::move(call)) {}

  Result<Ipc::Reply> serve(const Ipc& op);

 private:
  struct Block {
    std::uint64_t index = 0;
    Iatt stat;
    std::uint64_t valid_bytes = 0;  ///< The bytes at its beginning that are part of the file.
  };
  /// A file whose size is wrong.
  struct Survey {
    Iatt base;
    std::optional<std::uint64_t> block_size;
    std::optional<Sizes> sizes;
    bool is_open = false;
    /// With valid sizes, the blocks that have data beyond the end. Otherwise all blocks.
    std::vector<Block> blocks = {};

    bool has_valid_size() const { return sizes && sizes->size <= INT64_MAX; }
    bool is_valid() const { return block_size && has_valid_size() && sizes->blocks <= INT64_MAX; }
    bool is_same(const Survey& other) const;
  };

  Result<fsck::ShardsReply> list(const fsck::ShardsRequest& request);
  Result<std::vector<fsck::Suspect>> screen(const Gfid& file, std::vector<std::uint64_t> shards);
  Result<std::optional<Lookup::Reply>> find(const Loc& loc);
  Loc shard_loc(const Gfid& file, std::uint64_t index) const;

  Result<fsck::Verdict> examine_orphan(const fsck::Examination& request);
  Result<bool> has_marker_for(const Gfid& file, std::uint64_t index);

  Result<std::optional<Survey>> survey(const Gfid& file, const std::vector<std::uint64_t>& shards);
  Result<fsck::Verdict> examine_size(const fsck::Examination& request);
  Result<fsck::Verdict> examine_size_locked(const fsck::Examination& request, const Survey& seen);
  Result<Sizes> recompute(const Survey& file);
  Result<fsck::Verdict> save_excess(const Survey& file, fsck::Finding finding);
  Result<Void> remove_excess(const Survey& file);
  Result<Void> add_to_sizes(const Survey& file, const Sizes& difference);
  fsck::FileRange excess_of(const Block& block) const;

  Xlator& owner_;
  Xlator& volume_;  ///< Distribute.
  Store& store_;
  Removals& removals_;
  const std::string size_domain_;
  const Call call_;
};

}  // namespace ashlar::shard
