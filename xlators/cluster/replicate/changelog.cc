// Decodes the changelog, and computes sources and sinks from it. Sends no fops.
#include "xlators/cluster/replicate/changelog.h"

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"

namespace ashlar::replicate {

Counter Counter::decode(std::string_view text) {
  Counter counter;
  if (text.size() < bytes) return counter;
  for (std::size_t i = 0; i < bytes; ++i)
    counter.words[i / 4] = counter.words[i / 4] << 8 | static_cast<std::uint8_t>(text[i]);
  return counter;
}

std::string Counter::encode() const {
  std::string text(bytes, '\0');
  for (std::size_t i = 0; i < bytes; ++i)
    text[i] = static_cast<char>(words[i / 4] >> (24 - 8 * (i % 4)) & 0xff);
  return text;
}

Counter Counter::negated() const {
  Counter counter;
  for (std::size_t i = 0; i < words.size(); ++i) counter.words[i] = 0u - words[i];
  return counter;
}

void CounterNames::request(Dict& xdata) const {
  for (const std::string& name : pending) xdata.set_uint(DictKey(name), Counter::bytes);
  xdata.set_uint(DictKey(dirty), Counter::bytes);
}

Dict CounterNames::zeros() const {
  Dict dict;
  dict.reserve(pending.size() + 1);
  for (std::size_t child = 0; child < pending.size(); ++child) set_pending(dict, child, {});
  set_dirty(dict, {});
  return dict;
}

void CounterNames::set_pending(Dict& dict, std::size_t child, const Counter& counter) const {
  dict.set_bytes(DictKey(pending[child]), counter.encode());
}

void CounterNames::set_dirty(Dict& dict, const Counter& counter) const {
  dict.set_bytes(DictKey(dirty), counter.encode());
}

Witness Witness::read(const CounterNames& names, const Dict& xattrs) {
  Witness witness;
  for (std::size_t child = 0; child < names.pending.size(); ++child)
    witness.pending[child] =
        Counter::decode(xattrs.get_bytes(names.pending[child]).value_or(std::string_view()));
  witness.dirty = Counter::decode(xattrs.get_bytes(names.dirty).value_or(std::string_view()));
  for (const ChangeType type : {ChangeType::data, ChangeType::entry}) {
    // If heal and a client have both subtracted a count, it is negative and holds no fault.
    if (static_cast<std::int32_t>(witness.dirty[type]) < 0) continue;
    witness.faults[type] = witness.dirty[type] / fault_unit * fault_unit;
    witness.dirty[type] %= fault_unit;
  }
  return witness;
}

ChildSet accused(const Witnesses& witnesses, ChangeType type) {
  ChildSet accused;
  for (const auto& witness : witnesses) {
    if (!witness) continue;
    for (std::size_t child = 0; child < witnesses.size(); ++child)
      if (witness->pending[child][type] != 0) accused.add(child);
  }
  return accused;
}

ChildSet self_accused(const Witnesses& witnesses, ChangeType type) {
  return present_in(witnesses).where(
      [&](std::size_t child) { return witnesses[child]->pending[child][type] != 0; });
}

ChildSet present_in(const Witnesses& witnesses) {
  return ChildSet::first_of(witnesses.size()).where([&](std::size_t child) {
    return witnesses[child].has_value();
  });
}

bool has_pending(const Witnesses& witnesses, ChangeType type) {
  return !accused(witnesses, type).empty();
}

bool has_dirty(const Witnesses& witnesses, ChangeType type) {
  for (const auto& witness : witnesses)
    if (witness && witness->dirty[type] != 0) return true;
  return false;
}

bool is_due(const Witnesses& witnesses, ChangeType type, ChildSet whom) {
  return !(accused(witnesses, type) & whom).empty() || has_dirty(witnesses, type);
}

bool Direction::has_witness(ChildSet among) const {
  for (const std::size_t child : among)
    if (witness[child] != 0) return true;
  return false;
}

namespace {

/// The blame matrix for one type: blame[i][j] is child i's pending counter for child j.
struct Matrix {
  std::size_t size;
  std::array<std::array<std::uint32_t, children_max>, children_max> blame{};
  ChildSet self_accused;

  Matrix(const Witnesses& witnesses, ChangeType type)
      : size(witnesses.size()), self_accused(replicate::self_accused(witnesses, type)) {
    for (std::size_t i = 0; i < size; ++i)
      for (std::size_t j = 0; j < size; ++j) blame[i][j] = witnesses[i]->pending[j][type];
  }
  /// The children that blame j and do not blame themselves.
  ChildSet accusers_of(std::size_t j) const { return all_accusers_of(j) - self_accused; }
  /// Includes the children that blame themselves: they have seen every change since their creation.
  ChildSet all_accusers_of(std::size_t j) const {
    return ChildSet::first_of(size).where([&](std::size_t i) { return blame[i][j] != 0; });
  }
  std::size_t others_blamed_by(std::size_t i) const {
    const ChildSet others = ChildSet::first_of(size) - ChildSet::of(i);
    return others.where([&](std::size_t j) { return blame[i][j] != 0; }).size();
  }
  bool is_sink(std::size_t j, ChildSet sources) const {
    return !(accusers_of(j) & sources).empty();
  }
};

/// `sources` are blamed only by a minority. But a replica that heal has recreated may replace one
/// whose blame would have completed a quorum. If there is a choice, keeps only the sources that no
/// lost changelog can have outvoted. An empty result is a split brain, in which no replica is
/// overwritten.
ChildSet despite_lost_changelogs(const Matrix& matrix, const Quorum& quorum, ChildSet sources,
                                 ChildSet useful) {
  const ChildSet rivals = useful - matrix.self_accused;
  if (rivals.size() < 2) return sources;
  ChildSet doubtful;
  for (const std::size_t i : rivals)
    if (quorum.may_be_met(matrix.accusers_of(i) | matrix.self_accused)) doubtful.add(i);
  return doubtful == rivals ? ChildSet() : sources - doubtful;
}

/// Whether heal had not finished any of these replicas, because the disk of their source is lost.
/// Early releases of GlusterFS made all replicas blame all others and themselves during a write.
bool are_all_unfinished(const Matrix& matrix, ChildSet replicas) {
  if (!matrix.self_accused.contains(replicas)) return false;
  for (const std::size_t i : replicas)
    if (!matrix.all_accusers_of(i).contains(replicas)) return true;
  return false;
}

}  // namespace

std::optional<Direction> find_direction(const Witnesses& witnesses, ChangeType type,
                                        ChildSet locked, const Quorum& quorum,
                                        ChildSet without_data) {
  for (const auto& witness : witnesses)
    if (!witness) return std::nullopt;
  const Matrix matrix(witnesses, type);
  Direction direction;
  bool blames_others = false;
  for (std::size_t i = 0; i < matrix.size; ++i) {
    if (matrix.accusers_of(i).empty() && locked.contains(i)) direction.sources.add(i);
    if (matrix.others_blamed_by(i) > 0) blames_others = true;
  }
  for (std::size_t j = 0; j < matrix.size; ++j)
    if (matrix.is_sink(j, direction.sources)) direction.sinks.add(j);
  for (std::size_t i = 0; i < matrix.size; ++i) {
    const bool accuses_itself = matrix.self_accused.contains(i);
    std::uint64_t& count = direction.witness[i];
    if (accuses_itself)
      for (std::size_t j = 0; j < matrix.size; ++j)
        if (i != j) count += matrix.blame[i][j];
    if (!blames_others || (accuses_itself && matrix.others_blamed_by(i) > 0))
      count += matrix.blame[i][i];
    count += witnesses[i]->dirty[type];
  }
  const ChildSet arbiters = type == ChangeType::data ? without_data : ChildSet();
  if (type == ChangeType::data && are_all_unfinished(matrix, present_in(witnesses) - arbiters)) {
    direction.sources = {};
    direction.sinks = locked;
    return direction;
  }
  // A replica that lacks an acknowledged change is blamed by a quorum. One that fewer blame has
  // every such change; its blame may be left over from an interrupted heal. For entries a strict
  // majority is required, so that both sides' names are kept if each half blames the other: a new
  // brick may have been used before heal had filled it.
  const auto useful = [&] { return direction.sources - arbiters; };
  if (useful().empty()) {
    const auto lacks_some = [&](ChildSet accusers) {
      return type == ChangeType::entry ? accusers.size() >= quorum.majority()
                                       : quorum.may_be_met(accusers);
    };
    for (const std::size_t i : locked)
      if (!lacks_some(matrix.all_accusers_of(i))) direction.sources.add(i);
    // If the arbiter blames the recreated replica too, that one stands for a lost replica, which
    // may have been the only one with the data.
    const bool blames_all =
        !arbiters.empty() && matrix.others_blamed_by(arbiters.front()) == matrix.size - 1;
    if ((useful() - matrix.self_accused).empty() && !blames_all)
      for (const std::size_t i : locked)
        if (!lacks_some(matrix.accusers_of(i))) direction.sources.add(i);
    if (type != ChangeType::entry)
      direction.sources = despite_lost_changelogs(matrix, quorum, direction.sources, useful());
    if (useful().empty()) direction.sources = {};  // an arbiter alone cannot end a split brain
    direction.sinks = locked - direction.sources;
  }
  invariant(locked.contains(direction.sources) && (direction.sources & direction.sinks).empty(),
            "a source of heal is locked, and is no sink");
  return direction;
}

std::optional<Direction> find_direction_among(ChildSet present, const Witnesses& witnesses,
                                              ChangeType type, ChildSet without_data) {
  if (!present_in(witnesses).contains(present)) return std::nullopt;
  Direction direction;
  direction.sources = present - accused(witnesses, type);
  direction.sinks = present - direction.sources;
  for (const std::size_t child : present) direction.witness[child] = witnesses[child]->dirty[type];
  const ChildSet useful =
      type == ChangeType::data ? direction.sources - without_data : direction.sources;
  if (useful.empty()) {
    reached("replicate heal: no present brick is a source, so heal waits");
    return std::nullopt;
  }
  return direction;
}

}  // namespace ashlar::replicate
