// FileClient: file operations on top of fops, for code that sends requests of its own.
#pragma once

#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>

#include "core/xlator.h"
#include "protocol/fops/gone.h"

namespace ashlar {

/// The usual size of one batch of directory entries.
inline constexpr std::uint32_t listing_bytes = 128 << 10;

/// Sends fops to one translator for one caller. Every function that returns a Result suspends, and
/// several fibers may call them at once.
class FileClient {
 public:
  FileClient(Xlator& target, Call call) : call_(std::move(call)), target_(&target) {}
  /// Returns a client of the first child of `owner`.
  static FileClient below(const Xlator& owner, Call call) {
    return {*owner.children().front(), std::move(call)};
  }

  const Call& call() const { return call_; }

  /// Translators change the Call, so each fop gets its own.
  template <class F>
  Result<typename F::Reply> send(F op) const {
    Call own = call_;
    return target_->fop(own, op);
  }
  /// Sends a fop whose reply is of no interest.
  template <class F>
  Result<Void> perform(F op) const {
    TRY_VOID(send(std::move(op)));
    return Void{};
  }
  /// Returns nothing if the object or the name does not exist.
  Result<std::optional<Lookup::Reply>> find(Lookup op) const {
    return unless_gone(send(std::move(op)));
  }

  /// Repeats `request` until the end of its open directory, and calls `visit` for each entry except
  /// "." and "..". A `visit` that returns a value ends the listing with false or with an error.
  template <AnyOf<Readdir, Readdirp> F, class Visit>
  Result<Void> read_entries(F request, const Visit& visit) const {
    for (;;) {
      TRY(Readdir::Reply batch, send(request));
      for (DirEntry& entry : batch.entries) {
        request.offset = entry.d_off;
        if (entry.name == "." || entry.name == "..") continue;
        if constexpr (std::is_void_v<decltype(visit(entry))>) {
          visit(entry);
        } else {
          TRY(const bool goes_on, Result<bool>(visit(entry)));
          if (!goes_on) return Void{};
        }
      }
      if (batch.at_end || batch.entries.empty()) return Void{};
    }
  }
  /// Opens the directory for `request`, and continues as read_entries() does.
  template <AnyOf<Readdir, Readdirp> F, class Visit>
  Result<Void> read_directory(const InodePtr& directory, F request, const Visit& visit) const {
    TRY(Opendir::Reply opened, send(Opendir{.loc = Loc::of(directory)}));
    request.fd = std::move(opened.fd);
    return read_entries(std::move(request), visit);
  }

  /// Continues after short writes until all of `data` is written.
  Result<Void> write(const FdPtr& fd, std::uint64_t offset, Payload data) const {
    while (!data.empty()) {
      TRY(const Write::Reply reply, send(Write{.fd = fd, .offset = offset, .data = data}));
      if (reply.written == 0 || reply.written > data.size())
        return fail(Errno::io, target_->name(), "a write has made no progress");
      offset += reply.written;
      data = data.slice(reply.written, data.size());
    }
    return Void{};
  }

 protected:
  Call call_;

 private:
  Xlator* target_;
};

}  // namespace ashlar
