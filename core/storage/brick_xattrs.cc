// Maps the names of a brick's xattrs, and finds out which form a brick has.
#include "core/storage/brick_xattrs.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/capability.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <utility>

#include "core/process/single_user.h"
#include "core/storage/files.h"
#include "core/text/text_parts.h"

namespace ashlar {
namespace {

constexpr std::string_view trusted_xattr_prefix = "trusted.", user_form_prefix = "user.t.";

/// The lowest bit is set for the user form. The other bits count the ServedXattrForm objects.
constinit std::atomic<std::uint32_t> served_form_word = 0;

int fail_call_with(int code) {
  errno = code;
  return -1;
}

Result<bool> has_volume_id_in(XattrForm form, const std::string& root) {
  if (BrickXattrs(form).get(root, "trusted.glusterfs.volume-id", nullptr, 0) >= 0) return true;
  const Errno code = last_errno();
  if (code == Errno::nodata || code == Errno::opnotsupp) return false;
  return fail(code, {}, fmt::format("cannot read the volume ID of {}: {}", root, describe(code)));
}

/// A brick's .glusterfs is all that shows of it to a process that cannot read its xattrs.
bool may_be_unreadable_brick(const std::string& root) {
  struct stat st{};
  if (::lstat((root + "/.glusterfs").c_str(), &st) != 0 && (errno == ENOENT || errno == ENOTDIR))
    return false;
  return BrickXattrs(XattrForm::trusted).get(root, "trusted.gfid", nullptr, 0) < 0 &&
         !may_use_trusted_xattrs();
}

}  // namespace

// NOLINTNEXTLINE(*-member-init): mapped_ is read only after it has been filled
StoredName::StoredName(XattrForm form, const char* name) : text_(name) {
  const std::string_view whole(name);
  if (is_reserved_xattr(form, whole)) {
    text_ = nullptr;
  } else if (form == XattrForm::user && whole.starts_with(trusted_xattr_prefix) &&
             whole.size() <= XATTR_NAME_MAX) {  // the kernel refuses a longer name
    char* const rest = std::ranges::copy(user_form_prefix, mapped_.data()).out;
    *std::ranges::copy(whole.substr(trusted_xattr_prefix.size()), rest).out = '\0';
    text_ = mapped_.data();
  }
}

bool is_reserved_xattr(XattrForm form, std::string_view name) {
  return form == XattrForm::user ? name.starts_with(user_form_prefix)
                                 : name == "user.t.glusterfs.volume-id";
}

std::vector<std::string> visible_xattr_names(XattrForm form, std::vector<std::string> stored) {
  if (form == XattrForm::trusted) return stored;
  std::erase_if(stored, [](const auto& name) { return name.starts_with(trusted_xattr_prefix); });
  for (std::string& name : stored)
    if (name.starts_with(user_form_prefix))
      name.replace(0, user_form_prefix.size(), trusted_xattr_prefix);
  return stored;
}

std::vector<std::string> parse_xattr_list(XattrForm form, std::string_view list) {
  std::vector<std::string> stored;
  while (!list.empty()) stored.emplace_back(take_until(list, '\0'));
  return visible_xattr_names(form, std::move(stored));
}

/// capget(2) would also report a capability that is valid only in a user namespace. The kernel
/// checks the permission for a removal before it looks for the xattr.
bool may_use_trusted_xattrs() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return false;
  const Descriptor reader(ends[0]), writer(ends[1]);
  // EACCES comes from a security module, which the kernel asks later still.
  return ::fremovexattr(writer.get(), "trusted.never-set") == 0 || errno == ENODATA ||
         errno == EOPNOTSUPP || errno == EACCES;
}

Result<Void> check_user_form_capabilities() {
  if (is_single_user()) return Void{};
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  if (::syscall(SYS_capget, &header, sets.data()) != 0) {
    const Errno code = last_errno();
    return fail(code, {},
                fmt::format("cannot read the process's capabilities: {}", describe(code)));
  }
  std::vector<std::string_view> missing;
  for (const auto& [bit, name] : {std::pair(CAP_CHOWN, "CAP_CHOWN"),
                                  {CAP_DAC_OVERRIDE, "CAP_DAC_OVERRIDE"},
                                  {CAP_FOWNER, "CAP_FOWNER"},
                                  {CAP_FSETID, "CAP_FSETID"}})
    if ((sets[0].effective & (1U << bit)) == 0) missing.emplace_back(name);
  if (missing.empty()) return Void{};
  return fail(Errno::perm, {},
              fmt::format("the server lacks {}, which a brick needs to manage the files of all "
                          "users. Run it as root, in a container or user namespace if you like, "
                          "and do not drop these capabilities",
                          fmt::join(missing, ", ")));
}

Result<std::optional<XattrForm>> read_xattr_form(const std::string& root) {
  TRY(const bool is_trusted, has_volume_id_in(XattrForm::trusted, root));
  TRY(const bool is_user, has_volume_id_in(XattrForm::user, root));
  if (is_trusted && is_user)
    return fail(Errno::inval, {},
                fmt::format("{} has both trusted.glusterfs.volume-id and "
                            "user.t.glusterfs.volume-id, so it is unknown which of its xattrs are "
                            "current. Remove the one that does not have the form of the volume",
                            root));
  if (is_trusted || is_user) return is_user ? XattrForm::user : XattrForm::trusted;
  if (!may_be_unreadable_brick(root)) return std::nullopt;
  return fail(
      Errno::perm, {},
      fmt::format("{} has a .glusterfs directory, and may be a brick with trusted.* xattrs, "
                  "which cannot be read without CAP_SYS_ADMIN. Run the server as root on "
                  "the host or in a privileged container",
                  root));
}

BrickXattrs BrickXattrs::of_served_brick() {
  return BrickXattrs((served_form_word.load() & 1) != 0 ? XattrForm::user : XattrForm::trusted);
}

Result<BrickXattrs> BrickXattrs::of_root(const std::string& root) {
  TRY(const std::optional<XattrForm> form, read_xattr_form(root));
  return BrickXattrs(form.value_or(XattrForm::trusted));
}

ssize_t BrickXattrs::get(Object object, const char* name, void* value, std::size_t size) const {
  const StoredName stored(form_, name);
  if (!stored) return fail_call_with(ENODATA);
  return object.path ? ::lgetxattr(object.path, stored.c_str(), value, size)
                     : ::fgetxattr(object.fd, stored.c_str(), value, size);
}

int BrickXattrs::set(Object object, const char* name, const void* value, std::size_t size,
                     int flags) const {
  const StoredName stored(form_, name);
  if (!stored) return fail_call_with(EPERM);
  return object.path ? ::lsetxattr(object.path, stored.c_str(), value, size, flags)
                     : ::fsetxattr(object.fd, stored.c_str(), value, size, flags);
}

int BrickXattrs::remove(Object object, const char* name) const {
  const StoredName stored(form_, name);
  if (!stored) return fail_call_with(EPERM);
  return object.path ? ::lremovexattr(object.path, stored.c_str())
                     : ::fremovexattr(object.fd, stored.c_str());
}

Result<std::vector<std::string>> BrickXattrs::list(Object object) const {
  for (std::string text(1024, '\0');; text.resize(XATTR_LIST_MAX)) {
    const ssize_t size = object.path ? ::llistxattr(object.path, text.data(), text.size())
                                     : ::flistxattr(object.fd, text.data(), text.size());
    if (size >= 0) return parse_xattr_list(form_, {text.data(), static_cast<std::size_t>(size)});
    if (errno != ERANGE || text.size() == XATTR_LIST_MAX) return fail(last_errno());
  }
}

ServedXattrForm::ServedXattrForm(XattrForm form) {
  const std::uint32_t bit = form == XattrForm::user ? 1 : 0;
  std::uint32_t word = served_form_word.load();
  while (!is_set_ && (word < 2 || (word & 1) == bit))
    is_set_ = served_form_word.compare_exchange_weak(word, ((word & ~1U) + 2) | bit);
}

/// The form stays, so that work which outlives the brick still uses the right names.
ServedXattrForm::~ServedXattrForm() {
  if (is_set_) served_form_word -= 2;
}

}  // namespace ashlar
