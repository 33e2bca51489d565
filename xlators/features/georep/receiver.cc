// features/georep-receiver: the secondary's end of a geo-replication session.
//
// Place     below protocol/server. The first child is the volume's cluster graph; the others are
//           its protocol/client translators, whose events it watches.
// Promise   only the worker that sent the last `begin` to any of the volume's receivers is served.
//           It is dismissed when a brick reconnects, because that brick may have lost changes that
//           the worker has not synced.
// source    docs/internals/geo-replication.md
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <string>
#include <variant>

#include "core/graph.h"
#include "protocol/georep.h"
#include "protocol/names/reserved_names.h"
#include "xlators/features/georep/digests.h"
#include "xlators/features/georep/home.h"
#include "xlators/features/georep/salvage.h"

namespace ashlar::georep {
namespace {

/// A receiver admits requests for this long after it has confirmed that it may serve the volume.
constexpr Nanos confirmation_time = std::chrono::seconds(1);

/// Waits until the other receivers have noticed a new token or a promotion, and gives their last
/// requests time to end. Suspends.
Result<Void> wait_for_other_receivers() {
  if (this_fiber::sleep_for(2 * confirmation_time) != Wake::canceled) return Void{};
  return fail(Errno::canceled, "georep");
}

}  // namespace

class Receiver final : public EveryFopXlator<Receiver> {
 public:
  struct Options {
    std::string volume, volume_id, hosts, acceptance;
    bool is_forced = false, is_sharded = false;
    static constexpr auto keys = std::tuple{
        key("volume-name", &Options::volume, "Name of the secondary volume, for messages"),
        key("volume-id", &Options::volume_id, "Its id"),
        key("hosts", &Options::hosts, "The hosts that run its receivers, separated by commas"),
        key("acceptance", &Options::acceptance, "Changes when the stored progress becomes invalid"),
        key("force", &Options::is_forced, "Replace what the volume had before"),
        key("sharded", &Options::is_sharded, "The volume's clients use features/shard"),
    };
  };
  Receiver(Setup setup, Options options)
      : EveryFopXlator<Receiver>(std::move(setup)), options_(std::move(options)) {}

  Result<Void> init() override {
    if (children().empty()) return raise(Errno::inval, "the receiver needs a subvolume");
    return Void{};
  }
  void notify(Xlator& from, const Event& event) override {
    const bool is_up = std::holds_alternative<ChildUp>(event);
    if (is_up) worker_ = {};
    if (&from == children().front() && (is_up || std::holds_alternative<ChildDown>(event)))
      notify_parents(event);
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (std::same_as<F, Ipc>) {
      if (op.op == ipc::probe || op.op == ipc::begin) return greet(call, op);
      if (op.op == ipc::promote) return promote();
      if (op.op == ipc::salvage) return report_salvage();
    }
    if (worker_ && call.client == worker_) TRY_VOID(confirm_authority());
    if (!worker_ || call.client != worker_) return dismissal<F>();
    Call own{.pid = pids::gsyncd, .lk_owner = call.lk_owner};
    ++running_;
    Result<typename F::Reply> reply = serve(own, op);
    if (--running_ == 0) idle_.notify_all();
    if (call.client != worker_) return dismissal<F>();
    return reply;
  }

 private:
  /// The position of a listing. The worker's protocol/client would damage the real offsets.
  struct Position final : Slot {
    std::uint64_t offset = 0;
  };

  /// protocol/client's question for the cache epoch must not look like a lost connection.
  template <class F>
  std::unexpected<Error> dismissal() const {
    return raise(std::same_as<F, Getxattr> ? Errno::perm : Errno::notconn);
  }

  /// Dismisses the worker if the volume was promoted, or another receiver has taken over. Suspends.
  Result<Void> confirm_authority() {
    const Nanos arrived = lane().now();
    if (arrived < confirmed_until_) return Void{};
    const std::lock_guard lock(confirming_);
    if (arrived < confirmed_until_ || !worker_) return Void{};
    const Nanos asked = lane().now();
    Home home(site_);
    TRY(const bool is_promoted, home.is_promoted(options_.acceptance));
    TRY(const Gfid token, home.receiver_token());
    if (is_promoted || token != token_)
      worker_ = {};
    else
      confirmed_until_ = asked + confirmation_time;
    return Void{};
  }

  /// Suspends.
  Result<Void> take_over(Home& home) {
    TRY(const Gfid previous, home.receiver_token());
    if (!previous.is_null() && previous == token_) return Void{};
    TRY(const Gfid token, home.replace_receiver_token());
    if (!previous.is_null()) TRY_VOID(wait_for_other_receivers());
    token_ = token;
    return Void{};
  }

  template <class F>
  Result<typename F::Reply> serve(Call& call, F& op) {
    return next(call, op);
  }

  Result<Readdirp::Reply> serve(Call& call, Readdirp& op) {
    const FdPtr fd = op.fd;
    auto& position = fd->slots().get_or_make<Position>(index());
    if (op.offset != 0) op.offset = position.offset;
    TRY(Readdirp::Reply reply, next(call, op));
    for (DirEntry& entry : reply.entries) position.offset = std::exchange(entry.d_off, 1);
    return reply;
  }

  Result<Void> rewrite(const FdPtr& file, std::uint64_t offset, std::string_view chunk) {
    if (is_zeros(chunk)) {
      const auto punched = site_.send(Discard{.fd = file, .offset = offset, .size = chunk.size()});
      if (punched) return Void{};
      if (punched.error() != Errno::opnotsupp) return std::unexpected(punched.error());
    }
    return site_.write(file, offset, chunk);
  }

  /// The bricks of a dispersed or striped volume cannot compute the digests.
  Result<Rchecksum::Reply> serve(Call&, Rchecksum& op) {
    if (op.len > window_bytes) return raise(Errno::inval);
    TRY(const std::string data, site_.read(op.fd, op.offset, op.len));
    std::string digests;
    for (std::size_t at = 0; at < data.size(); at += chunk_bytes) {
      const std::string_view chunk = std::string_view(data).substr(at, chunk_bytes);
      digests += digest_of(chunk);
      if (op.xdata.contains(keys::rewrite)) TRY_VOID(rewrite(op.fd, op.offset + at, chunk));
    }
    Rchecksum::Reply reply;
    reply.xdata.set_bytes(keys::digests, std::move(digests));
    return reply;
  }

  Result<Ipc::Reply> serve(Call&, Ipc& op) {
    if (op.op != ipc::save) return raise(Errno::opnotsupp);
    Home home(site_);
    TRY(const bool is_promoted, home.is_promoted(options_.acceptance));
    if (is_promoted) return raise(Errno::perm);
    if (const auto progress = op.xdata.get_bytes(keys::progress))
      TRY_VOID(home.store({options_.acceptance, primary_, std::string(*progress)}));
    return Ipc::Reply{};
  }

  /// Returns why the primary is not admitted, or an empty text.
  Result<std::string> refusal(const Dict& request, const std::optional<Home::State>& state) {
    const std::string& volume = options_.volume;
    TRY(const bool is_promoted, Home(site_).is_promoted(options_.acceptance));
    if (is_promoted) return fmt::format("volume {} has been promoted", volume);
    if (request.contains(keys::sharded) && !options_.is_sharded)
      return fmt::format(
          "the primary is sharded; run 'gluster volume set {} features.shard on' on the secondary",
          volume);
    const std::string remedy = fmt::format(
        "to replace its contents, run 'gluster volume geo-replication {} accept NAMES force' there",
        volume);
    if (state && state->primary != request.get_gfid(keys::primary))
      return fmt::format("volume {} is the secondary of another volume, whose id is {}; {}", volume,
                         state->primary.text(), remedy);
    if (state || options_.is_forced) return std::string();
    TRY(Site::Listing listing, site_.list(Gfid::root()));
    std::erase_if(listing, [](const auto& entry) {
      const ReservedName* const reserved = find_reserved_name(entry.first);
      return (reserved != nullptr && reserved->stays_on_primary) || recycle::is_bin(entry.second);
    });
    return listing.empty() ? "" : fmt::format("volume {} is not empty; {}", volume, remedy);
  }

  Result<Ipc::Reply> greet(const Call& call, const Ipc& op) {
    const std::optional<Gfid> primary = op.xdata.get_gfid(keys::primary);
    if (!primary) return raise(Errno::inval);
    const std::lock_guard lock(greeting_);
    Home home(site_);
    TRY(std::optional<Home::State> state, home.load());
    if (state && state->acceptance != options_.acceptance) state.reset();
    TRY(const std::string refused, refusal(op.xdata, state));
    Ipc::Reply reply;
    reply.xdata.set_text(keys::secondary, options_.volume_id);
    reply.xdata.set_text(keys::hosts, options_.hosts);
    if (!refused.empty()) reply.xdata.set_text(keys::refusal, refused);
    if (!refused.empty() || op.op == ipc::probe) return reply;
    worker_ = {};
    if (idle_.wait_until([this] { return running_ == 0; }) != Wake::signaled)
      return raise(Errno::canceled);
    TRY_VOID(home.create());
    TRY_VOID(take_over(home));
    if (state) {
      reply.xdata.set_bytes(keys::progress, std::move(state->progress));
    } else {
      TRY_VOID(home.store({options_.acceptance, *primary, ""}));
      TRY_VOID(site_.sync(directory_of(home_gfid)));
    }
    primary_ = *primary;
    worker_ = call.client;
    return reply;
  }

  Result<Ipc::Reply> promote() {
    TRY_VOID(Home(site_).promote(options_.acceptance));
    TRY_VOID(wait_for_other_receivers());
    return Ipc::Reply{};
  }

  Result<Ipc::Reply> report_salvage() {
    TRY_VOID(site_.find(Gfid::root()));
    TRY(const Salvaged salvaged, salvage(site_));
    Ipc::Reply reply;
    reply.xdata.set_text(keys::lost_and_found, salvaged.directory);
    reply.xdata.set_uint(keys::salvaged, salvaged.nameless);
    reply.xdata.set_uint(keys::incomplete, salvaged.incomplete);
    reply.xdata.set_text(keys::list, salvaged.list);
    reply.xdata.set_uint(keys::changing, salvaged.changing);
    reply.xdata.set_uint(keys::skipped, salvaged.skipped);
    return reply;
  }

  const Options options_;
  Site site_{*this, 0};
  ClientPtr worker_;
  Gfid primary_, token_;
  Nanos confirmed_until_{};
  std::size_t running_ = 0;
  Condition idle_;
  Mutex greeting_, confirming_;
};

}  // namespace ashlar::georep

ASHLAR_XLATOR(ashlar::georep::Receiver, "features/georep-receiver")
