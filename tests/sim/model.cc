#include "tests/sim/model.h"

#include <algorithm>

namespace ashlar::sim {
namespace {

std::string parent_of(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string::npos ? "" : path.substr(0, slash);
}

/// ok, or why nothing can have this path.
Errno way_to(const State& state, const std::string& path) {
  const std::string parent = parent_of(path);
  if (parent.empty()) return Errno::ok;
  const Object* object = state.find(parent);
  if (!object) return Errno::noent;
  return object->is_dir ? Errno::ok : Errno::notdir;
}

/// ok when the object is there.
Errno look(const State& state, const std::string& path) {
  const Errno way = way_to(state, path);
  return way != Errno::ok || state.find(path) ? way : Errno::noent;
}

void move_name(State& state, const std::string& from, const std::string& to) {
  std::map<std::string, Gfid> moved;
  for (const auto& [path, gfid] : state.names)
    if (path == from || path.starts_with(from + "/")) moved[to + path.substr(from.size())] = gfid;
  std::erase_if(state.names, [&](const auto& one) {
    return one.first == from || one.first.starts_with(from + "/");
  });
  for (const auto& [path, gfid] : moved) state.names[path] = gfid;
}

/// Whether `to` can be taken by what is at `from`.
Errno may_rename(const State& state, const std::string& from, const std::string& to) {
  if (const Errno code = look(state, from); code != Errno::ok) return code;
  if (const Errno code = way_to(state, to); code != Errno::ok) return code;
  if (to.starts_with(from + "/")) return Errno::inval;
  const Object* target = state.find(to);
  if (!target) return Errno::ok;
  const bool is_dir = state.find(from)->is_dir;
  if (is_dir && !target->is_dir) return Errno::notdir;
  if (!is_dir && target->is_dir) return Errno::isdir;
  if (is_dir && from != to && !state.entries(to).empty()) return Errno::notempty;
  return Errno::ok;
}

}  // namespace

const Object* State::find(const std::string& path) const {
  const auto name = names.find(path);
  return name == names.end() ? nullptr : &objects.at(name->second);
}

std::size_t State::links(const Gfid& gfid) const {
  return static_cast<std::size_t>(
      std::ranges::count_if(names, [&](const auto& one) { return one.second == gfid; }));
}

std::set<std::string> State::entries(const std::string& directory) const {
  std::set<std::string> found;
  for (const auto& [path, gfid] : names)
    if (parent_of(path) == directory)
      found.insert(directory.empty() ? path : path.substr(directory.size() + 1));
  return found;
}

void State::drop_nameless() {
  std::erase_if(objects, [&](const auto& one) { return links(one.first) == 0; });
}

std::string State::text() const {
  std::string text;
  for (const auto& [path, gfid] : names) {
    const Object& object = objects.at(gfid);
    text += fmt::format(" {}={}{}:{:o}", path,
                        object.is_dir    ? "dir "
                        : object.is_link ? "link "
                                         : "",
                        gfid.text().substr(0, 8), object.mode);
    for (std::size_t i = 0; i < object.blocks; ++i) text += fmt::format(",{}", object.content[i]);
    if (object.xattr) text += fmt::format(" x{}", object.xattr);
  }
  return text.empty() ? " nothing" : text;
}

namespace steps {

Step make(std::string path, Gfid gfid, Object object) {
  return [=](State& state) {
    if (const Errno code = way_to(state, path); code != Errno::ok) return code;
    if (state.find(path)) return Errno::exist;
    state.names[path] = gfid;
    state.objects[gfid] = object;
    return Errno::ok;
  };
}

Step unlink(std::string path) {
  return [=](State& state) {
    if (const Errno code = look(state, path); code != Errno::ok) return code;
    if (state.find(path)->is_dir) return Errno::isdir;
    state.names.erase(path);
    return Errno::ok;
  };
}

Step rmdir(std::string path) {
  return [=](State& state) {
    if (const Errno code = look(state, path); code != Errno::ok) return code;
    if (!state.find(path)->is_dir) return Errno::notdir;
    if (!state.entries(path).empty()) return Errno::notempty;
    state.names.erase(path);
    return Errno::ok;
  };
}

Step rename(std::string from, std::string to) {
  return [=](State& state) {
    if (const Errno code = may_rename(state, from, to); code != Errno::ok) return code;
    if (state.find(to) && state.names[from] == state.names[to]) return Errno::ok;
    move_name(state, from, to);
    return Errno::ok;
  };
}

Step rename_half(std::string from, std::string to) {
  return [=](State& state) {
    if (const Errno code = may_rename(state, from, to); code != Errno::ok) return code;
    if (state.find(from)->is_dir) return Errno::inval;
    state.names[to] = state.names[from];
    return Errno::ok;
  };
}

Step link(std::string from, std::string to) {
  return [=](State& state) {
    if (const Errno code = look(state, from); code != Errno::ok) return code;
    if (const Errno code = way_to(state, to); code != Errno::ok) return code;
    if (state.find(to)) return Errno::exist;
    if (state.find(from)->is_dir) return Errno::perm;
    state.names[to] = state.names[from];
    return Errno::ok;
  };
}

Step append(Gfid gfid, std::uint64_t number) {
  return [=](State& state) {
    const auto found = state.objects.find(gfid);
    if (found == state.objects.end()) return Errno::noent;
    Object& object = found->second;
    if (object.blocks == Object::blocks_max) return Errno::io;
    object.content[object.blocks++] = number;
    return Errno::ok;
  };
}

Step change(Gfid gfid, std::function<void(Object&)> how) {
  return [=](State& state) {
    const auto object = state.objects.find(gfid);
    if (object == state.objects.end()) return Errno::noent;
    how(object->second);
    return Errno::ok;
  };
}

}  // namespace steps

void Domain::succeeded(const Step& step, const std::string& what) {
  if (!checkpoint_.empty()) steps_.push_back(step);
  std::set<State> after;
  for (State state : states_)
    if (step(state) == Errno::ok) after.insert(std::move(state));
  if (after.empty())
    trace_.wrong("{} succeeded, which it cannot:{}", what, some_states());
  else
    states_ = std::move(after);
}

void Domain::refused(const Step& step, Errno code, const std::string& what) {
  const bool is_possible = may([&](State state) { return step(state) == code; });
  if (!is_possible)
    trace_.wrong("{} failed with {}, which it cannot:{}", what, describe(Error(code, "", "")),
                 some_states());
}

void Domain::unknown(const Step& step) {
  if (!checkpoint_.empty()) steps_.push_back(step);
  std::set<State> also;
  for (State state : states_)
    if (step(state) == Errno::ok) also.insert(std::move(state));
  states_.merge(also);
}

void Domain::checkpoint() {
  checkpoint_ = states_;
  steps_.clear();
}

void Domain::doubt_since_checkpoint() {
  states_ = std::exchange(checkpoint_, {});
  for (const Step& step : steps_) unknown(step);
}

void Domain::seen(const std::function<bool(const State&)>& fits, const std::string& what) {
  if (!may(fits)) trace_.wrong("{}, which cannot be:{}", what, some_states());
}

void Domain::settled(const State& found, const std::string& who) {
  drop_nameless();
  if (!states_.contains(found))
    trace_.wrong("in the end {} sees in {}:{}, which cannot be:{}", who, name, found.text(),
                 some_states());
  states_ = {found};
}

bool Domain::may(const std::function<bool(const State&)>& fits) const {
  return std::ranges::any_of(states_, fits);
}

void Domain::drop_nameless() {
  std::set<State> kept;
  for (State state : states_) {
    state.drop_nameless();
    kept.insert(std::move(state));
  }
  states_ = std::move(kept);
}

std::string Domain::some_states() const {
  std::string text = fmt::format(" {} possible", states_.size());
  std::size_t shown = 0;
  for (const State& state : states_)
    if (++shown <= 4) text += "\n    " + state.text();
  return text;
}

}  // namespace ashlar::sim
