// Computes the usage of an object, and reads the facts that it depends on from a brick.
#include "protocol/quota_charge.h"

#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "core/keys.h"
#include "protocol/disperse_keys.h"
#include "protocol/recycle.h"

namespace ashlar::quota {
namespace {

constexpr std::string_view shard_block_xattr = "trusted.glusterfs.shard.block-size";
constexpr std::string_view gfid2path_prefix = "trusted.gfid2path.", pgfid_prefix = "trusted.pgfid.";

/// /.shard and /.shard/.remove_me. A sharded file is charged for its shards.
constexpr Gfid shard_directories[] = {{.bytes = {0xbe, 0x31, 0x86, 0x38, 0xe8, 0xa0, 0x4c, 0x6d,
                                                 0x97, 0x7d, 0x7a, 0x93, 0x7a, 0xa8, 0x48, 0x06}},
                                      {.bytes = {0x77, 0xdd, 0x5a, 0x45, 0xdb, 0xf5, 0x45, 0x92,
                                                 0xb3, 0x1b, 0xb4, 0x40, 0x38, 0x23, 0x02, 0xe9}}};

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
  charge.is_internal = parent->is_root() && (name == ".shard" || name == recycle::root_name ||
                                             name.starts_with(".glusterfs-"));
  return charge;
}

/// `references` are values of gfid2path xattrs: "PARENT/NAME". A crash during a rename can leave
/// one too many, and then only those count that lead to the file.
std::optional<Gfid> lowest_parent(const std::string& brick, const struct stat& file,
                                  std::vector<std::string> references) {
  std::ranges::sort(references);
  const bool has_surplus = references.size() >= file.st_nlink;
  std::optional<Gfid> lowest;
  for (const std::string& reference : references) {
    const std::optional<Gfid> parent = Gfid::parse(reference.substr(0, Gfid::text_length));
    if (!parent) continue;
    if (!has_surplus) return parent;
    struct stat named{};
    const std::string path = handle_path(brick, *parent) + reference.substr(Gfid::text_length);
    if (::lstat(path.c_str(), &named) == 0 && named.st_ino == file.st_ino) return parent;
    if (!lowest) lowest = parent;
  }
  return lowest;
}

Result<Charge> read_file_charge(const std::string& brick, const std::string& path,
                                const struct stat& file) {
  TRY(const std::string names, read_sized([&](char* buffer, std::size_t size) {
        return ::llistxattr(path.c_str(), buffer, size);
      }));
  Dict xattrs;
  std::vector<std::string> references;
  std::optional<Gfid> lowest_pgfid;
  for (std::size_t at = 0; at < names.size(); at = names.find('\0', at) + 1) {
    const char* const name = names.c_str() + at;
    const std::string_view view(name);
    if (view.starts_with(pgfid_prefix)) {
      const std::optional<Gfid> parent = Gfid::parse(view.substr(pgfid_prefix.size()));
      if (parent && (!lowest_pgfid || *parent < *lowest_pgfid)) lowest_pgfid = parent;
    }
    const bool is_reference = view.starts_with(gfid2path_prefix);
    if (!is_reference && !is_relevant(view)) continue;
    Result<std::string> value = read_sized([&](char* buffer, std::size_t size) {
      return ::lgetxattr(path.c_str(), name, buffer, size);
    });
    if (!value && value.error() == Errno::nodata) continue;  // removed since it was listed
    if (!value) return std::unexpected(std::move(value).error());
    if (is_reference)
      references.push_back(*std::move(value));
    else
      xattrs.set_bytes(DictKey(view), *std::move(value));
  }
  Charge charge{.mode = file.st_mode,
                .uid = file.st_uid,
                .gid = file.st_gid,
                .names = static_cast<std::uint32_t>(file.st_nlink - 1),
                .length = static_cast<std::uint64_t>(file.st_size),
                .parent = lowest_parent(brick, file, std::move(references))
                              .value_or(lowest_pgfid.value_or(Gfid::root()))};
  charge.set_xattrs(xattrs);
  return charge;
}

}  // namespace

Usage Charge::usage() const {
  constexpr std::uint64_t unit = 512, bytes_max = std::uint64_t{1} << 62;
  const bool is_shard = std::ranges::find(shard_directories, parent) != std::end(shard_directories);
  if (!exists() || is_internal || is_shard || recycle::is_bin(parent)) return {};
  if (is_directory()) return {.directories = 1};
  if (!S_ISREG(mode)) return {.files = 1};
  if (has_linkto && (mode & 07777) == S_ISVTX) return {};
  const bool is_first = stripe_index == 0;
  std::uint64_t bytes = std::min(own_chunks_bytes(*this), bytes_max / data_fragments);
  bytes *= data_fragments;
  if (shard_block_bytes != 0) bytes = is_first ? std::min(sharded_length, bytes_max) : 0;
  return {.bytes = static_cast<std::int64_t>((bytes + unit - 1) / unit * unit),
          .files = is_first ? 1 : 0};
}

void Charge::set_attributes(const Iatt& stat) {
  mode = stat.mode;
  uid = stat.uid;
  gid = stat.gid;
  length = stat.is_dir() ? 0 : stat.size;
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
      sharded_length = leading_number(value);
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
  std::uint64_t number = 0;
  if (bytes.size() < sizeof number) return 0;
  for (const char byte : bytes.substr(0, sizeof number))
    number = number << 8 | static_cast<unsigned char>(byte);
  return number;
}

std::string handle_path(const std::string& brick, const Gfid& gfid) {
  const std::string text = gfid.text();
  std::string path;
  path.reserve(brick.size() + 2 * Gfid::text_length);
  path.append(brick).append("/.glusterfs/").append(text, 0, 2).append("/");
  path.append(text, 2, 2).append("/").append(text);
  return path;
}

Result<Charge> read_charge(const std::string& brick, const std::string& path) {
  struct stat file{};
  Result<Charge> charge = Charge{};
  if (::lstat(path.c_str(), &file) != 0)
    charge = fail(last_errno());
  else if (file.st_nlink > 1)  // a name and the handle
    charge = read_file_charge(brick, path, file);
  else if (S_ISLNK(file.st_mode))
    charge = read_directory_handle(path);
  if (!charge && charge.error() == Errno::noent) return Charge{};
  return charge;
}

}  // namespace ashlar::quota
