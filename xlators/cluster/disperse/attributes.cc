// Changes of attributes, and what one brick can answer for all.
#include "core/reply_attributes.h"
#include "protocol/inode_keys.h"
#include "xlators/cluster/common/mode_change.h"
#include "xlators/cluster/disperse/disperse.h"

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

/// Before something is added to counters that the caller has read. An addition that was cut short is on some members only, and
/// their versions do not tell: each would be wrong in its own way. They get the values of most. Those that are away are behind by now.
/// cost  none, or 1 round trip for a tenure that found marks, 2 where counters differ. Suspends.
/// errors  again: they differed, and the caller may have read others · notconn
template <class F>
Result<Void> check_counters(Group& group, Tenure& tenure, Call& call, const F& op) {
  if (!op.xdata.contains(counter_keys::was_read)) return Void{};
  if (!tenure.has_found_marks() || tenure.has_compared_counters) return Void{};
  F ask = op;
  ask.xdata = {};
  for (const auto& [key, value] : op.dict)
    ask.dict.set_bytes(key, std::string(op.dict.get_bytes(key.text()).value_or("").size(), '\0'));
  const ChildSet members = tenure.members();
  const Answers<F> told = group.wind_all(members, call, ask);
  const ChildSet right = most_alike(
      succeeded(told), [&](std::size_t child) -> const Dict& { return (*told[child])->dict; });
  if (right.empty()) return std::unexpected(group.telling(told));
  const ChildSet wrong = succeeded(told) - right;
  ask.flags = XattropFlags::get_and_set;
  ask.dict = (*told[right.front()])->dict;
  const ChildSet equal = right | succeeded(group.wind_all(wrong, call, ask));
  TRY_VOID(tenure.confirm(equal, ChangeType::metadata));
  tenure.has_compared_counters = true;
  if (right == members) return Void{};
  return group.raise(Errno::again, "an addition was cut short here; read the counter again");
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
  if constexpr (AnyOf<F, Xattrop, Fxattrop>) TRY_VOID(check_counters(group_, *tenure, call, op));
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
  FdPtr fd;
  if constexpr (FdFop<F>) fd = op.fd;
  ChildSet tried;
  Error last(Errno::notconn);
  for (;;) {
    TRY(const ChildSet known, whole(call, inode, fd));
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
