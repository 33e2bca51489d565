// protocol/s3: serves the volume to S3 clients.
//
// Place     the top of a client graph; one child. Each connection has a fiber, which sends fops to
//           the child with the identity of the request's access key.
// Promise   a reader gets a whole object, and an acknowledged change survives a power loss. No key
//           reaches outside its bucket. All state is in the volume, so any gateway can answer any
//           request.
// Memory    256 MiB for bodies and 256 MiB for the names of large directories.
// source    docs/internals/s3.md, docs/reference/s3.md
#include "core/storage/files.h"
#include "core/text/units.h"
#include "core/xlator.h"
#include "protocol/previous_release.h"
#include "protocol/s3/status.h"
#include "xlators/protocol/s3/lifecycle/scheduler.h"
#include "xlators/protocol/s3/policy/stored_policies.h"
#include "xlators/protocol/s3/server.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {

class Gateway final : public Xlator {
 public:
  struct Options {
    std::string volume_name, address, domain, tls_certificate, tls_key, public_buckets, access_keys;
    std::uint16_t port = default_port;
    bool worm = false, worm_file_level = false, encrypted = false, striped = false;
    std::int64_t lifecycle_day_s = 0;
    std::string brick_hosts;
    std::string transport_type = "tcp";

    static constexpr auto keys = std::tuple{
        key("volume-name", &Options::volume_name, "The volume that is served"),
        key("port", &Options::port, "The TCP port").range(1, 65535),
        key("address", &Options::address, "The address to listen on; all addresses unless given"),
        key("domain", &Options::domain, "A host name below this domain addresses a bucket"),
        key("tls-certificate", &Options::tls_certificate,
            "The PEM file of the certificate for HTTPS"),
        key("tls-key", &Options::tls_key, "The PEM file of the certificate's key"),
        key("public-buckets", &Options::public_buckets,
            "The buckets that unsigned requests may read"),
        key(access_keys_option, &Options::access_keys,
            "The access keys with their secrets and identities"),
        key("worm", &Options::worm, "The volume has features.worm, so uploads are refused"),
        key("worm-file-level", &Options::worm_file_level,
            "The volume has features.worm-file-level, so versioning cannot be enabled"),
        key("encrypted", &Options::encrypted, "The volume has storage.require-encryption"),
        key("striped", &Options::striped, "The volume is striped, so it has no object lock"),
        key("lifecycle-day", &Options::lifecycle_day_s,
            "For tests: the seconds that lifecycle rules take for a day; 0: real days")
            .range(0, 86400),
        key("brick-hosts", &Options::brick_hosts,
            "CLIENT=HOST for each brick, so that each node has one vote on the time"),
        key("transport-type", &Options::transport_type,
            "sim makes the address a name in a simulated network")
            .one_of("tcp|sim"),
    };

    Endpoint endpoint() const {
      return transport_type == "sim" ? Endpoint::sim(address) : Endpoint::tcp(address, port);
    }
  };

  Gateway(Setup setup, Options options) : Xlator(std::move(setup)), options_(std::move(options)) {}

  Result<Void> init() override {
    if (children().size() != 1)
      return raise(Errno::inval, "name the top of a client graph as the only subvolume");
    TRY(shared_.settings, settings_of(options_));
    // Without the table, files that have no stored type get the default one.
    shared_.content_types =
        offload([] { return ContentTypes(read_file("/etc/mime.types").value_or("")); });
    server_.set_tls(credentials_of(options_));
    shared_.clock.set_hosts(hosts_of(options_));
    shared_.request_lifecycle_pass = [this](const std::string& bucket) {
      lifecycle_.request_pass(bucket);
    };
    lifecycle_.set_day({options_.lifecycle_day_s});
    lifecycle_.start();
    server_.start();
    server_.listen(options_.endpoint());
    nursery_.spawn([this] { maintain(); });
    nursery_.spawn([this] { policies_.watch(); });
    return Void{};
  }

  void fini() override {
    lifecycle_.stop();
    server_.stop();
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(Options options, load_options<Options>(map, name()));
    TRY(shared_.settings, settings_of(options));
    if (options.tls_certificate != options_.tls_certificate || options.tls_key != options_.tls_key)
      server_.set_tls(credentials_of(options));
    if (describe(options.endpoint()) != describe(options_.endpoint()))
      server_.listen(options.endpoint());
    lifecycle_.set_day({options.lifecycle_day_s});
    shared_.clock.set_hosts(hosts_of(options));
    options_ = std::move(options);
    return Void{};
  }

  void notify(Xlator& from, const Event& event) override {
    if (std::holds_alternative<ChildUp>(event) || std::holds_alternative<ChildDown>(event))
      server_.open_for_requests();
    Xlator::notify(from, event);
  }

  using Xlator::fop;
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override {
    if (op.op != status_ipc) return next(call, op);
    GatewayStatus status = server_.status();
    lifecycle_.add_to(status);
    policies_.add_to(status);
    Ipc::Reply reply{.xdata = status.encode()};
    reply.xdata.set_int(previous_release::obeys_bucket_settings, 1);
    return reply;
  }

  void dump(StateDump& out) const override {
    const GatewayStatus& counters = server_.counters();
    out.section("xlator.protocol.s3." + name());
    out.value("volume", options_.volume_name);
    out.value("endpoint", describe(options_.endpoint()));
    out.value("access_key_count", shared_.settings ? shared_.settings->keys.size() : 0);
    out.value("connections", counters.connections);
    out.value("bytes_received", counters.bytes_received);
    out.value("bytes_sent", counters.bytes_sent);
    out.value("body_memory_bytes", shared_.body_memory.used());
    out.value("cached_name_bytes", shared_.directories.cached_bytes());
    for (const auto& [kind, count] : counters.requests)
      out.value(fmt::format("requests.{}.{}", kind.operation, kind.http_status), count);
  }

 private:
  static Result<std::shared_ptr<const Settings>> settings_of(const Options& options) {
    Settings settings{.domain = lowercase(options.domain)};
    settings.is_worm = options.worm;
    settings.has_file_level_worm = options.worm_file_level;
    settings.is_encrypted = options.encrypted;
    settings.is_striped = options.striped;
    TRY(settings.keys, parse_access_keys(options.access_keys));
    for (const std::string_view bucket : list_items(options.public_buckets))
      settings.public_buckets.emplace_back(bucket);
    return std::make_shared<const Settings>(std::move(settings));
  }

  static SlowClockCheck::Hosts hosts_of(const Options& options) {
    SlowClockCheck::Hosts hosts;
    for (const std::string_view item : list_items(options.brick_hosts))
      if (const std::size_t at = item.find('='); at != std::string_view::npos)
        hosts.emplace(item.substr(0, at), item.substr(at + 1));
    return hosts;
  }

  static std::shared_ptr<TlsCredentials> credentials_of(const Options& options) {
    if (options.tls_certificate.empty() || options.tls_key.empty()) return nullptr;
    return std::make_shared<TlsCredentials>(
        TlsFiles{.certificate = options.tls_certificate, .key = options.tls_key},
        TlsRules{.serves_https = true});
  }

  /// Frees cached names, and aborts idle uploads. Returns when the fiber is canceled.
  void maintain() {
    // The first run comes early, in case the gateway never runs for a whole day.
    Nanos next_expiry = lane().now() + std::chrono::hours(1);
    while (this_fiber::sleep_for(std::chrono::minutes(5)) != Wake::canceled) {
      shared_.directories.drop_idle();
      if (lane().now() < next_expiry) continue;
      next_expiry = lane().now() + std::chrono::days(1);
      const Result<Void> done =
          abort_idle_uploads(shared_.files_of(nullptr), lane().wall_time().sec);
      if (!done)
        log_.warning("cannot abort all idle uploads; trying again tomorrow: {}",
                     describe(done.error()));
    }
  }

  Options options_;
  SharedState shared_{*this, log_};
  Server server_{shared_};
  LifecycleScheduler lifecycle_{shared_};
  StoredPolicies policies_{shared_};
};

}  // namespace ashlar::s3

ASHLAR_XLATOR(ashlar::s3::Gateway, "protocol/s3")
