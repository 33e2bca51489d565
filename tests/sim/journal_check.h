// Checks that a reader of the change journal learns of every change that a client saw succeed.
#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/xlator.h"
#include "protocol/journal/reader.h"
#include "protocol/lock_keys.h"
#include "protocol/recycle.h"
#include "tests/sim/trace.h"

namespace ashlar::sim {

/// The changes that have begun and that no batch has reported since.
class JournalCheck {
 public:
  struct Change {
    journal::Name name;  ///< Empty for the change of an object.
    Gfid object;
    std::uint64_t begin = 0, end = 0;
    bool is_reported = false;
    std::optional<Nanos> acknowledged_at = std::nullopt;
    std::int64_t acknowledged_s = 0;
  };
  using Ticket = std::list<Change>::iterator;

  JournalCheck(Lane& lane, Trace& trace) : lane_(lane), trace_(trace) {}

  Ticket begin(Change change) { return changes_.insert(changes_.end(), std::move(change)); }
  /// The change has turned out to concern another name.
  void rename(Ticket change, std::string name);
  void end(Ticket change, bool is_acknowledged);
  /// Continues from the saved position with a new reader, and reports what it should have returned.
  /// Returns true if it has reached the present. Suspends.
  bool read(Xlator& top);

 private:
  void note(const journal::Batch& batch);

  Lane& lane_;
  Trace& trace_;
  std::list<Change> changes_;
  std::vector<journal::Name> reported_in_bin_;
  std::string position_ = journal::Position{}.encode();
};

/// Stands in a client above the cluster translators, and tells the JournalCheck of its changes.
class JournalTap final : public EveryFopXlator<JournalTap> {
 public:
  using EveryFopXlator<JournalTap>::EveryFopXlator;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (std::same_as<F, Rename>)  // two names of one file stay as they are
      if (op.from.inode == op.to.inode) return next(call, op);
    // These two are commands: one moves locks, and the other asks for heal.
    if constexpr (AnyOf<F, Setxattr, Fsetxattr>)
      if (op.dict.contains(lock_keys::lockinfo) || op.dict.contains("trusted.replace-brick"))
        return next(call, op);
    std::vector<JournalCheck::Ticket> tickets;
    const auto add_name = [&](const Loc& loc) {
      tickets.push_back(check->begin({.name = {loc.pargfid(), loc.name}}));
    };
    if constexpr (std::same_as<F, Rename>) add_name(op.from);
    if constexpr (AnyOf<F, Rename, Link>)
      add_name(op.to);
    else if constexpr (EntryWrite<F>)
      add_name(op.loc);
    else if constexpr (std::same_as<F, Write>)
      tickets.push_back(check->begin(
          {.object = op.fd->gfid(), .begin = op.offset, .end = op.offset + op.data.size()}));
    else if constexpr (std::same_as<F, CopyFileRange>)
      tickets.push_back(
          check->begin({.object = op.to->gfid(), .begin = op.off_out, .end = op.off_out + 1}));
    else if constexpr (AnyOf<F, Truncate, Ftruncate, Setattr, Fsetattr, Setxattr, Fsetxattr>)
      tickets.push_back(check->begin({.object = target_inode(op)->gfid()}));
    Result<typename F::Reply> reply = next(call, op);
    bool has_changed = reply.has_value();
    if constexpr (std::same_as<F, CopyFileRange>) {
      has_changed = reply && reply->copied > 0;
      if (has_changed) tickets.front()->end = op.off_out + reply->copied;
    }
    if constexpr (AnyOf<F, Rename, Link>)  // distribute may choose another name in the recycle bin
      if (const auto kept = reply ? reply->xdata.get_bytes(recycle::name_key) : std::nullopt)
        check->rename(tickets.back(), std::string(*kept));
    for (const JournalCheck::Ticket& ticket : tickets) check->end(ticket, has_changed);
    return reply;
  }

  static inline JournalCheck* check = nullptr;
};

}  // namespace ashlar::sim
