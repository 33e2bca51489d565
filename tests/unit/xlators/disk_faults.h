#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "core/xlator.h"

namespace ashlar {

/// Stands above a leaf. It records the requests that succeed, and fails those that a test chooses.
class DiskFaults final : public EveryFopXlator<DiskFaults> {
 public:
  struct Request {
    std::size_t brick = 0;  ///< The last digit of the translator's name.
    std::string_view fop;
    Gfid gfid;               ///< Of the object; null for a request about a name.
    std::string name;        ///< Of a request about a name.
    std::uint32_t mode = 0;  ///< The permission bits that a setattr gives; else 0.
    bool is_datasync = false;
  };
  /// What all instances share. A test owns one for as long as its graphs exist.
  struct Script {
    Script() { current = this; }
    ~Script() { current = nullptr; }
    Script(const Script&) = delete;
    Script& operator=(const Script&) = delete;

    /// The position of the first recorded request from `from` on that fits; the log's size if none does.
    std::size_t find(std::size_t brick, std::string_view fop, std::size_t from = 0) const {
      while (from < log.size() && (log[from].brick != brick || log[from].fop != fop)) ++from;
      return std::min(from, log.size());
    }
    bool has(std::size_t brick, std::string_view fop) const {
      return find(brick, fop) < log.size();
    }

    std::vector<Request> log;
    std::function<bool(const Request&)> fails;  ///< With `error`.
    Errno error = Errno::io;
    Dict error_xdata;
    /// Reads return the bytes before this offset without an error, and fail from there on.
    std::uint64_t bad_sector = UINT64_MAX;
  };

  using EveryFopXlator<DiskFaults>::EveryFopXlator;
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    Request request{.brick = static_cast<std::size_t>(name().back() - '0'), .fop = F::name};
    if (const InodePtr inode{target_inode(op)}) request.gfid = inode->gfid();
    if constexpr (LocFop<F>) request.name = op.loc.name;
    if constexpr (AnyOf<F, Setattr, Fsetattr>)
      if (op.valid & setattr_valid::mode) request.mode = op.stbuf.mode & 07777;
    if constexpr (std::same_as<F, Fsync>) request.is_datasync = op.datasync;
    if (current->fails && current->fails(request)) {
      auto failure = raise(current->error, "injected");
      failure.error().xdata = current->error_xdata;
      return failure;
    }
    Result<typename F::Reply> reply = next(call, op);
    if (!reply) return reply;
    if constexpr (std::same_as<F, Read>) {
      const std::uint64_t bad = current->bad_sector;
      if (op.offset <= bad && bad - op.offset < reply->data.size()) {
        if (op.offset == bad) return raise(Errno::io, "bad sector");
        reply->data = reply->data.slice(0, bad - op.offset);
        reply->at_end = false;
      }
    }
    current->log.push_back(std::move(request));
    return reply;
  }

  static const XlatorModule& module() {
    static const XlatorModule faults = {xlator_abi_hash(), "test/disk-faults",
                                        &XlatorFactory<DiskFaults>::make,
                                        &XlatorFactory<DiskFaults>::options};
    return faults;
  }

 private:
  static inline Script* current = nullptr;
};

}  // namespace ashlar
