// Builds a fragment of a new dispersed file from a copy in salvage.
#include "xlators/storage/posix/salvage/kept_fragment.h"

#include <fcntl.h>
#include <unistd.h>

#include <string>
#include <utility>

#include "protocol/encoding/big_endian.h"
#include "protocol/keys.h"
#include "xlators/storage/posix/backend/file_copy.h"

namespace ashlar::posix {
namespace {

/// The other xattrs describe the names, shards and history of the original, and are left out.
Result<Void> fill_new_fragment(const Node& kept, const salvage::NewFile& file,
                               CopiedContents& contents) {
  struct stat st{};
  if (const Errno found = kept.stat(st); found != Errno::ok) return fail(found);
  if (std::cmp_less(st.st_size, file.fragment_bytes))
    return fail(Errno::inval, {}, "the kept fragment has changed; repeat the command");
  const Node copy = Node::of_fd(contents.copy.get());
  TRY_VOID(copy_data(contents, 0, file.fragment_bytes));
  if (::ftruncate(copy.fd(), static_cast<off_t>(file.fragment_bytes)) != 0)
    return fail(last_errno());
  TRY(XattrList xattrs, read_named_xattrs(kept, {std::string(disperse_keys::config.text)}));
  xattrs.emplace_back(names::gfid, std::string(file.gfid.bytes.begin(), file.gfid.bytes.end()));
  xattrs.emplace_back(disperse_keys::size.text, to_big_endian(file.bytes));
  xattrs.emplace_back(disperse_keys::version.text, to_big_endian(1) + to_big_endian(1));
  // The bricks must agree on these, and may have lost different changes of them.
  st.st_uid = st.st_gid = 0;
  st.st_mode = S_IFREG | S_IRUSR | S_IWUSR;
  TRY_VOID(apply_attributes(copy, st, xattrs));
  return as_result(copy.sync(false));
}

}  // namespace

Result<std::uint64_t> read_fragment_number(const Node& fragment, KeyName xattr) {
  const Result<std::string> value = fragment.get_xattr(std::string(xattr.text).c_str());
  if (!value && value.error() != Errno::nodata) return std::unexpected(value.error());
  return from_big_endian(value.value_or(""));
}

Result<Void> copy_to_new_file(const Brick& brick, const Node& kept, const salvage::NewFile& file) {
  if (const Errno made = brick.make_second_level(file.gfid); made != Errno::ok) return fail(made);
  const Node handle = brick.handle(file.gfid);
  if (struct stat st{}; handle.stat(st) == Errno::ok) return fail(Errno::exist);
  const Node unfinished = Node::of_name(brick.unlink_dir(), file.gfid.text() + ".restore");
  CopiedContents contents;
  contents.source = Descriptor(::openat(kept.dirfd(), kept.name(), O_RDONLY | O_CLOEXEC));
  if (!contents.source) return fail(last_errno());
  contents.copy = Descriptor(::openat(unfinished.dirfd(), unfinished.name(),
                                      O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!contents.copy) return fail(last_errno());
  Result<Void> copied = fill_new_fragment(kept, file, contents);
  if (copied &&
      ::renameat(unfinished.dirfd(), unfinished.name(), handle.dirfd(), handle.name()) != 0)
    copied = fail(last_errno());
  if (!copied) ::unlinkat(unfinished.dirfd(), unfinished.name(), 0);  // or the next start does
  return copied;
}

}  // namespace ashlar::posix
