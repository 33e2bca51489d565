// The outcomes of the requests that a client must not simply resend: appends and changes of names.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/fops.h"
#include "core/storage/files.h"
#include "protocol/recovery/request_log_keys.h"

namespace ashlar::server {

/// Each client has a row of request_log::slots entries. The log is a shared mapping of a file that
/// is never synced, so it survives a crash of the process but not a reboot.
/// Nothing here suspends.
class RequestLog {
 public:
  static constexpr std::size_t rows_max = 1024;
  /// Hashes of the directory entries that a request changes; 0 where there is none.
  using Names = std::array<std::uint32_t, 2>;

  struct Entry {
    std::int64_t number = 0;
    std::uint64_t offset = 0;
    Names names{};
    std::uint32_t written = 0;
    request_log::Outcome outcome = request_log::Outcome::not_applied;
  };

  /// A request in progress. It is ineffective until proceed(), and then interrupted until finish().
  class Request {
   public:
    /// row, number  without both, the request is not logged, but still contests others
    Request(RequestLog& log, std::optional<std::size_t> row, std::optional<std::int64_t> number,
            const Names& names);
    ~Request();
    Request(const Request&) = delete;
    Request& operator=(const Request&) = delete;

    void proceed();
    void finish(Errno result, std::uint64_t offset = 0, std::uint32_t written = 0);

   private:
    RequestLog& log_;
    Entry unlogged_;
    Entry* entry_ = &unlogged_;
    std::int64_t number_ = 0;
  };

  RequestLog() = default;
  ~RequestLog();
  RequestLog(const RequestLog&) = delete;
  RequestLog& operator=(const RequestLog&) = delete;

  /// Keeps the entries of an earlier process if it ran in the same boot. With an empty `path`, the
  /// log lasts only as long as this object.
  /// errors  those of open(2), posix_fallocate(3) and mmap(2)
  Result<Void> open(const std::string& path, std::string_view boot_id);

  /// Returns the client's row. A new client gets the row that has been unused for longest, and
  /// `new_token` with it.
  /// errors  nospc: all rows belong to connected clients · those of posix_fallocate(3)
  Result<std::size_t> attach(std::string_view identity, std::int64_t new_token);
  void detach(std::size_t row) { --sessions_[row]; }
  std::int64_t token(std::size_t row) const;

  /// Returns the request's entry, or one that is not applied if the request never began.
  Entry find(std::size_t row, std::int64_t number) const;

  template <class F>
  static Names names_of(const F& op) {
    if constexpr (std::same_as<F, Rename>)
      return {hash_of(op.from), hash_of(op.to)};
    else if constexpr (std::same_as<F, Link>)
      return {hash_of(op.to), 0};
    else if constexpr (LocFop<F>)
      return {hash_of(op.loc), 0};
    else
      return {};
  }

 private:
  struct Image;

  static std::uint32_t hash_of(const Loc& name);
  Errno allocate(std::size_t offset, std::size_t bytes) const;
  void watch(Entry& entry);
  void unwatch(const Entry& entry);

  Descriptor file_;
  Image* image_ = nullptr;
  std::vector<int> sessions_;  ///< For each row, the connections that use it.
  /// The entries without a certain result, under each of their names.
  std::unordered_multimap<std::uint32_t, Entry*> unresolved_;
};

}  // namespace ashlar::server
