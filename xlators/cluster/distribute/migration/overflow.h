// Migrates a file whose subvolume has no room for it to grow.
#pragma once

#include <fcntl.h>

#include <cstdint>
#include <optional>

#include "xlators/cluster/distribute/migration/client_fops.h"
#include "xlators/cluster/distribute/migration/migrator.h"

namespace ashlar::distribute {

/// The fops that allocate space for a file's data.
template <class F>
concept Allocates = AnyOf<F, Write, Fallocate, Zerofill>;

/// If such a fop fails with ENOSPC, the client itself migrates the file to a subvolume that has
/// room and at least the same redundancy, and repeats the fop there (docs/internals/migration.md).
class Overflow : Component {
 public:
  Overflow(const MigratorParts& parts, MigrationClient& migration)
      : Component(parts.context), parts_(parts), migration_(migration) {}

  /// As MigrationClient::on_file. Suspends; cost after ENOSPC, a few round trips or the migration
  template <Allocates F>
  Result<typename F::Reply> on_file(Call& call, F& op);

 private:
  /// What a fop needs.
  struct Growth {
    std::uint64_t offset = 0, bytes = 0;
    bool is_append = false;
  };

  bool make_room(const InodePtr& file, Child full, const Growth& growth);
  Result<bool> migrate(const InodePtr& file, Child full, const Growth& growth);
  Result<std::optional<Write::Reply>> find_append(const Write& op, Child full,
                                                  const Error& failure);

  const MigratorParts parts_;
  MigrationClient& migration_;
};

template <Allocates F>
Result<typename F::Reply> Overflow::on_file(Call& call, F& op) {
  const InodePtr file = op.fd->inode();
  Growth growth{.offset = op.offset};
  if constexpr (std::same_as<F, Write>) {
    growth.bytes = op.data.size();
    growth.is_append = (op.fd->flags() & O_APPEND) != 0;
  } else {
    growth.bytes = op.size;
  }
  for (int attempt = 1;; ++attempt) {
    TRY(const Child child, parts_.lookup.cached_of(call, file));
    Result<typename F::Reply> reply = migration_.on_file(call, op);
    if (reply && growth.is_append) state_of(*file).size_after_append = reply->poststat.size;
    if (reply || reply.error() != Errno::nospc || attempt == retry_limits::overflow ||
        !make_room(file, child, growth))
      return reply;
    if constexpr (std::same_as<F, Write>)
      if (growth.is_append) {
        TRY(std::optional<Write::Reply> done, find_append(op, child, reply.error()));
        if (done) return *std::move(done);
      }
  }
}

}  // namespace ashlar::distribute
