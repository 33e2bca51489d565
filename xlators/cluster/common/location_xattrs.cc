// Merges the children's values of pathinfo and similar virtual xattrs.
#include "xlators/cluster/common/location_xattrs.h"

#include <limits.h>
#include <unistd.h>

#include <algorithm>
#include <ranges>

#include "protocol/keys.h"
#include "rpc/codec/xdr.h"
#include "xlators/cluster/common/group_keys.h"

namespace ashlar::cluster {
namespace {

constexpr std::string_view list_node_uuids = "trusted.glusterfs.list-node-uuids",
                           short_pathinfo = "glusterfs.pathinfo",
                           clear_locks_prefix = "glusterfs.clrlk",
                           interrupt_lock_prefix = "glusterfs.intrlk",
                           lock_info = lock_keys::lockinfo.text;
constexpr std::string_view null_uuid = "00000000-0000-0000-0000-000000000000";

bool is_pathinfo(std::string_view name) {
  return name == group_keys::pathinfo.text || name == short_pathinfo;
}

/// Merges the children's lockinfo values, each a serialized dict, into one. When the locks move to
/// another fd, each brick finds its own part in it. The reply is empty if there are no locks.
template <class F>
DictReply merged_lock_info(const Answers<F>& answers) {
  Dict all;
  for (const auto& answer : answers) {
    const auto part = answer && *answer ? (*answer)->dict.get_bytes(lock_info) : std::nullopt;
    if (!part) continue;
    XdrWriter packed;
    packed.bytes(*part);
    XdrReader in(packed.view());
    Dict dict;
    xdr::read_dict_blob(in, dict);
    if (in.ok()) all.merge(std::move(dict));
  }
  DictReply reply;
  if (all.empty()) return reply;
  XdrWriter out;
  xdr::write_dict_blob(out, all);
  XdrReader in(out.view());
  reply.dict.set_bytes(DictKey(lock_info), std::string(in.bytes()));
  return reply;
}

}  // namespace

bool is_location_xattr(std::string_view name) {
  return is_pathinfo(name) || name == list_node_uuids || name == group_keys::node_uuid.text ||
         name == lock_info || name.starts_with(clear_locks_prefix) ||
         name.starts_with(interrupt_lock_prefix) || name.starts_with(inventory_keys::prefix);
}

template <class F>
Result<DictReply> gather_locations(ChildGroup& group, Call& call, const F& op,
                                   std::string_view label) {
  const std::string& wanted = op.name_;
  F question = op;
  if (wanted == list_node_uuids) question.name_ = group_keys::node_uuid.text;
  Answers<F> answers = group.wind_all(group.up(), call, question);
  if constexpr (FdFop<F>)
    if (wanted == lock_info && op.fd && group.template has_lost_locks<F>(*op.fd, answers))
      return group.raise(Errno::badfd);
  const ChildSet known = succeeded(answers);
  if (known.empty()) return std::unexpected(most_relevant_error(answers));
  // A minority can have missed the files that an unreadable brick has.
  if (const ChildSet unread = with_disk_error(answers);
      wanted.starts_with(inventory_keys::prefix) && !unread.empty() &&
      2 * known.size() <= group.size())
    return std::unexpected(answers[unread.front()]->error());
  if (wanted == group_keys::node_uuid.text) return std::move(**answers[known.front()]);
  if (wanted == lock_info) return merged_lock_info<F>(answers);
  std::string all;
  for (std::size_t child = 0; child < group.size(); ++child) {
    std::string text(wanted == list_node_uuids ? null_uuid : "");
    if (known.contains(child))
      text = std::string((*answers[child])->dict.get_text(question.name_).value_or(text));
    if (text.empty()) continue;
    if (!all.empty()) all += wanted.starts_with(clear_locks_prefix) ? '\n' : ' ';
    all += text;
  }
  DictReply reply;
  reply.dict.set_text(DictKey(wanted), is_pathinfo(wanted)
                                           ? fmt::format("(<{}:{}> {})", label, group.domain(), all)
                                           : all);
  return reply;
}

Result<DictReply> gather_holders(ChildGroup& group, Call& call, const InodePtr& file,
                                 ChildSet children, std::string_view kind) {
  const Answers<Getxattr> answers =
      group.wind_all(children, call,
                     Getxattr{.loc = Loc::of(file), .name_ = std::string(locations::holders.text)});
  const ChildSet known = succeeded(answers);
  if (known.empty() || failed(answers) != failed_with(answers, Errno::notconn))
    return std::unexpected(most_relevant_error(answers));
  std::vector<std::string_view> hosts;
  std::string text(kind);
  for (const std::size_t child : known) {
    const std::string_view value =
        (*answers[child])->dict.get_text(locations::holders).value_or("");
    for (const auto part : std::views::split(value.substr(value.find(' ') + 1), ',')) {
      const std::string_view host(part.begin(), part.end());
      if (std::ranges::count(hosts, host) > 0) continue;
      text += hosts.empty() ? ' ' : ',';
      text += hosts.emplace_back(host);
    }
  }
  DictReply reply;
  reply.dict.set_text(locations::holders, std::move(text));
  return reply;
}

bool is_on_this_host(ChildGroup& group, Call& call, std::size_t child) {
  const auto reply = group.wind(child, call,
                                Getxattr{.loc = Loc::of(group.inodes().root()),
                                         .name_ = std::string(group_keys::pathinfo.text)});
  if (!reply) return false;
  char host[HOST_NAME_MAX + 1] = {};
  ::gethostname(host, sizeof host - 1);
  const auto info = reply->dict.get_text(group_keys::pathinfo);
  return info && info->find(fmt::format(":{}:", host)) != std::string_view::npos;
}

template Result<DictReply> gather_locations(ChildGroup&, Call&, const Getxattr&, std::string_view);
template Result<DictReply> gather_locations(ChildGroup&, Call&, const Fgetxattr&, std::string_view);

}  // namespace ashlar::cluster
