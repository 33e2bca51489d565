// performance/quick-read: small files come whole with their lookup, and are read from memory.
//
// Place     client graph, one child; above open-behind, so that such a file need not be opened.
// Promise   a reader gets what the file held at most cache-timeout ago, and every change that this
//           mount made to it. After a lock, or a lookup without may-be-old (one accompanies every
//           open), it gets what the file held at that moment. A content is believed for
//           cache-timeout; after that, attributes that show the same mtime, ctime and size make
//           it fresh again. Read permission is the kernel's to check: a brick gives the content to
//           whoever may look the file up.
// Cost      a read of a cached file: none, and no copy. Of one that is small but not cached, from
//           its start and through an fd for reading: one round trip, which brings it all.
// Memory    cache-size for the contents, 100 bytes for each regular file, 768 KiB for names.
// source    `spec/cluster.md` §7.7
#include <fcntl.h>

#include "contents.h"
#include "core/xlator.h"
#include "name_hints.h"
#include "protocol/inode_keys.h"
#include "protocol/lookup_keys.h"

namespace ashlar {
namespace {

/// Flags of a cache invalidation that may mean other data (`spec/wire.md` §7.2): size, times,
/// forget, explicit lookup, all attributes.
constexpr std::uint32_t data_flags = 0x8 | 0x10 | 0x100 | 0x1000 | 0x2000;

template <class F>
concept ChangesData =
    AnyOf<F, Write, Truncate, Ftruncate, Fallocate, Discard, Zerofill, CopyFileRange>;
template <class F>
concept SetsAttributes = AnyOf<F, Setattr, Fsetattr>;
template <class F>
concept ShowsAttributes = SetsAttributes<F> || requires(typename F::Reply reply) { reply.stat; };
/// May replace what was there under the name.
template <class F>
concept MakesFile = AnyOf<F, Create, Put>;

template <class F>
bool changes_data(const F& op) {
  if constexpr (SetsAttributes<F>)
    return op.valid & setattr_valid::size;
  else if constexpr (std::same_as<F, Open>)
    return op.flags & O_TRUNC;
  else
    return ChangesData<F>;
}

/// The file that a fop may change; the caller holds it while the fop runs.
template <class F>
InodePtr changed_inode(const F& op) {
  if constexpr (std::same_as<F, CopyFileRange>)
    return op.to ? op.to->inode() : InodePtr();
  else
    return InodePtr(target_inode(op));
}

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
        key("cache-timeout", &Options::timeout_s, "Seconds for which a content is believed")
            .range(0, 1e9),
        key("quick-read-cache-invalidation", &Options::hears_upcalls,
            "Upcalls drop contents; they do so anyway"),
        key("ctime-invalidation", &Options::compares_ctime,
            "A new ctime drops a content; it does so anyway"),
        key("pass-through", &Options::pass_through, "Do nothing"),
    };
  };

  QuickRead(Setup setup, Options options)
      : EveryFopXlator<QuickRead>(std::move(setup)),
        options_(options),
        contents_(limits_of(options)) {}

  using EveryFopXlator<QuickRead>::fop;
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Open::Reply> fop(Call& call, Open& op) override;
  Result<Read::Reply> fop(Call& call, Read& op) override;
  Result<Fstat::Reply> fop(Call& call, Fstat& op) override;
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override;
  /// Whoever had the lock before may have changed any file, through another mount.
  Result<Lk::Reply> fop(Call& call, Lk& op) override {
    Result<Lk::Reply> reply = next(call, op);
    if (op.flock.type != Flock::unlock) contents_.doubt_all(lane().now());
    return reply;
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (changes_data(op)) {
      if (const InodePtr inode = changed_inode(op)) {
        const Change change(*this, inode);
        return next(call, op);
      }
    }
    if constexpr (!ShowsAttributes<F>) {
      return next(call, op);
    } else {
      const Question question = ask(false);
      Result<typename F::Reply> reply = next(call, op);
      if (!reply) return reply;
      if constexpr (SetsAttributes<F>)
        see(reply->poststat, question);
      else
        see(reply->stat, question);
      if constexpr (MakesFile<F>) note_made(op.loc, reply->stat);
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
  /// What an fd was opened with.
  struct Kept final : Slot {
    explicit Kept(const Content& content) : bytes(content.bytes), stat(content.stat) {}
    IoBuf bytes;
    Iatt stat;
  };
  /// While it lives, this mount changes the file.
  class Change {
   public:
    Change(QuickRead& owner, InodePtr inode) : owner_(owner), inode_(std::move(inode)) {
      owner_.contents_.change_began(owner_.known_or_new(*inode_));
    }
    ~Change() {
      // Without it the graph has dropped all that its inodes carried.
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
  Question ask(bool names_inode) const {
    return {.asked = lane().now(),
            .wall = lane().wall_time(),
            .change = contents_.last_change(),
            .names_inode = names_inode};
  }
  void see(const Iatt& stat, const Question& question) {
    if (!stat.is_regular()) return;
    if (const InodePtr inode = find_inode(stat.gfid))
      if (KnownFile* file = known(*inode)) contents_.see(*file, stat, question);
  }

  void note_made(const Loc& loc, const Iatt& stat) {
    if (!stat.is_valid()) return;
    hints_.note(loc, stat.gfid);
    const InodePtr inode = inodes().intern(stat);
    contents_.changed(&known_or_new(*inode));
  }

  bool wants_content(const InodePtr& inode, bool may_be_old) const;
  Result<Lookup::Reply> look(Call& call, Lookup& op, bool wants);
  void take(Lookup::Reply& reply, bool wants, const Question& question);
  KnownFile* bring(Call& call, const InodePtr& inode, bool may_ask, bool from_start);
  bool may_fetch(const KnownFile& file, bool from_start) const;
  void fetch(Call& call, const InodePtr& inode);
  static Read::Reply serve(const IoBuf& bytes, const Iatt& stat, const Read& op);
  /// What the fd can be served from when the file is gone; null: the fop has another outcome, or it has none.
  template <class Reply>
  const Kept* kept_for(const Result<Reply>& outcome, const FdPtr& fd) const {
    const bool is_gone =
        !outcome && (outcome.error() == Errno::noent || outcome.error() == Errno::stale);
    const Kept* kept = is_gone && fd ? fd->slots().get<Kept>(index()) : nullptr;
    // The lookup that accompanied the open may have found a newer version.
    const KnownFile* file = kept ? known(*fd->inode()) : nullptr;
    return file && kept->stat.ctime < file->newest_ctime() ? nullptr : kept;
  }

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
  // Whoever asks for it above gets it as if nobody were here.
  if (op.xdata.contains(keys::content)) return next(call, op);
  const InodePtr inode = op.loc.inode ? op.loc.inode : find_inode(hints_.find(op.loc));
  const bool wants = wants_content(inode, op.xdata.contains(lookup_keys::may_be_old));
  const KnownFile* file = inode ? known(*inode) : nullptr;
  if (!wants || op.loc.inode || !file || !file->is_changed_here()) return look(call, op, wants);
  // Named, the lookup comes after our writes. That the name leads to that file is a guess.
  Lookup guess = op;
  guess.loc.inode = inode;
  Result<Lookup::Reply> reply = look(call, guess, wants);
  if (reply || reply.error() != Errno::stale) return reply;
  return look(call, op, wants);
}

Result<Lookup::Reply> QuickRead::look(Call& call, Lookup& op, bool wants) {
  if (wants) op.xdata.set_uint(keys::content, options_.file_size_max.bytes);
  const Question question = ask(op.loc.inode != nullptr);
  Result<Lookup::Reply> reply = next(call, op);
  if (wants) op.xdata.erase(keys::content);
  if (!reply) return reply;
  hints_.note(op.loc, reply->stat.gfid);
  take(*reply, wants, question);
  return reply;
}

void QuickRead::take(Lookup::Reply& reply, bool wants, const Question& question) {
  if (options_.pass_through || !reply.stat.is_valid() || !reply.stat.is_regular()) return;
  const InodePtr inode = inodes().intern(reply.stat);
  KnownFile& file = known_or_new(*inode);
  contents_.see(file, reply.stat, question);
  if (!wants) return;
  if (!contents_.can_be_confirmed(file)) contents_.drop(file);
  if (const auto content = reply.xdata.get_bytes(keys::content)) {
    contents_.keep(file, reply.stat, *content, question);
    reply.xdata.erase(keys::content);
  } else if (contents_.may_be_kept(reply.stat.size)) {
    file.is_withheld = true;
  }
}

Result<Readdirp::Reply> QuickRead::fop(Call& call, Readdirp& op) {
  const Question question = ask(false);
  Result<Readdirp::Reply> reply = next(call, op);
  if (!reply || options_.pass_through) return reply;
  for (const DirEntry& entry : reply->entries) {
    // That a file is small is worth knowing: the kernel will not look it up before it reads it.
    if (!entry.stat.is_valid() || !entry.stat.is_regular()) continue;
    if (contents_.may_be_kept(entry.stat.size))
      contents_.see(known_or_new(*inodes().intern(entry.stat)), entry.stat, question);
    else
      see(entry.stat, question);
  }
  return reply;
}

// --- Reads --------------------------------------------------------------------------------------

Result<Read::Reply> QuickRead::fop(Call& call, Read& op) {
  const int flags = op.fd ? op.fd->flags() | static_cast<int>(op.flag) : O_DIRECT;
  if (options_.pass_through || flags & O_DIRECT) return every(call, op);
  const bool may_ask = (op.fd->flags() & O_ACCMODE) == O_RDONLY;
  if (KnownFile* file = bring(call, op.fd->inode(), may_ask, op.offset == 0)) {
    ++hits_;
    const Content& content = *file->content();
    contents_.note_read(content);
    return serve(content.bytes, content.stat, op);
  }
  ++misses_;
  Result<Read::Reply> reply = every(call, op);
  if (const Kept* kept = kept_for(reply, op.fd)) return serve(kept->bytes, kept->stat, op);
  return reply;
}

/// With the content here, open-behind need not open the file at the bricks. Somebody elsewhere may remove it then,
/// as for them nobody has it open: the fd keeps the content.
Result<Open::Reply> QuickRead::fop(Call& call, Open& op) {
  const bool only_reads = (op.flags & (O_ACCMODE | O_TRUNC | O_DIRECT)) == O_RDONLY;
  if (options_.pass_through || !only_reads || !op.loc.inode) return every(call, op);
  const KnownFile* file = known(*op.loc.inode);
  if (!file || !contents_.is_fresh(*file, lane().now())) return every(call, op);
  auto kept = std::make_unique<Kept>(*file->content());
  op.xdata.set_uint(open_keys::content_is_here, 1);
  Result<Open::Reply> reply = every(call, op);
  op.xdata.erase(open_keys::content_is_here);
  if (reply && reply->fd) reply->fd->slots().put(index(), std::move(kept));
  return reply;
}

Result<Fstat::Reply> QuickRead::fop(Call& call, Fstat& op) {
  Result<Fstat::Reply> reply = every(call, op);
  const Kept* kept = kept_for(reply, op.fd);
  if (!kept) return reply;
  Fstat::Reply last{.stat = kept->stat};
  last.stat.nlink = 0;
  return last;
}

/// A file with a fresh content, which it may have to ask for. Null: the file must be read. Suspends then.
KnownFile* QuickRead::bring(Call& call, const InodePtr& inode, bool may_ask, bool from_start) {
  KnownFile* file = known(*inode);
  // One trip for attributes that may confirm an old content; another one when they do not.
  for (int trips = 0; file; ++trips) {
    if (contents_.is_fresh(*file, lane().now())) return file;
    if (trips == 2 || !may_ask || !may_fetch(*file, from_start)) break;
    fetch(call, inode);
    file = known(*inode);
  }
  return nullptr;
}

/// To open and read a file costs two round trips, to look it up one.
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
  // It lost its last name. The fd may still be good, and the next reads need not ask again.
  if (!found && (found.error() == Errno::noent || found.error() == Errno::stale))
    file->is_withheld = true;
}

Read::Reply QuickRead::serve(const IoBuf& bytes, const Iatt& stat, const Read& op) {
  const std::uint64_t start = std::min<std::uint64_t>(op.offset, bytes.size());
  const std::uint64_t size = std::min<std::uint64_t>(op.size, bytes.size() - start);
  Read::Reply reply{.stat = stat, .at_end = start + size == bytes.size()};
  if (size > 0) reply.data.append(bytes.slice(start, size));
  return reply;
}

// --- Life ---------------------------------------------------------------------------------------

void QuickRead::notify(Xlator& from, const Event& event) {
  if (std::holds_alternative<ChildDown>(event)) contents_.doubt_all(lane().now());
  if (const auto* told = std::get_if<CacheInvalidation>(&event); told && told->flags & data_flags) {
    const InodePtr inode = find_inode(told->gfid);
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
