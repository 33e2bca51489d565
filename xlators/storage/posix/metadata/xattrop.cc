// xattrop and fxattrop: atomic updates of counters in xattrs.
#include "xlators/storage/posix/metadata/xattrop.h"

#include <algorithm>

#include "protocol/encoding/big_endian.h"
#include "protocol/encoding/zeros.h"
#include "protocol/keys.h"
#include "xlators/storage/posix/data/migration_ends.h"
#include "xlators/storage/posix/fragments/fragment_sync.h"
#include "xlators/storage/posix/fragments/requests.h"
#include "xlators/storage/posix/metadata/xattr_room.h"
#include "xlators/storage/posix/metadata/xattrs.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

bool has_defaults(XattropFlags type) {
  return type == XattropFlags::add32_with_default || type == XattropFlags::add64_with_default;
}

std::size_t element_bytes(XattropFlags type) {
  return type == XattropFlags::add64 || type == XattropFlags::add64_with_default ? 8 : 4;
}

bool changes_counters(const Dict& operands) {
  return std::ranges::any_of(operands, [](const Dict::Entry& entry) {
    const auto* operand = std::get_if<DictBytes>(&entry.second);
    return operand && !has_only_zeros(operand->bytes);
  });
}

/// One key of an xattrop. The caller holds the object's update lock. cost  2 syscalls; 1 for a read
Result<Void> apply_one(const Node& node, XattropFlags type, const DictKey& key,
                       std::string_view operand, Dict& reply) {
  TRY(const std::size_t bytes, xattrop_value_bytes(type, operand));
  const std::string name(key.text());
  std::string current(bytes, '\0');
  const ssize_t got = node.get_xattr(name.c_str(), current.data(), bytes);
  if (got < 0 && got != -ENODATA) return fail(static_cast<Errno>(-got));
  if (got >= 0 && bytes == 0) return fail(Errno::inval);
  if (got < 0 && (type == XattropFlags::get_and_set || !has_only_zeros(operand)))
    if (const Errno room = check_xattr_name_room(node, name); room != Errno::ok) return fail(room);
  if (type == XattropFlags::get_and_set) {
    TRY_VOID(as_result(node.set_xattr(name.c_str(), operand, 0)));
    if (got >= 0) reply.set_bytes(key, current.substr(0, static_cast<std::size_t>(got)));
    return Void{};
  }
  if (!has_only_zeros(operand)) {
    current = xattrop_result(type, current, operand);
    TRY_VOID(as_result(node.set_xattr(name.c_str(), current, 0)));
  }
  reply.set_bytes(key, std::move(current));
  return Void{};
}

}  // namespace

Result<std::size_t> xattrop_value_bytes(XattropFlags type, std::string_view operand) {
  constexpr std::size_t xattr_bytes_max = 65536;
  if (type == XattropFlags::or_ || type == XattropFlags::and_ ||
      type > XattropFlags::add64_with_default)
    return fail(Errno::inval, {},
                "unsupported type of xattrop; only add and get-and-set are supported");
  const std::size_t bytes = has_defaults(type) ? operand.size() / 2 : operand.size();
  const bool is_array =
      type == XattropFlags::get_and_set ||
      (bytes % element_bytes(type) == 0 && (!has_defaults(type) || operand.size() % 2 == 0));
  if (operand.empty() || !is_array || bytes > xattr_bytes_max)
    return fail(Errno::inval, {},
                "an xattrop operand is empty, too long, or not an array of the type's integers");
  return bytes;
}

std::string xattrop_result(XattropFlags type, std::string_view current, std::string_view operand) {
  const std::size_t step = element_bytes(type);
  std::string result;
  result.reserve(current.size());
  for (std::size_t at = 0; at + step <= current.size(); at += step) {
    std::uint64_t value = from_big_endian(current.substr(at, step));
    if (has_defaults(type) && value == 0)
      value = from_big_endian(operand.substr(current.size() + at, step));
    result += to_big_endian(value + from_big_endian(operand.substr(at, step)), step);
  }
  return result;
}

/// A rollback discards the lost writes for good, and leaves a sound fragment. Suspends.
Result<Void> Posix::serve_sync_request(const Call& call, Target& target, const Dict& xdata) {
  const bool rolls_back = xdata.contains(disperse_keys::roll_back);
  if (rolls_back) writeback_errors_.make_final(target.gfid());
  WritebackErrors::Sync sync(writeback_errors_, target.gfid(), target.file() == nullptr);
  Result<Void> outcome = Void{};
  run_sync(sync, call.priority, [&] {
    const std::lock_guard lock(target.object().update);
    outcome = target.resolve_open();
    if (!outcome) return;
    outcome = run_sync_request(*brick_, target.gfid(), target.node(), xdata, log_,
                               [&] { return sync.run(*brick_, target.node(), false); });
  });
  if (outcome && rolls_back) writeback_errors_.record_repair(target.gfid());
  return outcome;
}

template <class F>
Result<DictReply> Posix::apply_xattrop(Call& call, F& op, Target& target) {
  if (has_sync_request(op.xdata)) TRY_VOID(serve_sync_request(call, target, op.xdata));
  const Settings& settings = *settings_;
  Result<DictReply> outcome = offload_brief([&]() -> Result<DictReply> {
    // Request keys in the xdata need the attributes; the counters alone do not.
    const bool needs_stat = !op.xdata.empty();
    TRY_VOID(needs_stat ? target.resolve() : target.resolve_quickly());
    TRY_VOID(check_not_migrating(*brick_, op.xdata, target));
    DictReply reply;
    {
      std::lock_guard lock(target.object().update);
      // The dirty xattr covers the times of writes, so write those first. A failure is retried
      // later.
      if (changes_counters(op.dict)) target.object().times.flush(target.node());
      TRY_VOID(prepare_fragment(*brick_, target, op.dict, op.xdata));
      for (const auto& [key, value] : op.dict) {
        const auto* bytes = std::get_if<DictBytes>(&value);
        if (!bytes || !has_namespace(key.text()) || is_identity(key.text()))
          return fail(Errno::inval, name(),
                      "xattrop of " + std::string(key.text()) +
                          ": the xattr is not allowed, or the value is not binary");
        Result<Void> applied = apply_one(target.node(), op.flags, key, bytes->bytes, reply.dict);
        target.object().xattr_changes.record_change();
        if (!applied) return fail(applied.error().code, name(), std::move(applied.error().detail));
      }
    }
    if (needs_stat) {
      Node node = target.node().borrow();
      TRY(reply.xdata, answer({*brick_, settings, op.xdata}, node, target.before(), target.gfid(),
                              target.object().times.value()));
      if (op.xdata.contains(keys::mode_in_xattr) && S_ISREG(target.before().st_mode))
        reply.xdata.set_int(keys::mode_in_xattr, target.before().st_mode);
      if (op.xdata.contains(keys::iatt_in_xattr))
        reply.xdata.set_iatt(keys::iatt_in_xattr, target.iatt());
      if (op.xdata.contains(disperse_keys::atomic_writes))
        TRY_VOID(describe_last_change(*brick_, target, reply.xdata));
    }
    return reply;
  });
  if (outcome) queue_zero_counter(target.inode(), op.dict, outcome->dict);
  if (outcome && op.xdata.contains(disperse_keys::rebuilt))
    writeback_errors_.record_rebuilt_fragment(target.gfid());
  // features/index fills in the time. Without an ordered journal, the undo log of the next write
  // could survive without the mark, and the fragment would still count as durable.
  if (outcome && outcome->xdata.contains(disperse_keys::fragment_length) &&
      brick_->has_ordered_journal() && !changed_files_.may_contain(target.gfid()) &&
      !brick_->undo_logs().has_log(target.gfid()))
    outcome->xdata.set_int(disperse_keys::checkpointed_at, 0);
  if (outcome) add_fd_counts(op.xdata, &target.inode(), outcome->xdata);
  return outcome;
}

/// cost  2 syscalls for each key, 1 for those that are only read; with xdata 1 more
Result<Xattrop::Reply> Posix::serve(Call& call, Xattrop& op) {
  TRY(InodePtr inode, inode_of(call, op.loc));
  // The brick's own marks for an interrupted change must reach a deleted file too.
  Target target(
      *this, std::move(inode),
      deleted_files::reaching({.time_flags = call.time_flags}, call.pid == pids::translator));
  return apply_xattrop(call, op, target);
}

/// cost  as xattrop
Result<Fxattrop::Reply> Posix::serve(Call& call, Fxattrop& op) {
  if (!op.fd) return raise(Errno::badf);
  Target target(*this, op.fd);
  return apply_xattrop(call, op, target);
}

}  // namespace ashlar::posix
