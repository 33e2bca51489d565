#include "tests/sim/model.h"

#include <algorithm>

#include "core/runtime/reached.h"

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
  if (const Errno way = way_to(state, parent); way != Errno::ok) return way;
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

Step in_directory(Name name, const std::function<Step(std::string)>& step_for) {
  return [=](State& state) {
    for (const auto& [location, named] : state.names)
      if (named == name.directory)
        return step_for(location + name.path.substr(parent_of(name.path).size()))(state);
    return step_for(name.path)(state);
  };
}

Step in_directories(Name from, Name to, Step (*step_for)(std::string, std::string)) {
  return in_directory(std::move(from), [=](const std::string& old_path) {
    return in_directory(to, [=](std::string path) { return step_for(old_path, std::move(path)); });
  });
}

Step make_in(Gfid directory, std::string path, Gfid gfid, Object object) {
  return in_directory({directory, std::move(path)},
                      [=](std::string there) { return make(std::move(there), gfid, object); });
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

Step write(Gfid gfid, std::size_t begin, std::size_t end, std::uint64_t number) {
  return change(gfid, [=](Object& object) {
    std::fill(object.content.begin() + begin, object.content.begin() + end, number);
    object.blocks = std::max(object.blocks, end);
  });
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

bool Domain::apply(const Record& record) {
  const auto states_after = [&](const Step& step) {
    std::set<State> after;
    for (State state : states_)
      if (step(state) == Errno::ok) after.insert(std::move(state));
    return after;
  };
  if (record.is_certain) {
    std::set<State> after = states_after(record.step);
    if (after.empty()) return false;
    states_ = std::move(after);
    return true;
  }
  for (const Step& part : record.parts) states_.merge(states_after(part));
  states_.merge(states_after(record.step));
  return true;
}

void Domain::replay() {
  states_ = checkpoint_;
  for (const Record& record : records_)
    if (!apply(record)) trace_.wrong("an acknowledged change is impossible:{}", some_states());
}

void Domain::succeeded(const Step& step, const std::string& what) {
  if (is_raced_) return;
  if (!apply(records_.emplace_back(Record{.step = step, .is_certain = true})))
    trace_.wrong("{} succeeded, which it cannot:{}", what, some_states());
}

void Domain::refused(const Step& step, Errno code, const std::string& what) {
  const auto is_refused = [&](State state) { return step(state) == code; };
  if (may(is_refused)) return keep_names_of(is_refused);
  trace_.wrong("{} failed with {}, which it cannot:{}", what, describe(Error(code, "", "")),
               some_states());
}

void Domain::unknown(const Step& step) {
  reached("a change is in doubt");
  if (!is_raced_) apply(records_.emplace_back(Record{.step = step}));
}

void Domain::buffered(const Step& step, std::vector<Step> parts, const void* file) {
  if (is_raced_) return;
  apply(records_.emplace_back(Record{.step = step, .parts = std::move(parts), .file = file}));
}

void Domain::flushed(const void* file, bool has_succeeded) {
  bool had_writes = false;
  for (Record& record : records_) {
    if (record.file != file) continue;
    had_writes = true;
    record.file = nullptr;
    record.is_certain = has_succeeded;
  }
  if (had_writes && has_succeeded) replay();
  if (had_writes && !has_succeeded) reached("a change is in doubt");
}

bool Domain::may_have_buffered(const void* file) const {
  return is_raced_ || std::ranges::count(records_, file, &Record::file) > 0;
}

void Domain::checkpoint() {
  checkpoint_ = states_;
  records_.clear();
}

void Domain::doubt_since_checkpoint() {
  if (records_.empty()) return;
  reached("a change is in doubt");
  for (Record& record : records_) record.is_certain = false;
  replay();
}

void Domain::seen(const std::function<bool(const State&)>& fits, const std::string& what) {
  if (may(fits)) return keep_names_of(fits);
  trace_.wrong("{}, which cannot be:{}", what, some_states());
}

void Domain::keep_names_of(const std::function<bool(const State&)>& fits) {
  if (!has_final_names || is_raced_) return;
  std::set<decltype(State::names)> possible;
  for (const State& state : states_)
    if (fits(state)) possible.insert(state.names);
  if (std::erase_if(states_, [&](const State& state) { return !possible.contains(state.names); }) >
      0)
    reached("an observation fixes the outcome of a change of names");
}

void Domain::settled(const State& found, const std::string& who) {
  drop_nameless();
  if (!std::exchange(is_raced_, false) && !states_.contains(found))
    trace_.wrong("in the end {} sees in {}:{}, which cannot be:{}", who, name, found.text(),
                 some_states());
  states_ = {found};
}

bool Domain::may(const std::function<bool(const State&)>& fits) const {
  return is_raced_ || std::ranges::any_of(states_, fits);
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

Domains::Domains(Trace& trace, std::size_t places, bool is_raced)
    : trace_(trace), is_raced_(is_raced) {
  for (std::size_t place = 0; place < places; ++place) current_.push_back(&add());
}

Domain& Domains::add() {
  return all_.emplace_back(trace_, fmt::format("k{:02}", all_.size()), is_raced_);
}

Domain& Domains::enter(std::size_t place) {
  for (;;) {
    Domain& domain = *current_[place];
    if (domain.is_raced()) return domain;
    domain.mutex.lock();
    if (!domain.is_vague()) return domain;
    if (current_[place] == &domain) {
      reached("a domain has too many states");
      current_[place] = &add();
    }
    domain.mutex.unlock();
  }
}

void Domains::leave(Domain& domain) {
  if (!domain.is_raced()) domain.mutex.unlock();
}

}  // namespace ashlar::sim
