// Copies data and attributes for snapshots and for salvage.
#include "xlators/storage/posix/backend/file_copy.h"

#include <unistd.h>

#include <algorithm>

namespace ashlar::posix {

Result<std::uint64_t> copy_data(CopiedContents& file, std::uint64_t begin, std::uint64_t end) {
  const int source = file.source.get();
  for (std::uint64_t at = begin; at < end;) {
    // SEEK_HOLE walks all extents up to the hole, so its answer is kept.
    if (at < file.data_begin || at >= file.data_end) {
      const off_t data = ::lseek(source, static_cast<off_t>(at), SEEK_DATA);
      const off_t hole = data < 0 ? data : ::lseek(source, data, SEEK_HOLE);
      if (data < 0 && errno == ENXIO) return UINT64_MAX;
      // A later piece, which is copied already, may have been truncated between the two calls.
      if (data >= 0 && static_cast<std::uint64_t>(data) >= end) return data;
      if (hole < 0) return fail(last_errno());
      at = file.data_begin = static_cast<std::uint64_t>(data);
      file.data_end = static_cast<std::uint64_t>(hole);
    }
    auto from = static_cast<off64_t>(at), to = from;
    const ssize_t copied = ::copy_file_range(source, &from, file.copy.get(), &to,
                                             std::min(end, file.data_end) - at, 0);
    if (copied < 0) return fail(last_errno());
    if (copied == 0) return fail(Errno::io, {}, "the file was truncated directly on the brick");
    at += static_cast<std::uint64_t>(copied);
  }
  return end;
}

Result<XattrList> read_named_xattrs(const Node& node, std::vector<std::string> all) {
  XattrList xattrs;
  for (std::string& name : all) {
    Result<std::string> value = node.get_xattr(name.c_str());
    if (!value && value.error() != Errno::nodata) return std::unexpected(value.error());
    if (value) xattrs.emplace_back(std::move(name), *std::move(value));
  }
  return xattrs;
}

/// In this order, because chown clears set-ID bits and file capabilities.
Result<Void> apply_attributes(const Node& node, const struct stat& st, const XattrList& xattrs) {
  TRY_VOID(as_result(node.chown(st.st_uid, st.st_gid)));
  if (!S_ISLNK(st.st_mode)) TRY_VOID(as_result(node.chmod(st.st_mode & 07777)));
  for (const auto& [name, value] : xattrs) {
    const Errno set = node.set_xattr(name.c_str(), value, 0);
    const bool is_optional = name.starts_with(names::gfid2path) || name.starts_with(names::pgfid);
    if (set != Errno::ok && !(is_optional && set == Errno::nospc))
      return fail(set, {}, "cannot set " + name);
  }
  const timespec times[2] = {st.st_atim, st.st_mtim};
  return as_result(node.set_times(times));
}

}  // namespace ashlar::posix
