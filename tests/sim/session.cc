#include "tests/sim/session.h"

#include <algorithm>
#include <cstring>

namespace ashlar::sim {

bool is_uncertain(Errno code) {
  constexpr std::array uncertain = {Errno::notconn,  Errno::io,   Errno::timedout,
                                    Errno::canceled, Errno::rofs, Errno::nospc};
  return std::ranges::count(uncertain, code) > 0;
}

Result<Session::Place> Session::find(const std::string& path) {
  InodePtr parent = root();
  for (std::size_t at = 0;;) {
    const std::size_t slash = path.find('/', at);
    const std::string name = path.substr(at, slash - at);
    const Loc loc = Loc::of(parent, name);
    // Both front ends offer a gfid, for an object whose creation was interrupted.
    const auto found = make(loc, graph_.lane().new_gfid(), Lookup{});
    const bool is_last = slash == std::string::npos;
    if (!found && is_last && found.error() == Errno::noent) return Place{loc, {}};
    if (!found) return std::unexpected(found.error());
    InodePtr object = inode(found->stat);
    if (is_last) return Place{Loc::of(parent, name, object), found->stat};
    if (!found->stat.is_dir()) return fail(Errno::notdir);
    parent = std::move(object);
    at = slash + 1;
  }
}

Result<std::vector<DirEntry>> Session::list(const InodePtr& directory, std::uint32_t batch_bytes,
                                            const std::function<void()>& between) {
  TRY(const Opendir::Reply opened, send(Opendir{.loc = Loc::of(directory)}));
  std::vector<DirEntry> entries;
  for (std::uint64_t offset = 0;;) {
    TRY(const Readdirp::Reply batch,
        send(Readdirp{.fd = opened.fd, .offset = offset, .size = batch_bytes}));
    for (const DirEntry& entry : batch.entries) {
      if (entry.name != "." && entry.name != "..") entries.push_back(entry);
      offset = entry.d_off;
    }
    if (batch.at_end || batch.entries.empty()) return entries;
    if (between) between();
  }
}

Result<Void> Session::lock(OpenFile& file) {
  const Flock whole{
      .type = Flock::write, .pid = static_cast<std::uint32_t>(owner_), .lk_owner = file.lock_owner};
  TRY_VOID(send_as(file.lock_owner, Lk{.fd = file.fd, .cmd = LockCmd::setlk, .flock = whole}));
  file.lock = front::LockRecord::of(whole, 1);
  return Void{};
}

Result<Void> Session::unlock(OpenFile& file) {
  const Flock whole{.type = Flock::unlock, .lk_owner = file.lock_owner};
  TRY_VOID(send_as(file.lock_owner, Lk{.fd = file.fd, .cmd = LockCmd::setlk, .flock = whole}));
  file.lock.reset();
  return Void{};
}

Result<Void> Session::flush_as(const LkOwner& lock_owner, OpenFile& file) {
  if (!file.fd) return fail(Errno::badfd, "sim", "the graph switch has lost the descriptor");
  if (!file.awaits_brick) TRY_VOID(send_as(lock_owner, Flush{.fd = file.fd}));
  if (std::exchange(file.has_lost_writes, false)) return process_.sync_errors.take(file.gfid);
  return Void{};
}

Result<Void> Session::close(OpenFile& file) {
  const Result<Void> flushed = flush_as(file.lock_owner, file);
  file.lock.reset();
  file.fd = {};
  return flushed;
}

Result<Void> Session::fsync(OpenFile& file, bool is_datasync) {
  TRY_VOID(send(Fsync{.fd = file.fd, .datasync = is_datasync}));
  return process_.sync_errors.take(file.gfid);
}

Result<Void> Session::sync_directory(const InodePtr& directory) {
  TRY(const Opendir::Reply opened, send(Opendir{.loc = Loc::of(directory)}));
  TRY_VOID(send(Fsyncdir{.fd = opened.fd}));
  return process_.sync_errors.take_for_directory(directory->gfid());
}

Result<Open::Reply> Session::open(const Place& place, std::int32_t flags) {
  return send(Open{.loc = Loc::of(place.loc.inode), .flags = flags});
}

Result<std::string> Session::read_bytes(const FdPtr& fd, std::uint32_t bytes_max) {
  const auto size = bytes_max > 0
                        ? bytes_max
                        : static_cast<std::uint32_t>((Object::blocks_max + 1) * block_bytes_);
  TRY(const Read::Reply reply, send(Read{.fd = fd, .size = size}));
  return reply.data.to_string();
}

Result<Object> Session::read(const FdPtr& fd) {
  TRY(const std::string bytes, read_bytes(fd));
  Object object;
  object.blocks = bytes.size() / block_bytes_;
  bool is_whole = bytes.size() % block_bytes_ == 0 && object.blocks <= Object::blocks_max;
  for (std::size_t at = 0; is_whole && at < bytes.size(); at += sizeof(std::uint64_t)) {
    const std::size_t block = at / block_bytes_;
    std::uint64_t number = 0;
    std::memcpy(&number, bytes.data() + at, sizeof number);
    if (at % block_bytes_ == 0) object.content[block] = number;
    is_whole = number == object.content[block];
  }
  if (!is_whole) return fail(Errno::proto, "sim", "the file is torn");
  return object;
}

Result<Write::Reply> Session::write(const FdPtr& fd, std::size_t block, std::uint64_t number,
                                    std::size_t blocks) {
  return send(write_request(fd, block, number, blocks));
}

Write Session::write_request(const FdPtr& fd, std::size_t block, std::uint64_t number,
                             std::size_t blocks) const {
  std::string bytes(blocks * block_bytes_, '\0');
  for (std::size_t at = 0; at < bytes.size(); at += sizeof number)
    std::memcpy(bytes.data() + at, &number, sizeof number);
  return {.fd = fd, .offset = block * block_bytes_, .data = Payload(IoBuf::copy_of(bytes))};
}

void Session::write_in_parallel(const FdPtr& fd, std::vector<BlockWrite>& writes) {
  parallel(writes, [&](BlockWrite& one) {
    one.outcome = write(fd, one.block, one.number);
    return Void{};
  });
}

std::vector<std::size_t> several_blocks(RandomStream& random) {
  std::vector<std::size_t> blocks;
  for (std::size_t block = 0; block < Object::blocks_max; ++block) {
    blocks.push_back(block);
    std::swap(blocks.back(), blocks[random.below(blocks.size())]);
  }
  blocks.resize(2 + random.below(Object::blocks_max - 1));
  return blocks;
}

Result<Void> Session::look_at(const std::string& path, State& state) {
  TRY(const Place place, find(path));
  if (!place.stat) return fail(Errno::noent, "sim", path + " is listed but not found");
  const Iatt& stat = *place.stat;
  Object object{.is_dir = stat.is_dir(), .is_link = stat.is_link()};
  if (stat.is_regular()) {
    TRY(const Open::Reply opened, open(place, O_RDONLY));
    TRY(object, read(opened.fd));
    if (stat.size != object.blocks * block_bytes_)
      return fail(Errno::proto, "sim", fmt::format("{} has size {}", path, stat.size));
  }
  object.mode = stat.mode & 07777;
  if (object.is_link) TRY_VOID(send(Readlink{.loc = Loc::of(place.loc.inode), .size = 4096}));
  const auto xattr = send(Getxattr{.loc = Loc::of(place.loc.inode), .name_ = sim_xattr});
  if (xattr)
    object.xattr = std::stoull(std::string(xattr->dict.get_text(sim_xattr).value_or("0")));
  else if (!(xattr.error() == Errno::nodata))
    return std::unexpected(xattr.error());
  state.names[path] = stat.gfid;
  state.objects[stat.gfid] = object;
  return Void{};
}

Result<Void> Session::look_into(const std::string& path, const std::string& prefix, State& state) {
  InodePtr directory = root();
  if (!path.empty()) {
    TRY(const Place place, find(path));
    if (!place.stat) return fail(Errno::noent, "sim", path + " is gone");
    directory = place.loc.inode;
  }
  TRY(const std::vector<DirEntry> entries, list(directory));
  for (const DirEntry& entry : entries) {
    const std::string below = path.empty() ? entry.name : path + "/" + entry.name;
    if (!below.starts_with(prefix)) continue;
    if (state.names.contains(below))
      return fail(Errno::proto, "sim", below + " is listed more than once");
    TRY_VOID(look_at(below, state));
    if (state.find(below)->is_dir) TRY_VOID(look_into(below, prefix, state));
  }
  return Void{};
}

Result<State> Session::look_at_all(const std::string& prefix) {
  State state;
  TRY_VOID(look_into("", prefix, state));
  return state;
}

void Session::check_call_time(std::string_view fop, Nanos began) const {
  const Nanos took = graph_.lane().now() - began;
  if (took > cluster_.call_time_max)
    cluster_.trace().wrong("{} of {} waits {} ms for a brick that lags", fop, process_.name,
                           took / std::chrono::milliseconds(1));
}

}  // namespace ashlar::sim
