// Formats fops and their replies as text for debug/trace.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <span>
#include <string>
#include <utility>

#include "core/fops.h"

namespace ashlar {

/// Formats a dict: text as it is, binary values in hexadecimal, and long values by their size.
inline std::string describe_dict(std::string_view title, const Dict& dict) {
  if (dict.empty()) return {};
  std::string text = fmt::format(" {}={{", title);
  std::string_view separator;
  for (const auto& [key, value] : dict) {
    std::string bytes = on_disk(value);
    if (!std::holds_alternative<DictBytes>(value) && !std::holds_alternative<Gfid>(value) &&
        bytes.ends_with('\0'))
      bytes.pop_back();
    const bool is_text =
        std::ranges::all_of(bytes, [](unsigned char c) { return std::isprint(c); });
    text += fmt::format("{}{}=", std::exchange(separator, " "), key.text());
    if (bytes.size() > 64)
      text += fmt::format("({} bytes)", bytes.size());
    else if (is_text)
      text += bytes;
    else
      text += fmt::format(
          "0x{:02x}",
          fmt::join(std::span(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size()),
                    ""));
  }
  return text + '}';
}

/// Formats a fop with its arguments.
template <class F>
std::string describe_request(const F& op) {
  std::string text(F::name);
  if constexpr (FdFop<F>)
    text += op.fd ? " fd of <gfid:" + op.fd->gfid().text() + ">" : " no fd";
  else if constexpr (LocFop<F>)
    text += ' ' + describe(op.loc);
  else if constexpr (AnyOf<F, Rename, Link>)
    text += ' ' + describe(op.from) + " to " + describe(op.to);
  else if constexpr (AnyOf<F, CopyFileRange>)
    if (op.from && op.to)
      text += " <gfid:" + op.from->gfid().text() + "> to <gfid:" + op.to->gfid().text() + ">";
  if constexpr (requires { op.offset; }) text += fmt::format(" offset={}", op.offset);
  if constexpr (requires { op.size; }) text += fmt::format(" size={}", op.size);
  if constexpr (requires { op.data; }) text += fmt::format(" bytes={}", op.data.size());
  if constexpr (requires { op.flags; })
    text += fmt::format(" flags={:#x}", static_cast<std::uint64_t>(op.flags));
  if constexpr (requires { op.mode; }) text += fmt::format(" mode={:#o}", op.mode);
  if constexpr (requires { op.valid; }) text += fmt::format(" valid={:#x}", op.valid);
  if constexpr (requires { op.name_; }) text += " name=" + op.name_;
  if constexpr (requires { op.volume; }) text += " domain=" + op.volume;
  if constexpr (requires { op.basename; }) text += " basename=" + op.basename;
  if constexpr (requires { op.flock; })
    text += fmt::format(" type={} start={} len={}", op.flock.type, op.flock.start, op.flock.len);
  if constexpr (requires { op.cmd; })
    text += fmt::format(" cmd={}", static_cast<std::uint32_t>(op.cmd));
  if constexpr (requires { op.dict.empty(); }) text += describe_dict("dict", op.dict);
  if constexpr (requires { op.xdata.empty(); }) text += describe_dict("xdata", op.xdata);
  return text;
}

inline std::string describe_iatt(std::string_view title, const Iatt& iatt) {
  if (!iatt.is_valid()) return {};
  return fmt::format(" {}={{gfid={} mode={:#o} nlink={} uid={} gid={} size={} blocks={}}}", title,
                     iatt.gfid.text(), iatt.mode, iatt.nlink, iatt.uid, iatt.gid, iatt.size,
                     iatt.blocks);
}

/// Formats a fop's reply or error.
template <class F>
std::string describe_outcome(const Result<typename F::Reply>& reply) {
  std::string text(F::name);
  if (!reply) return text + " failed: " + describe(reply.error());
  text += " done";
  if constexpr (requires { reply->written; }) text += fmt::format(" written={}", reply->written);
  if constexpr (requires { reply->data.size(); })
    text += fmt::format(" bytes={}", reply->data.size());
  if constexpr (requires { reply->entries; })
    text += fmt::format(" entries={}", reply->entries.size());
  if constexpr (requires { reply->dict.empty(); }) text += describe_dict("dict", reply->dict);
  if constexpr (requires { reply->stat; }) text += describe_iatt("stat", reply->stat);
  if constexpr (requires { reply->poststat; }) text += describe_iatt("poststat", reply->poststat);
  if constexpr (requires { reply->postparent; })
    text += describe_iatt("postparent", reply->postparent);
  return text;
}

}  // namespace ashlar
