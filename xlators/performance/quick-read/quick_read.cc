// performance/quick-read: fetches small files with their lookup, and serves reads from memory.
//
// Place     client graph, one child.
// Promise   a reader gets what the file held at most cache-timeout ago, and every change that this
//           client made to it. After a lock, or a lookup without may-be-old (one accompanies every
//           open), it gets what the file held at that moment. After cache-timeout, the same mtime,
//           ctime and size revalidate a content. The kernel has to check read permission, because a
//           brick returns the content to any caller that may look up the file.
// Cost      a read of a cached file: no round trip and no copy. A read from the start of a small,
//           uncached file through a read-only fd: one round trip, which fetches the whole file.
// Memory    cache-size for the contents, 100 bytes for each regular file, 768 KiB for names.
#include <fcntl.h>

#include "contents.h"
#include "core/xlator.h"
#include "name_hints.h"
#include "protocol/fops/effects.h"
#include "protocol/fops/gone.h"
#include "protocol/fops/server_clock.h"

namespace ashlar {
namespace {

/// The flags of a cache invalidation that may mean changed data: size, times, forget, explicit
/// lookup and all attributes.
constexpr std::uint32_t data_flags = 0x8 | 0x10 | 0x100 | 0x1000 | 0x2000;

template <class F>
concept SetsAttributes = AnyOf<F, Setattr, Fsetattr>;
template <class F>
concept ShowsAttributes = SetsAttributes<F> || requires(typename F::Reply reply) { reply.stat; };
/// Fops that may replace an existing file.
template <class F>
concept MakesFile = AnyOf<F, Create, Put>;

}  // namespace

class QuickRead final : public EveryFopXlator<QuickRead> {
 public:
  struct Options {
    Size cache_size{.bytes = 128 << 20};
    Size file_size_max{.bytes = 64 << 10};
    std::int64_t timeout_s = 1;
    bool hears_upcalls = false;
    bool compares_ctime = false;
    bool pass_through = false;
    static constexpr auto keys = std::tuple{
        key("cache-size", &Options::cache_size, "Memory for contents"),
        key("max-file-size", &Options::file_size_max, "Larger files are not kept")
            .range(0, 1000 << 10),
        key("cache-timeout", &Options::timeout_s, "Seconds before cached content is revalidated")
            .range(0, 1e9),
        key("quick-read-cache-invalidation", &Options::hears_upcalls,
            "Ignored: upcalls always drop cached content"),
        key("ctime-invalidation", &Options::compares_ctime,
            "Ignored: a new ctime always drops cached content"),
        key("pass-through", &Options::pass_through, "Do nothing"),
    };
  };

  QuickRead(Setup setup, Options options)
      : EveryFopXlator<QuickRead>(std::move(setup)),
        options_(options),
        contents_(limits_of(options)) {}

  using EveryFopXlator<QuickRead>::fop;
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Read::Reply> fop(Call& call, Read& op) override;
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override;
  /// A whole small file is cheaper to read here and to write than to clone, which locks both files.
  Result<CopyFileRange::Reply> fop(Call& call, CopyFileRange& op) override {
    const KnownFile* source = op.from ? known(*op.from->inode()) : nullptr;
    if (source && source->size() == op.size && contents_.may_be_kept(op.size))
      return raise(Errno::xdev);
    return every(call, op);
  }
  /// The previous holder of the lock may have changed any file through another client.
  Result<Lk::Reply> fop(Call& call, Lk& op) override {
    Result<Lk::Reply> reply = next(call, op);
    if (op.flock.type != Flock::unlock) contents_.expire_all(lane().now());
    return reply;
  }
  /// The holder of a lease gets no recall for a change that preceded the grant.
  Result<Lease::Reply> fop(Call& call, Lease& op) override {
    Result<Lease::Reply> reply = next(call, op);
    contents_.expire_all(lane().now());
    return reply;
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (const Effects effects = effects_of(op); effects.data && effects.object) {
      const Change change(*this, InodePtr(effects.object));
      return next(call, op);
    }
    if constexpr (!ShowsAttributes<F>) {
      return next(call, op);
    } else {
      const Query query = ask(false);
      Result<typename F::Reply> reply = next(call, op);
      if (!reply) return reply;
      if constexpr (SetsAttributes<F>)
        observe(reply->poststat, query);
      else
        observe(reply->stat, query);
      if constexpr (MakesFile<F>) record_created(op.loc, reply->stat);
      if constexpr (AnyOf<F, Rename, Link>) hints_.record(op.to, reply->stat.gfid);
      return reply;
    }
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    contents_.set_limits(limits_of(options_));
    return Void{};
  }
  void notify(Xlator& from, const Event& event) override;
  void dump(StateDump& out) const override;

 private:
  /// Marks a file as being changed by this client while the object exists.
  class Change {
   public:
    Change(QuickRead& owner, InodePtr inode) : owner_(owner), inode_(std::move(inode)) {
      owner_.contents_.change_began(owner_.known_or_new(*inode_));
    }
    ~Change() {
      // The slot is missing once the graph has dropped the slots of all its inodes.
      if (KnownFile* file = owner_.known(*inode_)) owner_.contents_.change_ended(*file);
    }
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;

   private:
    QuickRead& owner_;
    const InodePtr inode_;
  };

  static Contents::Limits limits_of(const Options& options) {
    return {.bytes = options.pass_through ? 0 : options.cache_size.bytes,
            .file_bytes = options.file_size_max.bytes,
            .timeout = std::chrono::seconds(options.timeout_s)};
  }
  KnownFile* known(const Inode& inode) const {
    return const_cast<Inode&>(inode).slots().get<KnownFile>(index());
  }
  KnownFile& known_or_new(Inode& inode) {
    if (KnownFile* file = known(inode)) return *file;
    return inode.slots().put(index(), std::make_unique<KnownFile>(contents_));
  }
  InodePtr find_inode(const Gfid& gfid) {
    return gfid.is_null() ? InodePtr() : inodes().find(gfid);
  }
  Query ask(bool names_inode) const {
    return {.asked = lane().now(),
            .wall = server_time(inodes(), lane()),
            .change = contents_.last_change(),
            .names_inode = names_inode};
  }
  void observe(const Iatt& stat, const Query& query) {
    if (!stat.is_regular()) return;
    if (const InodePtr inode = find_inode(stat.gfid))
      if (KnownFile* file = known(*inode)) contents_.observe(*file, stat, query);
  }

  void record_created(const Loc& loc, const Iatt& stat) {
    if (!stat.is_valid()) return;
    hints_.record(loc, stat.gfid);
    const InodePtr inode = inodes().intern(stat);
    contents_.changed(&known_or_new(*inode));
  }

  bool wants_content(const InodePtr& inode, bool may_be_old) const;
  Result<Lookup::Reply> look(Call& call, Lookup& op, bool wants);
  void take(Lookup::Reply& reply, bool wants, const Query& query);
  KnownFile* fresh_file(Call& call, const InodePtr& inode, bool may_ask, bool from_start);
  bool may_fetch(const KnownFile& file, bool from_start) const;
  void fetch(Call& call, const InodePtr& inode);
  static Read::Reply serve(const IoBuf& bytes, const Iatt& stat, const Read& op);

  Options options_;
  Contents contents_;
  NameHints hints_;
  std::uint64_t hits_ = 0, misses_ = 0, fetches_ = 0;
};

// --- Lookups ------------------------------------------------------------------------------------

bool QuickRead::wants_content(const InodePtr& inode, bool may_be_old) const {
  if (options_.pass_through || options_.file_size_max.bytes == 0 || options_.timeout_s == 0)
    return false;
  if (!inode) return true;
  if (inode->type() != 0 && inode->type() != S_IFREG) return false;
  const KnownFile* file = known(*inode);
  if (!file) return true;
  if (file->size() && !contents_.may_be_kept(*file->size())) return false;
  if (contents_.can_be_confirmed(*file)) return false;
  // The attributes of a recently changed file do not prove that its content is the same.
  return !may_be_old || !contents_.is_fresh(*file, lane().now());
}

Result<Lookup::Reply> QuickRead::fop(Call& call, Lookup& op) {
  // A translator above wants the content for itself, so pass the lookup through.
  if (op.xdata.contains(keys::content)) return next(call, op);
  const InodePtr inode = op.loc.inode ? op.loc.inode : find_inode(hints_.find(op.loc));
  const bool wants = wants_content(inode, op.xdata.contains(lookup_keys::may_be_old));
  const KnownFile* file = inode ? known(*inode) : nullptr;
  if (!wants || op.loc.inode || !file || !file->is_changed_here()) return look(call, op, wants);
  // Adding the guessed inode makes write-behind order the lookup after this client's writes.
  Lookup guess = op;
  guess.loc.inode = inode;
  Result<Lookup::Reply> reply = look(call, guess, wants);
  if (reply || reply.error() != Errno::stale) return reply;
  return look(call, op, wants);
}

Result<Lookup::Reply> QuickRead::look(Call& call, Lookup& op, bool wants) {
  if (wants) op.xdata.set_uint(keys::content, options_.file_size_max.bytes);
  const Query query = ask(op.loc.inode != nullptr);
  Result<Lookup::Reply> reply = next(call, op);
  if (wants) op.xdata.erase(keys::content);
  if (!reply) return reply;
  hints_.record(op.loc, reply->stat.gfid);
  take(*reply, wants, query);
  return reply;
}

void QuickRead::take(Lookup::Reply& reply, bool wants, const Query& query) {
  if (options_.pass_through || !reply.stat.is_valid() || !reply.stat.is_regular()) return;
  const InodePtr inode = inodes().intern(reply.stat);
  KnownFile& file = known_or_new(*inode);
  contents_.observe(file, reply.stat, query);
  if (!wants) return;
  if (!contents_.can_be_confirmed(file)) contents_.drop(file);
  if (const auto content = reply.xdata.get_bytes(keys::content)) {
    contents_.keep(file, reply.stat, *content, query);
    reply.xdata.erase(keys::content);
  } else if (contents_.may_be_kept(reply.stat.size)) {
    file.is_withheld = true;
  }
}

Result<Readdirp::Reply> QuickRead::fop(Call& call, Readdirp& op) {
  const Query query = ask(false);
  Result<Readdirp::Reply> reply = next(call, op);
  if (!reply || options_.pass_through) return reply;
  for (const DirEntry& entry : reply->entries) {
    // Record which files are small, because the kernel will read them without another lookup.
    if (!entry.stat.is_valid() || !entry.stat.is_regular()) continue;
    if (contents_.may_be_kept(entry.stat.size))
      contents_.observe(known_or_new(*inodes().intern(entry.stat)), entry.stat, query);
    else
      observe(entry.stat, query);
  }
  return reply;
}

// --- Reads --------------------------------------------------------------------------------------

Result<Read::Reply> QuickRead::fop(Call& call, Read& op) {
  const int flags = op.fd ? op.fd->flags() | static_cast<int>(op.flag) : O_DIRECT;
  if (options_.pass_through || flags & O_DIRECT) return every(call, op);
  const bool may_ask = (op.fd->flags() & O_ACCMODE) == O_RDONLY;
  if (KnownFile* file = fresh_file(call, op.fd->inode(), may_ask, op.offset == 0)) {
    ++hits_;
    const Content& content = *file->content();
    contents_.record_read(content);
    return serve(content.bytes, content.stat, op);
  }
  ++misses_;
  return every(call, op);
}

/// Returns the file if its content is fresh, and may suspend to fetch it. Returns null if the read
/// has to go to the child.
KnownFile* QuickRead::fresh_file(Call& call, const InodePtr& inode, bool may_ask, bool from_start) {
  KnownFile* file = known(*inode);
  // The first lookup may confirm an old content. If it does not, the second fetches a new one.
  for (int trips = 0; file; ++trips) {
    if (contents_.is_fresh(*file, lane().now())) return file;
    if (trips == 2 || !may_ask || !may_fetch(*file, from_start)) break;
    fetch(call, inode);
    file = known(*inode);
  }
  return nullptr;
}

/// A lookup costs one round trip, where an open and a read cost two.
bool QuickRead::may_fetch(const KnownFile& file, bool from_start) const {
  if (options_.timeout_s == 0 || file.is_fetching || file.is_withheld) return false;
  if (contents_.can_be_confirmed(file)) return true;
  return from_start && file.size() && contents_.may_be_kept(*file.size());
}

void QuickRead::fetch(Call& call, const InodePtr& inode) {
  known(*inode)->is_fetching = true;
  ++fetches_;
  Lookup lookup{.loc = Loc::of(inode)};
  const Result<Lookup::Reply> found = fop(call, lookup);
  KnownFile* file = known(*inode);
  if (!file) return;
  file->is_fetching = false;
  // The file is unlinked. The fd may still work, and later reads need not repeat the lookup.
  if (!found && is_gone(found.error())) file->is_withheld = true;
}

Read::Reply QuickRead::serve(const IoBuf& bytes, const Iatt& stat, const Read& op) {
  const std::uint64_t start = std::min<std::uint64_t>(op.offset, bytes.size());
  const std::uint64_t size = std::min<std::uint64_t>(op.size, bytes.size() - start);
  Read::Reply reply{.stat = stat, .at_end = start + size == bytes.size()};
  if (size > 0) reply.data.append(bytes.slice(start, size));
  return reply;
}

// --- Events and statedump -----------------------------------------------------------------------

void QuickRead::notify(Xlator& from, const Event& event) {
  if (std::holds_alternative<ChildDown>(event)) contents_.expire_all(lane().now());
  if (const auto* invalidation = std::get_if<CacheInvalidation>(&event);
      invalidation && invalidation->flags & data_flags) {
    const InodePtr inode = find_inode(invalidation->gfid);
    contents_.changed(inode ? known(*inode) : nullptr);
  }
  Xlator::notify(from, event);
}

void QuickRead::dump(StateDump& out) const {
  out.section("xlator.performance.quick-read." + name());
  out.value("max_file_size", options_.file_size_max.bytes);
  out.value("cache_timeout", options_.timeout_s);
  out.value("total_files_cached", contents_.files());
  out.value("total_cache_used", contents_.bytes());
  out.value("cache-hit", hits_);
  out.value("cache-miss", misses_);
  out.value("fetches", fetches_);
}

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::QuickRead, "performance/quick-read")
