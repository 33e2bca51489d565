// Validates the controller's requests, finds the entries that they name, and runs their operations.
#include "csi/controller/controller.h"

#include <fmt/format.h>
#include <malloc.h>

#include <thread>

#include "core/log.h"
#include "csi/controller/entries.h"

namespace ashlar::csi {
namespace {

constexpr std::chrono::seconds cleanup_interval(30);

std::unexpected<Status> invalid(std::string message) {
  return refuse(Code::invalid_argument, std::move(message));
}

Outcome<Void> check_name(const std::string& name) {
  if (name.empty()) return invalid("the name is missing");
  if (name.size() > name_bytes_max)
    return invalid(fmt::format("the name is longer than {} bytes", name_bytes_max));
  return Void{};
}

Outcome<Void> check_size(SizeRange size) {
  if (size.required_bytes < 0 || size.limit_bytes < 0) return invalid("a size is negative");
  if (size.limit_bytes > 0 && size.limit_bytes < size.required_bytes)
    return refuse(Code::out_of_range, "the limit of the capacity range is below its required size");
  return Void{};
}

bool is_for_sidecars(const std::string& key) { return key.starts_with("csi.storage.k8s.io/"); }

struct ClassParameters {
  std::string pool, volume;
  RootAttributes root;
};

Outcome<ClassParameters> parse_class(const Parameters& parameters) {
  ClassParameters parsed;
  for (const auto& [key, value] : parameters) {
    if (key == "pool" || key == "volume") {
      (key == "pool" ? parsed.pool : parsed.volume) = value;
    } else if (key == "uid" || key == "gid") {
      const auto id = parse_number(value, owner_id_max);
      if (!id)
        return invalid(fmt::format("the parameter {} must be a number, not '{}'", key, value));
      (key == "uid" ? parsed.root.uid : parsed.root.gid) = *id;
    } else if (key == "mode") {
      const auto mode = parse_number(value, 07777, 8);
      if (!mode)
        return invalid(fmt::format("the parameter mode must be octal, as 0770, not '{}'", value));
      parsed.root.mode = *mode;
    } else if (!is_for_sidecars(key)) {
      return invalid(fmt::format(
          "the parameter '{}' is unknown; a StorageClass may have pool, volume, uid, gid and mode",
          key));
    }
  }
  return parsed;
}

Outcome<Source> parse_source(const ClaimRequest& request) {
  if (!request.has_source) return Source{};
  if (request.source_claim.empty() == request.source_snapshot.empty())
    return invalid("the content source must name either a volume or a snapshot");
  if (request.source_claim.empty()) return Source{Kind::snapshot, request.source_snapshot};
  return Source{Kind::claim, request.source_claim};
}

Outcome<Void> check_id_length(const Entry& entry) {
  if (entry.id().size() <= name_bytes_max) return Void{};
  return invalid(
      fmt::format("the identifier {} would be longer than {} bytes; give the pool or "
                  "the provisioner's directory a shorter name",
                  entry.id(), name_bytes_max));
}

}  // namespace

class Controller::Parts {
 public:
  using Work = Operations<Description>::Work;

  explicit Parts(ConfigFile& file) : config(file) {}

  /// Starts the background work of the volume when it is first used.
  Entry entry_in(const ProvisionedVolume& place, Kind kind, std::string name) {
    const std::lock_guard lock(mutex_);
    const auto [found, is_new] = volumes_.try_emplace(place.pool + "/" + place.volume);
    if (is_new) std::thread([this, place] { clean_up_forever(place.pool, place.volume); }).detach();
    return {.store = Store(place, found->second.shared),
            .snapshots = found->second.snapshots,
            .kind = kind,
            .name = std::move(name)};
  }

  /// Returns the entry that an identifier names, unless that lies outside the driver's directories.
  std::optional<Entry> own_entry(const std::string& text, Kind kind) {
    const Outcome<Identifier> id = Identifier::parse(text);
    const std::optional<std::string> name = id ? id->entry_name(kind) : std::nullopt;
    if (!name) return std::nullopt;
    const Outcome<ProvisionedVolume> place = config.current().choose(id->pool, id->volume);
    if (!place) return std::nullopt;
    Entry entry = entry_in(*place, kind, *name);
    if (entry.id() != text) return std::nullopt;
    return entry;
  }

  /// Blocks. errors  not_found: the identifier names no directory
  Outcome<Void> check_exists(const std::string& text) {
    TRY(const Identifier id, Identifier::parse(text));
    TRY(const std::vector<std::string> servers, config.current().servers_of(id.pool));
    TRY(const std::shared_ptr<Volume> volume, Volume::open(servers, id.volume));
    TRY_VOID(volume->find_directory(id.path));
    return Void{};
  }

  /// Returns the error for an identifier that is not one of the driver's own. It has `code` if the
  /// identifier names a static claim. Blocks.
  std::unexpected<Status> refuse_foreign(const std::string& text, Kind kind, Code code) {
    if (kind == Kind::snapshot) return refuse(Code::not_found, "there is no snapshot " + text);
    if (const Outcome<Void> found = check_exists(text); !found)
      return std::unexpected(found.error());
    return refuse(code, fmt::format("{} is a static claim, which the driver does not delete, "
                                    "expand or copy",
                                    text));
  }

  Outcome<Description> run(const Entry& entry, const std::string& request, Deadline deadline,
                           Work work) {
    return operations.run(entry.id(), request, deadline,
                          [entry, work = std::move(work)](Entries::Progress& progress) {
                            Outcome<Description> outcome = work(progress);
                            if (!outcome && outcome.error() == Code::unavailable)
                              entry.store.disconnect();
                            return outcome;
                          });
  }

  /// Answers a call about an identifier that is not one of the driver's own.
  Outcome<Description> run_foreign(const std::string& id, Kind kind, Code code, Deadline deadline) {
    return operations.run(id, fmt::format("refuse {}", static_cast<int>(code)), deadline,
                          [this, id, kind, code](Entries::Progress&) -> Outcome<Description> {
                            return refuse_foreign(id, kind, code);
                          });
  }

  /// Refuses an identifier that may be the driver's own, on a volume that the configuration lacks.
  /// If its deletion succeeded, Kubernetes would forget data that still exists.
  Outcome<Void> check_configured(const std::string& text, Kind kind) {
    const Outcome<Identifier> id = Identifier::parse(text);
    if (!id || !id->entry_name(kind) || config.current().choose(id->pool, id->volume))
      return Void{};
    return refuse(Code::failed_precondition,
                  fmt::format("cannot delete {}, because the driver's configuration has no token "
                              "for volume {} of pool {}; add it to the chart's values",
                              text, id->volume, id->pool));
  }

  Outcome<Void> remove(const std::string& id, Kind kind, Deadline deadline) {
    if (id.empty()) return invalid("the identifier is missing");
    const std::optional<Entry> entry = own_entry(id, kind);
    if (!entry) TRY_VOID(check_configured(id, kind));
    const auto work = [this, entry](Entries::Progress&) -> Outcome<Description> {
      TRY_VOID(entries.remove(*entry));
      return Description{};
    };
    const Outcome<Description> removed =
        entry ? run(*entry, "delete", deadline, work)
              : run_foreign(id, kind, Code::failed_precondition, deadline);
    if (!removed && removed.error() != Code::not_found) return std::unexpected(removed.error());
    if (!removed) log_.info("nothing to delete: {}", removed.error().message);
    return Void{};
  }

  ConfigFile& config;
  Entries entries;
  Operations<Description> operations;

 private:
  struct PerVolume {
    std::shared_ptr<Store::Shared> shared = std::make_shared<Store::Shared>();
    std::shared_ptr<VolumeSnapshots> snapshots = std::make_shared<VolumeSnapshots>();
  };

  void clean_up_forever(const std::string& pool, const std::string& volume) {
    for (std::string last_problem;;) {
      const Outcome<ProvisionedVolume> place = config.current().choose(pool, volume);
      if (!place) {
        std::this_thread::sleep_for(cleanup_interval);
        continue;
      }
      const Entry any = entry_in(*place, Kind::snapshot, "");
      const Outcome<Void> cleaned = clean_up(any);
      const std::string problem = cleaned ? "" : cleaned.error().message;
      if (std::exchange(last_problem, problem) != problem && !cleaned)
        log_.warning("cannot clean up volume {}: {}", volume, problem);
      ::malloc_trim(0);  // a copy leaves large buffers in the heap
      any.store.wait_for_garbage(cleanup_interval);
    }
  }

  /// Finishes interrupted copies, deletes a volume snapshot that is left over, and empties
  /// `deleted`.
  Outcome<Void> clean_up(const Entry& any) {
    TRY_VOID(any.store.log_in());
    // A full volume can finish its copies only after this.
    const Outcome<Void> emptied = any.store.empty_deleted();
    TRY(const std::vector<std::string> unfinished, any.snapshots->clean_up(any.store));
    for (const std::string& name : unfinished) {
      Entry snapshot = any;
      snapshot.name = name;
      TRY(const std::optional<Record> record, snapshot.read());
      const auto claim = record ? own_entry(record->source.id, Kind::claim) : std::nullopt;
      if (!claim) continue;
      // The request equals that of a repeated call, which therefore shares the operation.
      TRY_VOID(run(snapshot, "snapshot " + claim->id(), Clock::now() + cleanup_interval,
                   [this, snapshot, claim](Entries::Progress& progress) {
                     return entries.finish_snapshot(snapshot, *claim, progress);
                   }));
    }
    return emptied;
  }

  const Log log_{"csi"};
  std::mutex mutex_;
  std::map<std::string, PerVolume> volumes_;  ///< By "POOL/VOLUME".
};

Controller::Controller(ConfigFile& config) : parts_(std::make_unique<Parts>(config)) {
  for (const ProvisionedVolume& place : config.current().volumes)
    parts_->entry_in(place, Kind::claim, "");
}

Controller::~Controller() = default;

Outcome<Description> Controller::create_claim(const ClaimRequest& request, Deadline deadline) {
  TRY_VOID(check_name(request.name));
  if (request.capabilities.empty()) return invalid("the volume capabilities are missing");
  for (const Capability& capability : request.capabilities) TRY_VOID(capability.parse());
  if (!request.mutable_parameters.empty())
    return invalid("the driver has no mutable parameters; remove the VolumeAttributesClass");
  TRY(const ClassParameters parameters, parse_class(request.parameters));
  TRY(const Source source, parse_source(request));
  TRY(const ProvisionedVolume place,
      parts_->config.current().choose(parameters.pool, parameters.volume));
  const SizeRange size = request.size;
  TRY_VOID(check_size(size));
  const Entry claim = parts_->entry_in(place, Kind::claim, entry_name_for(request.name));
  TRY_VOID(check_id_length(claim));

  const Record wanted{.name = request.name, .root = parameters.root, .source = source};
  const Entries::FindSource find_source = [this, source]() -> Outcome<Entry> {
    if (std::optional<Entry> entry = parts_->own_entry(source.id, source.kind)) return *entry;
    return parts_->refuse_foreign(source.id, source.kind, Code::invalid_argument);
  };
  const std::string arguments = fmt::format("create {} {} {} {} {} {} {}", size.required_bytes,
                                            size.limit_bytes, wanted.root.uid, wanted.root.gid,
                                            wanted.root.mode, directory_of(source.kind), source.id);
  return parts_->run(claim, arguments, deadline, [=, this](Entries::Progress&) {
    return parts_->entries.create_claim(claim, wanted, size, find_source);
  });
}

Outcome<Description> Controller::expand_claim(const std::string& id, SizeRange size,
                                              Deadline deadline) {
  if (id.empty()) return invalid("the identifier is missing");
  if (size.required_bytes == 0 && size.limit_bytes == 0)
    return invalid("the capacity range is missing");
  TRY_VOID(check_size(size));
  const std::optional<Entry> claim = parts_->own_entry(id, Kind::claim);
  if (!claim) return parts_->run_foreign(id, Kind::claim, Code::invalid_argument, deadline);
  return parts_->run(*claim, fmt::format("expand {}", size.required_bytes), deadline,
                     [=](Entries::Progress&) { return Entries::expand_claim(*claim, size); });
}

Outcome<Void> Controller::delete_claim(const std::string& id, Deadline deadline) {
  return parts_->remove(id, Kind::claim, deadline);
}

Outcome<std::string> Controller::validate(const std::string& id,
                                          const std::vector<Capability>& capabilities,
                                          Deadline deadline) {
  if (id.empty()) return invalid("the identifier is missing");
  if (capabilities.empty()) return invalid("the volume capabilities are missing");
  for (const Capability& capability : capabilities) TRY_VOID(capability.check_complete());
  const auto find = [this, id](Entries::Progress&) -> Outcome<Description> {
    TRY_VOID(parts_->check_exists(id));
    return Description{};
  };
  TRY_VOID(parts_->operations.run(id, "validate", deadline, find));
  for (const Capability& capability : capabilities)
    if (const Outcome<MountFlags> flags = capability.parse(); !flags) return flags.error().message;
  return std::string();
}

Outcome<Description> Controller::create_snapshot(const std::string& name, const std::string& claim,
                                                 const Parameters& parameters, Deadline deadline) {
  TRY_VOID(check_name(name));
  if (claim.empty()) return invalid("the identifier of the source is missing");
  for (const auto& [key, value] : parameters)
    if (!is_for_sidecars(key))
      return invalid(
          fmt::format("the parameter '{}' is unknown; a VolumeSnapshotClass has none", key));
  const std::optional<Entry> source = parts_->own_entry(claim, Kind::claim);
  if (!source) return parts_->run_foreign(claim, Kind::claim, Code::invalid_argument, deadline);
  const Entry snapshot =
      parts_->entry_in(source->store.place(), Kind::snapshot, entry_name_for(name));
  TRY_VOID(check_id_length(snapshot));
  return parts_->run(snapshot, "snapshot " + claim, deadline,
                     [=, this](Entries::Progress& progress) {
                       return parts_->entries.create_snapshot(snapshot, name, *source, progress);
                     });
}

Outcome<Void> Controller::delete_snapshot(const std::string& id, Deadline deadline) {
  return parts_->remove(id, Kind::snapshot, deadline);
}

}  // namespace ashlar::csi
