// GraphBuilder: stacks the blocks of a volfile and applies the volume's options to them.
#include "volfiles/graph_builder.h"

#include <algorithm>
#include <array>

#include "volfiles/option_lists.h"

namespace ashlar {
namespace {

std::string_view last_part(std::string_view type) { return type.substr(type.rfind('/') + 1); }

constexpr std::string_view user_xlator_prefix = "user.xlator.";

}  // namespace

VolumeBlock& GraphBuilder::add(std::string name, std::string_view type, Subvolumes subvolumes) {
  graph_.volumes.push_back(
      {.name = std::move(name), .type = std::string(type), .subvolumes = std::move(subvolumes)});
  return graph_.volumes.back();
}

VolumeBlock& GraphBuilder::stack(std::string_view type) {
  Subvolumes below;
  if (!graph_.volumes.empty()) below.push_back(top());
  return add(volume_.name + '-' + std::string(last_part(type)), type, std::move(below));
}

void GraphBuilder::insert_injected(std::string_view short_name) {
  for (const std::string_view type : {"debug/trace", "debug/error-gen", "debug/delay-gen"}) {
    if (value("debug." + std::string(last_part(type))) == short_name) stack(type);
  }
  // user.xlator.NAME = where; user.xlator.NAME.KEY = VALUE are the options of that block.
  const std::string first(user_xlator_prefix);
  for (auto it = volume_.options.lower_bound(first);
       it != volume_.options.end() && it->first.starts_with(first); ++it) {
    const std::string name = it->first.substr(first.size());
    if (name.empty() || name.find('.') != std::string::npos || it->second != short_name) continue;
    VolumeBlock& block = stack("user/" + name);
    const std::string option_prefix = it->first + '.';
    for (auto option = volume_.options.lower_bound(option_prefix);
         option != volume_.options.end() && option->first.starts_with(option_prefix); ++option) {
      block.set(option->first.substr(option_prefix.size()), option->second);
    }
  }
}

void GraphBuilder::apply_option(const VolumeOption& option, std::string_view value,
                                const std::function<bool(std::string_view type)>& wants) {
  for (VolumeBlock& block : graph_.volumes) {
    if (lists(option.xlators, block.type) && wants(block.type)) {
      block.set(option.xlator_option, value);
    }
  }
}

void GraphBuilder::apply_options(const std::function<bool(std::string_view type)>& wants) {
  for (const VolumeOption& option : volume_options()) {
    // performance.nfs.* names the same xlator types, but applies only to the NFS server's graph.
    if (option.is_special || option.key.starts_with("performance.nfs.")) continue;
    const auto set = volume_.options.find(std::string(option.key));
    if (set != volume_.options.end()) {
      apply_option(option, set->second, wants);
    } else if (option.is_written && option.default_value) {
      apply_option(option, *option.default_value, wants);
    }
  }
  // Per side: diagnostics.brick-X and diagnostics.client-X become X of that side's io-stats.
  const std::string prefix =
      side_ == GraphSide::brick ? "diagnostics.brick-" : "diagnostics.client-";
  for (VolumeBlock& block : graph_.volumes) {
    if (block.type != "debug/io-stats" || !wants(block.type)) continue;
    for (const std::string_view name :
         {"sys-log-level", "logger", "log-format", "log-buf-size", "log-flush-timeout"}) {
      copy_if_set(block, prefix + std::string(name), name);
    }
  }
}

void GraphBuilder::copy_if_set(VolumeBlock& block, std::string_view key,
                               std::string_view name) const {
  const auto set = volume_.options.find(std::string(key));
  if (set != volume_.options.end()) block.set(name, set->second);
}

Volfile GraphBuilder::take_finished() {
  for (VolumeBlock& block : graph_.volumes) std::ranges::reverse(block.options);
  return std::move(graph_);
}

std::string leaf_name(const Volume& volume, const Brick& brick) {
  const std::string& prefix = volume.leaf_prefix.empty() ? volume.name : volume.leaf_prefix;
  return prefix + "-client-" + std::to_string(brick.id);
}

std::string id_of(const Volume& volume, const Brick& brick) {
  return leaf_name(volume, brick) + (brick.node.is_null() ? "" : '@' + brick.node.text());
}

std::string thin_arbiter_name(const Volume& volume, std::span<const Brick> set) {
  const std::string& prefix = volume.leaf_prefix.empty() ? volume.name : volume.leaf_prefix;
  return prefix + "-ta-" + std::to_string(set.back().id + 1);
}

std::string_view transport_text(VolumeTransport transport) {
  switch (transport) {
    case VolumeTransport::rdma:
      return "rdma";
    case VolumeTransport::tcp_rdma:
      return "tcp,rdma";
    case VolumeTransport::tcp:
      break;
  }
  return "tcp";
}

VolumeTransport default_transport(const Volume& volume) {
  return volume.transport == VolumeTransport::rdma ? VolumeTransport::rdma : VolumeTransport::tcp;
}

}  // namespace ashlar
