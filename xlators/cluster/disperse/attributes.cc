// Changes of attributes, and what one brick can answer for all.
#include "core/reply_attributes.h"
#include "xlators/cluster/disperse/disperse.h"
#include "xlators/cluster/group/mode_change.h"

namespace ashlar::disperse {
namespace {

/// Makes the attributes of a fragment in a reply those of the file.
template <class Reply>
void show_file(const Group& group, Reply& reply, std::uint64_t size) {
  const auto show = [&](Iatt& stat) {
    if (stat.is_regular()) group.show_size(stat, size);
  };
  if constexpr (requires { reply.poststat; }) {
    show(reply.prestat);
    show(reply.poststat);
  } else {
    for (const KeyName key :
         {ashlar::keys::prestat, ashlar::keys::poststat, ashlar::keys::iatt_in_xattr})
      if (const Iatt* there = reply.xdata.get_iatt(key)) {
        Iatt stat = *there;
        show(stat);
        reply.xdata.set_iatt(key, stat);
      }
  }
}

}  // namespace

/// cost  under a tenure 1 round trip; while a brick is away 1 more for the first change. Suspends.
template <AttributeChange F>
Result<typename F::Reply> Disperse::change_attributes(Call& call, F& op) {
  const InodePtr inode(target_inode(op));
  if (!inode) return raise(Errno::inval, "the request names no object");
  FdPtr fd;
  if constexpr (FdFop<F>) fd = op.fd;
  Shield shield;
  TRY(TenurePtr joined, tenures_.join(inode, fd, call, false));
  const Share tenure(tenures_, std::move(joined));
  const Turn turn(tenures_.state(*inode).attributes, Extent::whole(ChangeType::metadata));
  TRY_VOID(tenure->prepare(ChangeType::metadata));
  const ChildSet targets = tenure->members();
  Answers<F> answers = cluster::wind_to_all_alike(group_, targets, targets, call, op);
  const ChildSet done = succeeded(answers);
  if (!group_.is_quorum(done)) {
    const Error error = group_.telling(answers);
    const bool is_refused = failed_with(answers, error.code) == targets && error != Errno::notconn;
    if (!is_refused) tenure->leave_in_doubt(ChangeType::metadata);
    return std::unexpected(error);
  }
  TRY_VOID(tenure->confirm(done, ChangeType::metadata));
  // Not by who is a member now: all connections may have been lost since they answered.
  typename F::Reply reply = std::move(**answers[group_.choose_one(done, inode->gfid())]);
  show_file(group_, reply, tenure->size());
  return reply;
}

template Result<Setattr::Reply> Disperse::change_attributes(Call&, Setattr&);
template Result<Fsetattr::Reply> Disperse::change_attributes(Call&, Fsetattr&);
template Result<Setxattr::Reply> Disperse::change_attributes(Call&, Setxattr&);
template Result<Fsetxattr::Reply> Disperse::change_attributes(Call&, Fsetxattr&);
template Result<Removexattr::Reply> Disperse::change_attributes(Call&, Removexattr&);
template Result<Fremovexattr::Reply> Disperse::change_attributes(Call&, Fremovexattr&);
template Result<Xattrop::Reply> Disperse::change_attributes(Call&, Xattrop&);
template Result<Fxattrop::Reply> Disperse::change_attributes(Call&, Fxattrop&);

/// From one that has every change; from another one when that fails. cost  1 round trip. Suspends.
template <ReadOfOne F>
Result<typename F::Reply> Disperse::ask_one(Call& call, F& op) {
  const InodePtr inode(target_inode(op));
  if (!inode) return raise(Errno::inval, "the request names no object");
  ChildSet tried;
  Error last(Errno::notconn);
  for (;;) {
    TRY(const ChildSet known, whole(call, inode));
    const ChildSet left = known - tried;
    if (left.empty()) return std::unexpected(std::move(last));
    const std::size_t child = group_.choose_one(left, inode->gfid());
    Result<typename F::Reply> reply = group_.wind(child, call, op);
    if (reply || !is_childs_own(reply.error().code)) return reply;
    last = std::move(reply.error());
    if (tried.empty()) tenures_.forget(*inode);
    tried.add(child);
  }
}

template Result<Readlink::Reply> Disperse::ask_one(Call&, Readlink&);
template Result<Access::Reply> Disperse::ask_one(Call&, Access&);
template Result<Getxattr::Reply> Disperse::ask_one(Call&, Getxattr&);
template Result<Fgetxattr::Reply> Disperse::ask_one(Call&, Fgetxattr&);

}  // namespace ashlar::disperse
