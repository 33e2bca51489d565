// Computes the usage of an object, and reads the facts that it depends on from a brick.
#include "protocol/quota_charge.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "core/keys.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/names/reserved_names.h"
#include "protocol/recycle.h"

namespace ashlar::quota {
namespace {

constexpr std::string_view shard_block_xattr = "trusted.glusterfs.shard.block-size";
constexpr std::string_view gfid2path_prefix = "trusted.gfid2path.", pgfid_prefix = "trusted.pgfid.";

/// /.shard and /.shard/.remove_me. A sharded file is charged for its shards.
constexpr Gfid shard_directories[] = {shard::directory_gfid,
                                      {.bytes = {0x77, 0xdd, 0x5a, 0x45, 0xdb, 0xf5, 0x45, 0x92,
                                                 0xb3, 0x1b, 0xb4, 0x40, 0x38, 0x23, 0x02, 0xe9}}};

constexpr std::uint64_t block_bytes = 512, charged_bytes_max = std::uint64_t{1} << 62;

/// Whether the objects in this directory count nothing.
bool is_exempt(const Gfid& directory) {
  return recycle::is_bin(directory) ||
         std::ranges::find(shard_directories, directory) != std::end(shard_directories);
}

/// Self-heal's directory in the root has a UUID in its name, and a gfid that differs from that UUID
/// in one bit. An application can choose a name, but not a gfid.
bool is_heal_directory(const Gfid& gfid, std::string_view name) {
  constexpr std::string_view prefix = root_names::anonymous_prefix;
  if (!name.starts_with(prefix)) return false;
  std::optional<Gfid> expected = Gfid::parse(name.substr(prefix.size()));
  if (expected) expected->bytes[0] ^= 1;
  return expected == gfid;
}

bool is_stripe_xattr(std::string_view name) {
  return name.starts_with("trusted.") && name.contains(".stripe-");
}

/// The decimal number at the start of `text`, or 0.
template <class Number>
Number decimal_prefix(std::string_view text) {
  Number number = 0;
  std::from_chars(text.begin(), text.end(), number);
  return number;
}

/// A piece that is not coalesced has holes for the chunks of the other children.
std::uint64_t own_chunks_bytes(const Charge& piece) {
  const std::uint64_t chunk = piece.stripe_chunk_bytes;
  if (piece.is_coalesced || chunk == 0 || piece.stripe_count == 0) return piece.length;
  const std::uint64_t chunks = piece.length / chunk, last = chunks % piece.stripe_count;
  const std::uint64_t whole = chunks / piece.stripe_count + (piece.stripe_index < last ? 1 : 0);
  return whole * chunk + (piece.stripe_index == last ? piece.length % chunk : 0);
}

/// The usage of an object to which the brick has allocated `allocated` bytes.
Usage usage_with(const Charge& charge, std::uint64_t allocated) {
  if (!charge.exists() || charge.is_internal || is_exempt(charge.parent)) return {};
  if (charge.is_directory()) return {.directories = 1};
  if (!S_ISREG(charge.mode)) return {.files = 1};
  if (charge.has_linkto && (charge.mode & 07777) == S_ISVTX) return {};
  const bool is_first = charge.stripe_index == 0;
  std::uint64_t bytes = 0;
  if (charge.shard_block_bytes == 0) {
    bytes = charge.data_fragments * std::min({own_chunks_bytes(charge), allocated,
                                              charged_bytes_max / charge.data_fragments});
  } else if (is_first) {
    // A block count that has become negative is huge here, so that the length counts.
    bytes =
        std::min(charge.sharded_length,
                 std::min(charge.sharded_blocks, charged_bytes_max / block_bytes) * block_bytes);
  }
  return {.bytes = static_cast<std::int64_t>((bytes + block_bytes - 1) / block_bytes * block_bytes),
          .files = is_first ? 1 : 0};
}

/// Calls a function like getxattr(2) with a buffer that is large enough.
template <class Read>
Result<std::string> read_sized(Read read) {
  constexpr std::size_t bytes_max = 65536;
  for (std::string text(512, '\0');; text.resize(bytes_max)) {
    const ssize_t got = read(text.data(), text.size());
    if (got >= 0) {
      text.resize(static_cast<std::size_t>(got));
      return text;
    }
    if (errno != ERANGE || text.size() == bytes_max) return fail(last_errno());
  }
}

Result<Charge> read_directory_handle(const std::string& path) {
  constexpr std::size_t parent_at = std::string_view("../../aa/bb/").size();
  TRY(const std::string text, read_sized([&](char* buffer, std::size_t size) {
        return ::readlink(path.c_str(), buffer, size);
      }));
  Charge charge{.mode = S_IFDIR, .names = 1};
  if (path.ends_with(Gfid::root().text())) return charge;
  if (text.size() <= parent_at + Gfid::text_length) return Charge{};
  const std::optional<Gfid> parent = Gfid::parse(text.substr(parent_at, Gfid::text_length));
  if (!parent) return Charge{};
  const std::string name = text.substr(parent_at + Gfid::text_length + 1);
  charge.parent = *parent;
  const Gfid gfid =
      Gfid::parse(std::string_view(path).substr(path.rfind('/') + 1)).value_or(Gfid::null());
  charge.is_internal = is_exempt(gfid) || (parent->is_root() && is_heal_directory(gfid, name));
  return charge;
}

/// The xattrs of a file on which its charge depends.
struct FileXattrs {
  Dict relevant;
  std::vector<std::string> references;  ///< The values of gfid2path xattrs: "PARENT-GFID/NAME".
  std::vector<Gfid> pgfids;
  Errno error = Errno::ok;
};

/// If the xattrs cannot be listed, it still reads those that have fixed names.
FileXattrs read_file_xattrs(BrickXattrs access, const std::string& path) {
  FileXattrs xattrs;
  Result<std::vector<std::string>> listed = access.list(path);
  if (!listed) {
    xattrs.error = listed.error().code;
    listed.emplace();
    for (const std::string_view name :
         {keys::dht_linkto.text, shard_block_xattr, shard_size_xattr, disperse_keys::config.text})
      listed->emplace_back(name);
  }
  for (const std::string& name : *listed) {
    const std::string_view view(name);
    if (view.starts_with(pgfid_prefix))
      if (const std::optional<Gfid> parent = Gfid::parse(view.substr(pgfid_prefix.size())))
        xattrs.pgfids.push_back(*parent);
    const bool is_reference = view.starts_with(gfid2path_prefix);
    if (!is_reference && !is_relevant(view)) continue;
    Result<std::string> value = read_sized([&](char* buffer, std::size_t size) {
      return access.get(path, name.c_str(), buffer, size);
    });
    if (value && is_reference)
      xattrs.references.push_back(*std::move(value));
    else if (value)
      xattrs.relevant.set_bytes(DictKey(view), *std::move(value));
    else if (value.error() != Errno::nodata)
      xattrs.error = value.error().code;
  }
  return xattrs;
}

std::optional<Gfid> parent_in(std::string_view reference) {
  return Gfid::parse(reference.substr(0, Gfid::text_length));
}

/// Whether the file is known not to have this name.
bool is_stale(const std::string& brick, const std::string& reference, const struct stat& file) {
  const std::optional<Gfid> parent = parent_in(reference);
  if (!parent) return true;
  struct stat named{};
  const std::string path = handle_path(brick, *parent) + reference.substr(Gfid::text_length);
  if (::lstat(path.c_str(), &named) == 0) return named.st_ino != file.st_ino;
  return errno == ENOENT || errno == ENOTDIR;
}

Result<Charge> read_file_charge(BrickXattrs access, const std::string& brick,
                                const std::string& path, const struct stat& file,
                                std::vector<std::string>& unrecorded) {
  FileXattrs xattrs = read_file_xattrs(access, path);
  if (xattrs.error == Errno::noent) return fail(Errno::noent);
  Charge charge{.mode = file.st_mode,
                .uid = file.st_uid,
                .gid = file.st_gid,
                .names = static_cast<std::uint32_t>(file.st_nlink - 1),
                .length = static_cast<std::uint64_t>(file.st_size),
                .allocated = static_cast<std::uint64_t>(file.st_blocks) * block_bytes,
                .xattr_error = xattrs.error};
  charge.set_xattrs(xattrs.relevant);
  std::vector<std::string>& names = xattrs.references;
  const auto is_gone = [&](const std::string& name) { return is_stale(brick, name, file); };
  // A crash during a rename can leave one reference too many.
  if (names.size() > charge.names && !std::ranges::all_of(names, is_gone))
    std::erase_if(names, is_gone);
  std::erase_if(unrecorded, [&](const std::string& name) {
    if (std::ranges::find(names, name) != names.end() || is_gone(name)) return true;
    names.push_back(name);
    return false;
  });
  for (const std::string& name : names)
    if (const std::optional<Gfid> parent = parent_in(name)) charge.add_parent(*parent);
  if (names.empty())
    for (const Gfid& parent : xattrs.pgfids) charge.add_parent(parent);
  charge.has_unknown_names = names.empty() ? xattrs.pgfids.empty() : names.size() < charge.names;
  if (charge.parent.is_null()) charge.parent = Gfid::root();
  return charge;
}

}  // namespace

Usage Charge::usage() const { return usage_with(*this, allocated); }

std::int64_t Charge::hole_bytes() const {
  return allocated >= length ? 0 : usage_with(*this, length).bytes - usage().bytes;
}

std::vector<Gfid> Charge::parents() const {
  std::vector<Gfid> all = {parent};
  all.insert(all.end(), other_parents.begin(), other_parents.end());
  return all;
}

void Charge::add_parent(const Gfid& directory) {
  if (parent.is_null() || (is_exempt(parent) && !is_exempt(directory))) parent = directory;
  if (directory == parent || is_exempt(directory)) return;
  const Gfid higher = std::max(parent, directory);
  parent = std::min(parent, directory);
  const auto at = std::ranges::lower_bound(other_parents, higher);
  if (at == other_parents.end() || *at != higher) other_parents.insert(at, higher);
}

void Charge::set_attributes(const Iatt& stat) {
  mode = stat.mode;
  uid = stat.uid;
  gid = stat.gid;
  length = stat.is_dir() ? 0 : stat.size;
  allocated = stat.is_dir() ? 0 : stat.blocks * block_bytes;
}

void Charge::set_xattrs(const Dict& xattrs) {
  for (const auto& [key, entry] : xattrs) {
    const std::string_view name = key.text();
    if (!is_relevant(name)) continue;
    const std::string value = on_disk(entry);
    if (name == keys::dht_linkto.text) {
      has_linkto = true;
    } else if (name == shard_block_xattr) {
      shard_block_bytes = leading_number(value);
    } else if (name == shard_size_xattr) {
      // A replica that awaits heal can have a negative length, because clients send differences.
      sharded_length = std::max<std::int64_t>(static_cast<std::int64_t>(leading_number(value)), 0);
      sharded_blocks = sharded_blocks_in(value);
    } else if (name == disperse_keys::config.text) {
      const std::uint64_t config = leading_number(value);
      const std::uint64_t bricks = config >> 32 & 0xff, redundancy = config >> 24 & 0xff;
      if (bricks > redundancy) data_fragments = static_cast<std::uint32_t>(bricks - redundancy);
    } else if (name.ends_with("-index")) {
      stripe_index = decimal_prefix<std::uint32_t>(value);
    } else if (name.ends_with("-count")) {
      stripe_count = decimal_prefix<std::uint32_t>(value);
    } else if (name.ends_with("-size")) {
      stripe_chunk_bytes = decimal_prefix<std::uint64_t>(value);
    } else if (name.ends_with("-coalesce")) {
      is_coalesced = decimal_prefix<std::uint32_t>(value) != 0;
    }
  }
}

bool is_relevant(std::string_view xattr) {
  return xattr == keys::dht_linkto.text || xattr == shard_block_xattr ||
         xattr == shard_size_xattr || xattr == disperse_keys::config.text || is_stripe_xattr(xattr);
}

std::uint64_t leading_number(std::string_view bytes) {
  return bytes.size() < sizeof(std::uint64_t) ? 0 : from_big_endian(bytes);
}

std::uint64_t sharded_blocks_in(std::string_view sizes) {
  constexpr std::size_t blocks_at = 16;
  return leading_number(sizes.substr(std::min(blocks_at, sizes.size())));
}

std::string handle_path(const std::string& brick, const Gfid& gfid) {
  const std::string text = gfid.text();
  std::string path;
  path.reserve(brick.size() + 2 * Gfid::text_length);
  path.append(brick).append("/.glusterfs/").append(text, 0, 2).append("/");
  path.append(text, 2, 2).append("/").append(text);
  return path;
}

Result<Charge> read_charge(BrickXattrs access, const std::string& brick, const std::string& path) {
  std::vector<std::string> unrecorded;
  return read_charge(access, brick, path, unrecorded);
}

Result<Charge> read_charge(BrickXattrs access, const std::string& brick, const std::string& path,
                           std::vector<std::string>& unrecorded) {
  struct stat file{};
  Result<Charge> charge = Charge{};
  if (::lstat(path.c_str(), &file) != 0)
    charge = fail(last_errno());
  else if (file.st_nlink > 1)  // a name and the handle
    charge = read_file_charge(access, brick, path, file, unrecorded);
  else if (S_ISLNK(file.st_mode))
    charge = read_directory_handle(path);
  if (!charge && charge.error() == Errno::noent) return Charge{};
  return charge;
}

}  // namespace ashlar::quota
