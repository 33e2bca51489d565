// Reads and writes the state file of an upload. The file begins with the description. Slots of a
// fixed size follow: slot 0 has the DataFileRecord, and slot N the PartRecord of part N. Records
// are padded with NUL, so a hole is an empty record.
#include "xlators/protocol/s3/store/upload.h"

#include <fcntl.h>
#include <fmt/core.h>

#include <algorithm>

#include "core/check.h"
#include "protocol/brick/salvage_requests.h"
#include "protocol/names/reserved_names.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/store/clocks.h"
#include "xlators/protocol/s3/store/new_object.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

constexpr std::string_view state_root_name = root_names::s3_uploads;
constexpr std::size_t description_bytes = 32 << 10;
/// It divides the size of a sector, so a power loss cannot tear a record.
constexpr std::size_t slot_bytes = 256;

bool is_upload_id(std::string_view text) { return text.size() == 32 && from_hex(text); }

std::string_view without_padding(std::string_view record) {
  return record.substr(0, record.find('\0'));
}

std::string upload_file_name(const Key& key, std::string_view id, std::uint64_t part,
                             std::uint64_t attempt) {
  std::uint64_t number = 0;
  for (const char byte : digest_of(Algorithm::md5, fmt::format("{} {} {}", id, part, attempt)))
    number = number << 8 | static_cast<unsigned char>(byte);
  return temporary_name(key.name(), Temporary::multipart, number);
}

/// Returns a directory of the gateway's own, or null if it is missing.
Result<InodePtr> find_own_directory(const Files& own, const InodePtr& parent,
                                    std::string_view name) {
  TRY(const std::optional<Node> node, own.find(parent, name));
  return node && node->stat.is_dir() ? node->inode : InodePtr();
}

Result<InodePtr> state_directory_of(const Bucket& bucket) {
  const Files own = bucket.files().housekeeping();
  TRY(const InodePtr root, find_own_directory(own, own.inodes().root(), state_root_name));
  if (!root) return InodePtr();
  return find_own_directory(own, root, bucket.node().stat.gfid.text());
}

std::unexpected<Error> state_not_private() {
  return refuse(codes::internal_error,
                fmt::format("Multipart uploads need /{} in the volume to be a directory that only "
                            "root can write to. Rename it through a mount.",
                            state_root_name));
}

Result<Node> ensure_own_directory(const Files& own, const InodePtr& parent, std::string_view name) {
  TRY(std::optional<Node> node, own.find(parent, name));
  if (!node) {
    const Result<Node> made = own.make_directory(parent, name, 0700);
    if (!made && made.error() != Errno::exist) return std::unexpected(made.error());
    TRY(node, own.find(parent, name));
  }
  if (!node) return fail(Errno::noent, "s3");
  if (!node->stat.is_dir() || (node->stat.mode & 022) != 0) return state_not_private();
  return *std::move(node);
}

/// directory  is set as soon as the file may exist in it
Result<Void> create_state(const Bucket& bucket, std::string_view id, std::string_view description,
                          InodePtr& directory) {
  const Files own = bucket.files().housekeeping();
  TRY(const Node root, ensure_own_directory(own, own.inodes().root(), state_root_name));
  TRY(const Node parent, ensure_own_directory(own, root.inode, bucket.node().stat.gfid.text()));
  directory = parent.inode;
  TRY_VOID(own.sync_path_once(directory));
  TRY(const FdPtr fd, own.create(directory, id, 0600));
  // With server.root-squash, the gateway's own files belong to the anonymous user.
  TRY(const Fstat::Reply file, own.send(Fstat{.fd = fd}));
  for (const std::uint32_t uid : {root.stat.uid, parent.stat.uid})
    if (uid != 0 && uid != file.stat.uid) return state_not_private();
  TRY_VOID(own.write(fd, 0, Payload(IoBuf::copy_of(description))));
  return own.sync(fd);
}

/// Other gateways write the file, so no cache may answer on the strength of its size and times.
Result<std::string> read_state(const Files& own, const FdPtr& fd, std::uint64_t offset,
                               std::size_t bytes) {
  TRY(const Payload data, own.read(fd, offset, bytes, O_DIRECT));
  return data.to_string();
}

struct StateFile {
  FdPtr fd;
  std::optional<UploadDescription> description;  ///< Missing if the upload does not exist.
};

Result<StateFile> open_state(const Files& own, const InodePtr& directory, std::string_view id,
                             std::int32_t flags) {
  const auto open = [&]() -> Result<StateFile> {
    TRY(const std::optional<Node> node, own.find(directory, id));
    if (!node || !node->stat.is_regular()) return StateFile{};
    TRY(const FdPtr fd, own.open(node->inode, flags));
    TRY(const std::string text, read_state(own, fd, 0, description_bytes));
    return StateFile{fd, UploadDescription::decode(without_padding(text))};
  };
  Result<StateFile> state = open();
  if (!state && is_gone(state.error())) return StateFile{};
  return state;
}

Result<std::vector<std::string>> names_in(const Files& own, const InodePtr& directory) {
  std::vector<std::string> names;
  if (!directory) return names;
  const Result<Void> read = own.read_directory(directory, {}, [&](DirEntry& entry) {
    names.push_back(std::move(entry.name));
    return true;
  });
  if (!read && !is_gone(read.error())) return std::unexpected(read.error());
  return names;
}

/// Aborts the uploads that are idle at the time `now_s`, or all of them without that time, and
/// removes their directory if it is empty.
Result<Void> abort_uploads_in(const Bucket& own, const InodePtr& root,
                              std::optional<std::int64_t> now_s) {
  const Files& files = own.files();
  const std::string name = own.node().stat.gfid.text();
  TRY(const InodePtr directory, find_own_directory(files, root, name));
  if (!directory) return Void{};
  TRY(const std::vector<std::string> ids, names_in(files, directory));
  for (const std::string& id : ids) {
    TRY(const std::optional<Node> node, files.find(directory, id));
    if (!node || (now_s && node->stat.mtime.sec >= *now_s - upload_idle_max_s)) continue;
    if (now_s) TRY_VOID(confirm_time(files, node->stat.mtime.sec + upload_idle_max_s));
    const Result<Void> removed =
        Upload::with(own, id, std::nullopt, [](const Upload& upload) { return upload.remove(); });
    if (!removed && code_of(removed.error()) != codes::no_such_upload) return removed;
    if (!removed) TRY_VOID(files.remove_own(directory, id));  // its creation was interrupted
  }
  const Result<Void> removed = own.remove_own_directory(root, name);
  return removed || removed.error() == Errno::notempty ? Void{} : removed;
}

}  // namespace

std::unexpected<Error> upload_not_found() {
  return refuse(codes::no_such_upload,
                "The upload does not exist. It may have been aborted or completed.");
}

Upload::Upload(Bucket bucket, InodePtr directory, std::string id, FdPtr fd, Key key,
               UploadDescription description)
    : bucket_(std::move(bucket)),
      state_files_(bucket_.files().housekeeping()),
      state_directory_(std::move(directory)),
      id_(std::move(id)),
      fd_(std::move(fd)),
      key_(std::move(key)),
      description_(std::move(description)) {}

// The state comes first, so that every temporary file of an upload can be found from it.
Result<std::string> Upload::create(const Bucket& bucket, const Key& key,
                                   const UploadDescription& description) {
  const Files own = bucket.files().housekeeping();
  const std::string text = description.encode();
  if (text.size() >= description_bytes)
    return refuse(codes::metadata_too_large, "The headers of the upload are too large.");
  const FileTime now = own.lane().wall_time();
  // IDs sort by age, which is the order of ListMultipartUploads.
  std::string id = fmt::format("{:08x}{:08x}{:016x}", static_cast<std::uint32_t>(now.sec), now.nsec,
                               own.lane().random());
  InodePtr directory;
  Result<Void> outcome = create_state(bucket, id, text, directory);
  // Another gateway may have removed the directory because it was empty.
  if (!outcome && is_gone(outcome.error())) outcome = create_state(bucket, id, text, directory);
  if (outcome) {
    Result<TemporaryFile> file =
        TemporaryFile::create(bucket, key, upload_file_name(key, id, 0, 0));
    outcome = file ? bucket.files().sync(file->fd) : std::unexpected(file.error());
    if (outcome) return id;
    if (file) file->discard(bucket, key);
  }
  const Shield shield;
  if (directory) (void)own.remove_own(directory, id);  // otherwise it expires like any idle upload
  return std::unexpected(outcome.error());
}

Result<Void> Upload::with(const Bucket& bucket, std::string_view id,
                          std::optional<std::string_view> key, const Work& work) {
  if (!is_upload_id(id)) return upload_not_found();
  TRY(const InodePtr directory, state_directory_of(bucket));
  if (!directory) return upload_not_found();
  bool is_locked = false;
  Result<Void> outcome =
      bucket.files().with_lock(directory, id, [&](const Files& locked) -> Result<Void> {
        is_locked = true;
        TRY(StateFile state, open_state(locked.housekeeping(), directory, id, O_RDWR));
        if (!state.description || (key && *key != state.description->key))
          return upload_not_found();
        Result<Key> parsed = Key::parse(state.description->key);
        if (!parsed) return upload_not_found();
        if (locked.call().uid != state.description->initiator_uid && !bucket.check_owner())
          return refuse(codes::access_denied,
                        "Only its initiator and the bucket's owner may use an upload. If a policy "
                        "has admitted the upload, it must also allow this action.");
        return work(Upload(bucket.seen_by(locked), directory, std::string(id), std::move(state.fd),
                           *std::move(parsed), *std::move(state.description)));
      });
  if (!is_locked && is_gone(outcome.error())) return upload_not_found();
  return outcome;
}

std::string Upload::file_name(std::uint64_t part, std::uint64_t attempt) const {
  return upload_file_name(key_, id_, part, attempt);
}

std::unexpected<Error> Upload::damaged() const {
  return refuse(codes::internal_error,
                fmt::format("The state of the upload is damaged. Remove /{}/{}/{} through a mount.",
                            state_root_name, bucket_.node().stat.gfid.text(), id_));
}

Result<std::string> Upload::read_slot(std::uint64_t slot) const {
  TRY(const std::string record,
      read_state(state_files_, fd_, description_bytes + slot * slot_bytes, slot_bytes));
  return std::string(without_padding(record));
}

Result<Void> Upload::write_slot(std::uint64_t slot, std::string record) const {
  check(record.size() <= slot_bytes, "a record of an upload fits into its slot");
  record.resize(slot_bytes);
  return state_files_.write(fd_, description_bytes + slot * slot_bytes,
                            Payload(IoBuf::copy_of(std::string_view(record))));
}

Result<DataFileRecord> Upload::read_data_file_record() const {
  TRY(const std::string text, read_slot(0));
  if (const auto record = DataFileRecord::decode(text)) return *record;
  return damaged();
}

Result<PartRecord> Upload::read_part(std::uint64_t number) const {
  TRY(const std::string text, read_slot(number));
  if (auto record = PartRecord::decode(text)) return *std::move(record);
  return damaged();
}

Result<Upload::Parts> Upload::read_parts() const {
  constexpr std::uint64_t slots_per_read = 1024;
  Parts parts;
  for (std::uint64_t first = 1; first <= part_number_max; first += slots_per_read) {
    TRY(const std::string slots,
        read_state(state_files_, fd_, description_bytes + first * slot_bytes,
                   slots_per_read * slot_bytes));
    for (std::size_t at = 0; at < slots.size(); at += slot_bytes) {
      auto record =
          PartRecord::decode(without_padding(std::string_view(slots).substr(at, slot_bytes)));
      if (!record) return damaged();
      if (record->attempts > 0) parts.emplace(first + at / slot_bytes, *std::move(record));
    }
    if (slots.size() < slots_per_read * slot_bytes) break;
  }
  return parts;
}

Result<Void> Upload::write_data_file_record(const DataFileRecord& record) const {
  return write_slot(0, record.encode());
}

Result<Void> Upload::write_part(std::uint64_t number, const PartRecord& record) const {
  return write_slot(number, record.encode());
}

// The bucket's owner may abort an upload without having write permission on its directory.
Result<Void> Upload::remove() const {
  const Bucket own = bucket_.housekeeping();
  TRY(const Parts parts, read_parts());
  std::vector<std::string> names{data_file_name()};
  for (const auto& [number, part] : parts) {
    const bool began_in_data_file =
        part.is_writing_data_file || (part.is_stored() && part.location == 0);
    for (std::uint64_t attempt = began_in_data_file ? 2 : 1; attempt <= part.attempts; ++attempt)
      names.push_back(file_name(number, attempt));
  }
  TRY(const std::optional<Node> directory, own.find_directory(key_.parents()));
  if (directory)
    TRY_VOID(for_each_in_parallel(names.size(), [&](std::size_t i) {
      return own.files().remove_own(directory->inode, names[i]);
    }));
  own.prune(key_.parents());
  Unlink op{.loc = Loc::of(state_directory_, id_)};
  salvage::exempt(op.xdata);
  op.xdata.set_int(recycle::bypass_key, 1);
  op.xdata.set_int(unlink_keys::durable_unlink, 1);
  TRY_VOID(state_files_.send(std::move(op)));
  return Void{};
}

Result<std::vector<ListedUpload>> list_uploads(const Bucket& bucket) {
  const Files own = bucket.files().housekeeping();
  TRY(const InodePtr directory, state_directory_of(bucket));
  TRY(const std::vector<std::string> ids, names_in(own, directory));
  std::map<std::string, ListedUpload> sorted;
  TRY_VOID(for_each_in_parallel(ids.size(), [&](std::size_t i) -> Result<Void> {
    TRY(StateFile state, open_state(own, directory, ids[i], O_RDONLY));
    if (!state.description) return Void{};
    state.description->headers = state.description->tags = {};
    sorted[state.description->key + '\0' + ids[i]] = {ids[i], *state.description};
    return Void{};
  }));
  std::vector<ListedUpload> uploads;
  uploads.reserve(sorted.size());
  for (auto& [order, upload] : sorted) uploads.push_back(std::move(upload));
  return uploads;
}

Result<Void> abort_all_uploads(const Bucket& bucket) {
  const Bucket own = bucket.housekeeping();
  TRY(const InodePtr root,
      find_own_directory(own.files(), own.files().inodes().root(), state_root_name));
  if (!root) return Void{};
  return abort_uploads_in(own, root, std::nullopt);
}

Result<Void> abort_idle_uploads(const Files& files, std::int64_t now_s) {
  const Files own = files.housekeeping();
  TRY(const InodePtr root, find_own_directory(own, own.inodes().root(), state_root_name));
  TRY(const std::vector<std::string> names, names_in(own, root));
  Result<Void> outcome = Void{};
  for (const std::string& name : names) {
    const std::optional<Gfid> gfid = Gfid::parse(name);
    if (!gfid || gfid->is_null()) continue;
    // A mount may have renamed the bucket, or removed it, in which case only the state is left.
    const Node node{own.inodes().intern(*gfid, S_IFDIR), {.gfid = *gfid, .mode = S_IFDIR}};
    if (Result<Void> done = abort_uploads_in(Bucket(own, name, node), root, now_s); !done)
      outcome = std::move(done);
  }
  return outcome;
}

}  // namespace ashlar::s3
