// The question whether a client has acknowledged changes of a file that the bricks do not have.
// It never leaves the client. See docs/internals/client-restart.md.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <string_view>

#include "core/fops.h"
#include "protocol/keys.h"

namespace ashlar::unwritten {

/// These translators acknowledge changes early. Each answers the request for itself, without
/// suspending and without passing it on.
inline constexpr std::array<std::string_view, 3> xlator_types = {
    "performance/new-files", "performance/write-behind", "performance/delegations"};

inline constexpr std::uint32_t query_ipc = 0x41555701;
/// In the request: the gfid of the file. In the reply: present if the translator holds a change of
/// the file, or has lost one without reporting that yet.
inline constexpr KeyName file_key{"ashlar.unwritten"};

/// In a request to write-behind, with the value 1: it answers when its queue for the file is empty,
/// or at the deadline of the call. It sends nothing earlier because of that. Suspends.
inline constexpr KeyName await_key{"ashlar.await-written"};

inline Ipc request(const Gfid& file) {
  Ipc op{.op = query_ipc};
  op.xdata.set_gfid(file_key, file);
  return op;
}
inline Gfid file_in(const Ipc& op) { return op.xdata.get_gfid(file_key).value_or(Gfid::null()); }
inline Ipc::Reply reply(bool has_changes) {
  Ipc::Reply made;
  if (has_changes) made.xdata.set_int(file_key, 1);
  return made;
}

/// performance/new-files and performance/write-behind; found by dynamic_cast.
class Buffer {
 public:
  virtual ~Buffer() = default;
  /// Waits until the changes that were acknowledged until now have been passed on. Suspends.
  /// errors  that of a change which has failed; its descriptor reports it too
  virtual Result<Void> write_out() = 0;
};

/// Marks the error with which a translator reports that it has discarded acknowledged changes.
inline Error as_loss(Error error) {
  error.xdata.set_int(recovery_keys::earlier_loss, 1);
  return error;
}

/// The files that have lost a change through some descriptor. A file counts while its token exists.
class Losses {
 public:
  using Token = std::shared_ptr<const Gfid>;

  Token add(const Gfid& file) {
    const auto place = files_->try_emplace(file).first;
    ++place->second;
    return Token(&place->first, [files = files_, place](const Gfid*) {
      if (--place->second == 0) files->erase(place);
    });
  }
  bool contains(const Gfid& file) const { return files_->contains(file); }
  std::size_t size() const { return files_->size(); }

 private:
  using TokenCounts = std::map<Gfid, std::size_t>;

  /// A token can outlive this object.
  const std::shared_ptr<TokenCounts> files_ = std::make_shared<TokenCounts>();
};

}  // namespace ashlar::unwritten
