// performance/sequential-read: reads ahead of a program that reads a file sequentially.
//
// Place     client graph, above write-behind; one child.
// Promise   a read returns data that was requested from the bricks at most a second ago, and after
//           the file's last open, this client's last change of it, the last lock request on any
//           file, and the last reply that showed the file to have changed. O_DIRECT reads, errors
//           and the end of a file always come from the bricks.
// Memory    read-ahead-size for each of at most 16 descriptors.
#include <fcntl.h>

#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "core/xlator.h"
#include "xlators/performance/sequential-read/stream.h"

namespace ashlar::sequential_read {
namespace {

/// More readers than this fill the link without read-ahead.
constexpr std::size_t active_streams_max = 16;
constexpr Nanos block_lifetime = std::chrono::seconds(1);
/// Reads that are faster than this gain nothing from read-ahead.
constexpr Nanos slow_read = std::chrono::microseconds(200);

}  // namespace

class SequentialRead final : public EveryFopXlator<SequentialRead> {
 public:
  struct Options {
    Size window{.bytes = 4 << 20};
    static constexpr auto keys = std::tuple{
        key("ashlar.read-ahead-size", &Options::window, "Bytes that are read ahead of a reader")
            .range(0, 64 << 20)};
  };
  SequentialRead(Setup setup, Options options)
      : EveryFopXlator<SequentialRead>(std::move(setup)), options_(options) {}

  using EveryFopXlator<SequentialRead>::fop;
  Result<Read::Reply> fop(Call& call, Read& op) override;

  /// Discards blocks when the fop ends, which includes those that were requested while it ran.
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    Result<typename F::Reply> reply = next(call, op);
    if (active_.empty()) return reply;
    if constexpr (AnyOf<F, Lk, Lease, CopyFileRange>) {
      discard_all();
    } else if constexpr (AnyOf<F, Lookup, Stat, Fstat>) {
      if (reply) discard_if_changed(reply->stat);
    } else if constexpr (std::same_as<F, Readdirp>) {
      if (reply)
        for (const DirEntry& entry : reply->entries) discard_if_changed(entry.stat);
    } else if constexpr (AnyOf<F, Create, Put>) {
      if (reply) discard_file(reply->stat.gfid);
    } else if (const Inode* inode = target_inode(op)) {
      discard_file(inode->gfid());
    }
    return reply;
  }

  void notify(Xlator& from, const Event& event) override {
    if (const auto* invalidation = std::get_if<CacheInvalidation>(&event))
      discard_file(invalidation->gfid);
    else if (std::holds_alternative<ChildDown>(event))
      discard_all();
    Xlator::notify(from, event);
  }
  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    discard_all();
    return Void{};
  }
  void dump(StateDump& out) const override {
    out.section("xlator.performance.sequential-read." + name());
    out.value("active-streams", active_.size());
    out.value("bytes-read-ahead", bytes_read_ahead_);
    out.value("bytes-served", bytes_served_);
  }

 private:
  void read_ahead(const Call& call, const Read& op, Stream& stream);

  /// A stream that is discarded leaves active_, so the loop runs backwards.
  template <class Predicate>
  void discard_if(Predicate applies) {
    for (std::size_t i = active_.size(); i-- > 0;)
      if (applies(*active_[i])) active_[i]->discard();
  }
  void discard_all() {
    discard_if([](const Stream&) { return true; });
  }
  void discard_file(const Gfid& file) {
    discard_if([&](const Stream& stream) { return stream.file() == file; });
  }
  void discard_if_changed(const Iatt& stat) {
    discard_if([&](const Stream& stream) { return stream.is_outdated_by(stat); });
  }

  Options options_;
  std::vector<Stream*> active_;
  std::uint64_t bytes_read_ahead_ = 0, bytes_served_ = 0;
};

Result<Read::Reply> SequentialRead::fop(Call& call, Read& op) {
  if (options_.window.bytes == 0 || !op.fd || op.fd->is_anonymous() || !op.xdata.empty() ||
      ((op.fd->flags() | static_cast<int>(op.flag)) & O_DIRECT))
    return next(call, op);
  const FdPtr fd = op.fd;
  Stream* stream = fd->slots().get<Stream>(index());
  if (!stream) stream = &fd->slots().put(index(), std::make_unique<Stream>(active_, fd->gfid()));

  const Nanos began = lane().now();
  discard_if([&](const Stream& one) { return one.has_block_before(began - block_lifetime); });
  const std::vector<BlockPtr> blocks = stream->begin_read(op.offset, op.size);
  if (stream->is_active() || active_.size() < active_streams_max) read_ahead(call, op, *stream);

  std::optional<Read::Reply> reply = read_blocks(blocks, op.offset, op.size);
  if (reply) {
    bytes_served_ += op.size;
  } else {
    TRY(reply, next(call, op));
    stream->observe(reply->stat);
  }
  if (lane().now() - began >= slow_read) stream->widen(options_.window.bytes);
  return *std::move(reply);
}

void SequentialRead::read_ahead(const Call& call, const Read& op, Stream& stream) {
  while (BlockPtr block = stream.add_block(lane().now())) {
    bytes_read_ahead_ += block->size;
    Read ahead{.fd = op.fd, .offset = block->offset, .size = block->size, .flag = op.flag};
    nursery_.spawn([this, block = std::move(block), own = call, read = std::move(ahead)]() mutable {
      own.deadline = never;
      // After a failure the program's own read goes to the bricks, and gets the error from there.
      if (Result<Read::Reply> reply = next(own, read)) block->reply = *std::move(reply);
      block->is_done = true;
      block->done.notify_all();
    });
  }
}

}  // namespace ashlar::sequential_read

ASHLAR_XLATOR(ashlar::sequential_read::SequentialRead, "performance/sequential-read")
