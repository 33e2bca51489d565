#pragma once

#include <functional>
#include <string>

#include "core/runtime/reached.h"
#include "core/xlator.h"
#include "protocol/disperse/write_ranges.h"
#include "protocol/fops/effects.h"
#include "protocol/heal.h"
#include "protocol/names/name_votes.h"
#include "tests/sim/delegation_audit.h"
#include "tests/sim/process.h"
#include "tests/sim/trace.h"

namespace ashlar::sim {

/// A request that creates, removes or renames a name.
struct NameChange {
  Process* process = nullptr;
  std::size_t brick = 0;
  std::string_view fop;
  std::int32_t pid = 0;
  Gfid new_directory = {};     ///< Of a MKDIR.
  bool replaces_file = false;  ///< Of a RENAME.
};

/// Between a process and a brick: the process's last act is whatever passed here before it was
/// killed. It has the name and the options remote-host and remote-subvolume of its protocol/client.
class Tap final : public EveryFopXlator<Tap> {
 public:
  using EveryFopXlator<Tap>::EveryFopXlator;

  /// Sets the public members of each new tap.
  static inline std::function<void(Tap&)> connect;

  Result<Void> init() override {
    connect(*this);
    return Void{};
  }
  Result<Void> reconfigure(const OptionMap&) override { return Void{}; }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (AnyOf<F, Mkdir, Rename>) before_name_change(name_change(call, op));
    if (changes_brick(op)) before_change(F::name);
    if (process->is_killed) return raise(Errno::notconn, "the process was killed");
    if constexpr (EntryWrite<F> || InodeWrite<F> || AnyOf<F, Put, Fsync>) on_change();
    if constexpr (std::same_as<F, Ipc>)
      if (op.op == delegation::renew_op) op.xdata.set_text(holder_name_key, holder_name());
    ++*requests;
    Result<typename F::Reply> reply = next(call, op);
    if (process->is_killed) return raise(Errno::notconn, "the process was killed");
    if (reply && std::same_as<F, Put>) reached("a brick carries out a PUT");
    if (reply && std::same_as<F, CopyFileRange>) reached("a brick copies a range");
    if (trace->is_detailed())
      note(F::name, subject(op), reply ? seen(*reply) : " -> " + describe(reply.error()));
    // The entries of a brick's indices are removed with UNLINK too, and have no attributes.
    if constexpr (std::same_as<F, Unlink>)
      if (reply && reply->postparent.is_valid()) after_removal(name_change(call, op));
    if constexpr (std::same_as<F, Rename>)
      if (reply) after_removal(name_change(call, op));
    return reply;
  }

  std::string holder_name() const { return fmt::format("{}/{}", process->name, graph().id()); }

  Process* process = nullptr;
  std::size_t brick = 0;
  Trace* trace = nullptr;
  std::size_t* requests = nullptr;
  std::function<void()> on_change;  ///< Is called before a request that changes something.
  std::function<void(const NameChange&)> before_name_change, after_removal;  ///< See Cluster.
  std::function<void(std::string_view fop)> before_change;

 private:
  template <class F>
  static bool changes_brick(const F& op) {
    if constexpr (AnyOf<F, Inodelk, Finodelk>)
      for (const auto& [key, operand] : op.xdata)
        if (key.text().starts_with(compound_keys::count) &&
            changes_value(XattropFlags::add32, operand))
          return true;
    if constexpr (std::same_as<F, Ipc>)
      return op.op == name_votes::propose_ipc || op.op == name_votes::notify_ipc;
    if constexpr (ChangesObject<F>) return is_change(op);
    return ChangesNames<F> || std::same_as<F, Fsync>;
  }
  template <class F>
  NameChange name_change(const Call& call, const F& op) const {
    NameChange change{.process = process, .brick = brick, .fop = F::name, .pid = call.pid};
    if constexpr (std::same_as<F, Mkdir>)
      change.new_directory = op.xdata.get_gfid(keys::gfid_req).value_or(Gfid::null());
    if constexpr (std::same_as<F, Rename>)
      change.replaces_file = op.to.inode && !op.to.inode->is_dir();
    return change;
  }
  void note(std::string_view fop, const std::string& what, const std::string& outcome) const {
    trace->add(Trace::message, "{}>b{} {} {}{}", process->name, brick, fop, what, outcome);
  }
  static std::string short_of(const Gfid& gfid) { return gfid.text().substr(0, 8); }
  static std::string short_of(const Loc& loc) {
    return loc.is_named() ? short_of(loc.pargfid()) + "/" + loc.name : short_of(loc.gfid());
  }
  template <class F>
  static std::string subject(const F& op) {
    if constexpr (requires { op.from.parent; })
      return short_of(op.from) + " " + short_of(op.to);
    else if constexpr (requires {
                         op.dict;
                         op.flags == XattropFlags::add32;
                       })
      return subject_of_object(op) + counted(op.dict) + noted(op.xdata);
    else if constexpr (requires { op.dict; })
      return subject_of_object(op) + named(op.dict);
    else if constexpr (std::same_as<F, Write>)
      return subject_of_object(op) +
             (write_ranges::has_list(op) ? fmt::format(" {} ranges", write_ranges::count(op)) : "");
    else if constexpr (requires { op.stbuf; })
      return subject_of_object(op) +
             (op.valid & setattr_valid::mode ? fmt::format(" mode {:o}", op.stbuf.mode) : "");
    else if constexpr (requires { op.basename; })
      return (op.cmd == EntrylkCmd::unlock ? "un " : "") + subject_of_object(op) + "/" +
             op.basename;
    else if constexpr (requires { op.flock; })
      return (op.flock.type == Flock::unlock ? "un " : "") + subject_of_object(op) +
             fmt::format(" {}+{}", op.flock.start, op.flock.len);
    else
      return subject_of_object(op);
  }
  /// Type and mode, where the reply has them, and whom the copy blames.
  template <class Reply>
  static std::string seen(const Reply& reply) {
    std::string text;
    if constexpr (requires { reply.stat.mode; }) text = fmt::format(" = {:o}", reply.stat.mode);
    if constexpr (requires { reply.xdata.begin(); }) {
      Dict counters;
      for (const auto& [key, value] : reply.xdata)
        if (key.text().starts_with("trusted.afr.")) counters.set(key, value);
      text += counted(counters);
    }
    return text;
  }
  /// The last words of the keys.
  static std::string named(const Dict& dict) {
    std::string text;
    for (const auto& [key, value] : dict)
      text += " " + std::string(key.text().substr(key.text().find_last_of('.') + 1));
    return text;
  }
  /// What an xattrop adds, as " client-1:0,0,1".
  static std::string counted(const Dict& counters) {
    std::string text;
    for (const auto& [key, value] : counters) {
      const std::string bytes(counters.get_bytes(key.text()).value_or(""));
      if (bytes.find_first_not_of('\0') == std::string::npos) continue;
      text += " " + std::string(key.text().substr(key.text().find_last_of('.') + 1)) + ":";
      for (std::size_t at = 0; at + 4 <= bytes.size(); at += 4) {
        std::uint32_t number = 0;
        for (const char byte : bytes.substr(at, 4))
          number = number << 8 | static_cast<unsigned char>(byte);
        text += (at > 0 ? "," : "") + std::to_string(static_cast<std::int32_t>(number));
      }
    }
    return text;
  }
  /// The name that the brick's index is to note or to drop.
  static std::string noted(const Dict& xdata) {
    std::string text;
    if (const auto name = xdata.get_text(index_keys::entry_create))
      text += fmt::format(" +{}", *name);
    if (const auto name = xdata.get_text(index_keys::entry_delete))
      text += fmt::format(" -{}", *name);
    return text;
  }
  template <class F>
  static std::string subject_of_object(const F& op) {
    if constexpr (requires { op.loc; })
      return short_of(op.loc);
    else if constexpr (requires { op.fd->gfid(); })
      return op.fd ? short_of(op.fd->gfid()) : "-";
    else
      return "";
  }
};

}  // namespace ashlar::sim
