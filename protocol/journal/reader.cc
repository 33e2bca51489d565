// Finds the bricks of a graph, reads their journals, and decides which gaps need a scan.
#include "protocol/journal/reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <utility>

#include "core/graph.h"
#include "core/options.h"
#include "core/sync.h"
#include "protocol/journal/codec.h"

namespace ashlar::journal {
namespace {

constexpr int position_version = 1;
/// The clocks of a set's bricks may differ by this much.
constexpr std::int64_t clock_margin_s = 60;

std::string option_of(const Xlator& xlator, std::string_view key) {
  const GraphSpec& graph = xlator.graph().spec();
  const auto spec = std::ranges::find(graph, xlator.name(), &XlatorSpec::name);
  if (spec == graph.end()) return {};
  const auto found = spec->options.find(key);
  return found == spec->options.end() ? std::string() : found->second;
}

std::size_t count_option(const Xlator& xlator, std::string_view key) {
  const std::int64_t count = option_text::parse_int(option_of(xlator, key)).value_or(0);
  return static_cast<std::size_t>(
      std::clamp<std::int64_t>(count, 0, std::ssize(xlator.children())));
}

/// With a thin arbiter, either replica can have a change alone, whatever the option says.
std::string quorum_type(const Xlator& replicate) {
  return option_of(replicate, "thin-arbiter").empty() ? option_of(replicate, "quorum-type")
                                                      : "none";
}

/// The fewest replicas on which an acknowledged change can be.
std::size_t write_quorum(const Xlator& replicate) {
  const std::size_t replicas = replicate.children().size();
  const std::string type = quorum_type(replicate);
  if (type == "fixed") return std::max<std::size_t>(count_option(replicate, "quorum-count"), 1);
  return type == "auto" || (type.empty() && replicas > 2) ? (replicas + 1) / 2 : 1;
}

/// Suspends.
template <class Reply, class Request>
Result<Reply> ask(Xlator& brick, std::uint32_t number, const Request& request) {
  Call call{.pid = pids::gsyncd};
  Ipc op{.op = number};
  op.xdata.set_bytes(message_key, encode(request));
  TRY(const Ipc::Reply reply, brick.fop(call, op));
  return decode<Reply>(reply.xdata.get_bytes(message_key).value_or(""));
}

Ranges in_file(const Ranges& on_brick, std::uint64_t width) {
  Ranges ranges;
  for (const auto& [begin, end] : on_brick.ends()) {
    const bool is_bounded = width != 0 && end < Ranges::infinity / width;
    ranges.add(begin * width, is_bounded ? end * width : Ranges::infinity);
  }
  return ranges;
}

std::int64_t complete_until(const Position::Brick& brick) {
  return brick.is_scanning() ? brick.scan_since_s : brick.cursor.time_s;
}

/// After the clocks were set back, changes that follow the cursor can have any earlier time. The
/// brick's next reply gives the cursor a time again, or reports a gap that begins at time 0.
void forget_future_time(Cursor& cursor, std::int64_t now_s) {
  if (cursor.journal != 0 && cursor.time_s > now_s + clock_margin_s) cursor.time_s = 0;
}

}  // namespace

std::string Position::encode() const {
  std::string text = fmt::format("{} {} {}", position_version, since_s, bricks.size());
  for (const auto& [name, brick] : bricks) {
    const Cursor& at = brick.cursor;
    text += fmt::format(" {} {} {} {} {} {} {} {} {}", name, at.time_s, at.journal, at.segment,
                        at.segment_id, at.offset, at.reported_segment, brick.scan_step,
                        brick.scan_since_s);
  }
  return text;
}

Result<Position> Position::decode(std::string_view text) {
  std::istringstream in{std::string(text)};
  Position position;
  int version = 0;
  std::size_t count = 0;
  in >> version >> position.since_s >> count;
  for (std::string name; count > 0 && in >> name; --count) {
    Brick& brick = position.bricks[name];
    Cursor& at = brick.cursor;
    in >> at.time_s >> at.journal >> at.segment >> at.segment_id >> at.offset >>
        at.reported_segment >> brick.scan_step >> brick.scan_since_s;
  }
  if (!in || version != position_version)
    return fail(Errno::inval, {}, "the saved position in the change journal is damaged");
  return position;
}

Reader::Reader(Xlator& top, Position position) : Reader(top, std::move(position), Options{}) {}

Reader::Reader(Xlator& top, Position position, Options options)
    : position_(std::move(position)), options_(options) {
  find_bricks(top, 1);
  place_bricks();
}

void Reader::find_bricks(Xlator& xlator, std::uint64_t width) {
  const std::vector<Xlator*>& children = xlator.children();
  Set set{.first = bricks_.size()};
  if (xlator.type() == "cluster/replicate") {
    // An arbiter does not know which data has changed. Each change is also on another brick.
    const std::size_t arbiters = count_option(xlator, "arbiter-count");
    for (std::size_t i = 0; i + arbiters < children.size(); ++i) add_brick(*children[i], width);
    set.spare = arbiters > 0 ? 0 : write_quorum(xlator) - 1;
    set.has_all_on_first = children.size() == 2 && quorum_type(xlator) == "auto";
    if (options_.reads_arbiters && arbiters == 1 && write_quorum(xlator) > 1)
      set.arbiter = children.back();
  } else if (xlator.type() == "cluster/disperse") {
    set.spare = count_option(xlator, "redundancy");
    for (Xlator* child : children) add_brick(*child, width * (children.size() - set.spare));
  } else if (xlator.type().starts_with("cluster/")) {
    for (Xlator* child : children)
      find_bricks(*child, xlator.type() == "cluster/stripe" ? 0 : width);
  } else if (children.empty()) {
    add_brick(xlator, width);
  } else {
    find_bricks(*children.front(), width);
  }
  set.end = bricks_.size();
  const bool is_new = sets_.empty() || sets_.back().end < set.end;
  if (is_new) sets_.push_back(set);
}

void Reader::add_brick(Xlator& xlator, std::uint64_t width) {
  const std::string host = option_of(xlator, "remote-host");
  bricks_.push_back(
      {.xlator = &xlator,
       .label = host.empty() ? xlator.name() : host + ':' + option_of(xlator, "remote-subvolume"),
       .width = width});
}

void Reader::place_bricks() {
  // A brick that has joined the volume is read from the beginning of its journal.
  std::int64_t since_s = position_.bricks.empty() ? position_.since_s : 1;
  const auto is_known = [&](const Brick& brick) {
    return position_.bricks.contains(brick.xlator->name());
  };
  const auto arbiters = std::ranges::count_if(sets_, [&](const Set& set) {
    return set.arbiter != nullptr && position_.bricks.contains(set.arbiter->name());
  });
  // A brick that has left has taken its records along, and perhaps files.
  if (std::ranges::count_if(bricks_, is_known) + arbiters < std::ssize(position_.bricks)) {
    position_.bricks.clear();
    since_s = 0;
  }
  for (Brick& brick : bricks_) {
    const Position::Brick start{.cursor = {.time_s = since_s}};
    brick.position = &position_.bricks.try_emplace(brick.xlator->name(), start).first->second;
  }
}

Batch Reader::read() {
  Batch batch;
  parallel(bricks_, [&](Brick& brick) {
    brick.is_gap_new = false;
    forget_future_time(brick.position->cursor, brick.xlator->lane().wall_time().sec);
    if (!brick.gap && !brick.position->is_scanning()) read_records(brick, batch);
    return Void{};
  });
  scan(batch);
  for (const Set& set : sets_) resolve_gaps(set, batch);
  batch.at_end =
      std::ranges::all_of(bricks_, [](const Brick& brick) { return brick.error || brick.at_end; });
  for (Set& set : sets_)
    if (set.arbiter != nullptr) read_arbiter(set, batch);
  return batch;
}

/// A change that the working data brick lacks is on the arbiter. The position includes the arbiter
/// only while it stands in.
void Reader::read_arbiter(Set& set, Batch& batch) {
  const std::string& name = set.arbiter->name();
  std::vector<const Brick*> failed;
  for (std::size_t i = set.first; i < set.end; ++i)
    if (bricks_[i].error) failed.push_back(&bricks_[i]);
  if (failed.size() != 1) {
    set.stand_in.reset();
    position_.bricks.erase(name);
    return;
  }
  if (!set.stand_in) {
    const std::int64_t since_s = complete_until(*failed.front()->position) - clock_margin_s;
    Position start{.since_s = std::max<std::int64_t>(since_s, 0), .bricks = {}};
    if (const auto stored = position_.bricks.find(name); stored != position_.bricks.end())
      start.bricks.insert(*stored);
    set.stand_in = std::make_shared<Reader>(*set.arbiter, std::move(start), options_);
  }
  // The time lags by one batch. If the data brick has returned while the owner worked on that
  // batch, the owner could read files without knowing their changed ranges.
  set.stand_in_until_s = set.stand_in->complete_until_s();
  Batch part = set.stand_in->read();
  position_.bricks[name] = set.stand_in->position().bricks.at(name);
  batch.names.insert(batch.names.end(), part.names.begin(), part.names.end());
  for (const auto& [gfid, change] : part.objects)
    batch.objects[gfid].merge({.data = {}, .is_migration = change.is_migration});
  batch.directories.merge(part.directories);
  batch.gaps.insert(batch.gaps.end(), part.gaps.begin(), part.gaps.end());
  batch.at_end = batch.at_end && part.at_end;
}

void Reader::read_records(Brick& brick, Batch& batch) {
  const ReadRequest request{.cursor = brick.position->cursor, .until_s = options_.until_s};
  Result<ReadReply> reply = ask<ReadReply>(*brick.xlator, read_ipc, request);
  Result<Records> records =
      reply ? decode_records(reply->records) : Result<Records>(std::unexpected(reply.error()));
  brick.at_end = records && reply->at_end;
  brick.error = records ? std::nullopt : std::optional(records.error());
  if (!records) return;
  if (reply->gap) {
    brick.gap = *std::move(reply);
    brick.is_gap_new = true;
    return;
  }
  brick.position->cursor = reply->cursor;
  for (NameChange& change : records->names) {
    change.brick = static_cast<std::uint32_t>(&brick - bricks_.data());
    batch.names.push_back(std::move(change));
  }
  for (const auto& [gfid, change] : records->objects)
    batch.objects[gfid].merge(
        {.data = in_file(change.data, brick.width), .is_migration = change.is_migration});
}

/// The bricks scan the same steps together, so that the copies of an object fall into one batch.
/// Those that are ahead wait, but not for a brick that has failed.
void Reader::scan(Batch& batch) {
  std::set<std::uint32_t> steps{scan_steps, scan_steps + 1};
  for (const Brick& brick : bricks_)
    if (!brick.error) steps.insert(brick.position->scan_step);
  const std::uint32_t first = *steps.begin();
  std::vector<Brick*> asked;
  for (Brick& brick : bricks_)
    if (brick.position->is_scanning() && (brick.error || brick.position->scan_step == first))
      asked.push_back(&brick);
  const std::vector<Result<ScanReply>> replies = parallel(asked, [&](Brick* brick) {
    const std::uint32_t step = brick->position->scan_step;
    return ask<ScanReply>(*brick->xlator, scan_ipc,
                          ScanRequest{.since_s = brick->position->scan_since_s,
                                      .first_step = step,
                                      .end_step = *steps.upper_bound(step)});
  });
  std::uint32_t common_end = scan_steps;
  for (std::size_t i = 0; i < asked.size(); ++i)
    if (replies[i] && asked[i]->position->scan_step == first)
      common_end = std::min(common_end, replies[i]->end_step);
  ObjectChange whole{.is_migration = false};
  whole.data.add(0, Ranges::infinity);
  for (std::size_t i = 0; i < asked.size(); ++i) {
    asked[i]->error = replies[i] ? std::nullopt : std::optional(replies[i].error());
    if (!replies[i]) continue;
    std::uint32_t& step = asked[i]->position->scan_step;
    const std::uint32_t pass_start = step - step % steps_per_pass;
    step = step == first ? common_end : replies[i]->end_step;
    for (const Gfid& gfid : replies[i]->gfids) {
      if (pass_start + gfid.bytes[0] * 256u + gfid.bytes[1] >= step) continue;
      if (pass_start == 0)
        batch.directories.insert(gfid);
      else
        batch.objects[gfid].merge(whole);
    }
  }
}

/// A gap needs no scan if enough other bricks of the set have been read beyond its end.
void Reader::resolve_gaps(const Set& set, Batch& batch) {
  std::multimap<std::int64_t, Brick*> by_end;
  for (std::size_t i = set.first; i < set.end; ++i)
    if (const std::optional<ReadReply>& reply = bricks_[i].gap; reply && reply->gap)
      by_end.emplace(reply->gap->until_s, &bricks_[i]);
  const std::size_t needed = set.end - set.first - set.spare;
  for (const auto& [until_s, brick] : by_end) {
    std::size_t beyond = 0, reading = 0;
    for (std::size_t i = set.first; i < set.end; ++i) {
      const Brick& other = bricks_[i];
      if (&other == brick) continue;
      if ((other.at_end && !brick->is_gap_new) ||
          complete_until(*other.position) - clock_margin_s > until_s)
        ++beyond;
      else if (!other.error && !other.gap)
        ++reading;
    }
    if (beyond < needed && beyond + reading >= needed) continue;
    const ReadReply reply = std::exchange(brick->gap, std::nullopt).value_or(ReadReply{});
    brick->position->cursor = reply.cursor;
    if (beyond >= needed || !reply.gap) continue;
    batch.gaps.push_back(
        {.brick = brick->label, .since_s = reply.gap->since_s, .until_s = until_s});
    if (options_.scans)
      *brick->position = {
          .cursor = reply.gap->rewound, .scan_step = 0, .scan_since_s = reply.gap->since_s};
  }
}

void Reader::skip_to_end() {
  parallel(bricks_, [](Brick& brick) {
    const ReadRequest request{.cursor = {.time_s = Cursor::latest_s}};
    const Result<ReadReply> reply = ask<ReadReply>(*brick.xlator, read_ipc, request);
    brick.gap.reset();
    brick.at_end = false;
    brick.error = reply ? std::nullopt : std::optional(reply.error());
    if (reply) *brick.position = {.cursor = reply->cursor};
    return Void{};
  });
}

std::int64_t Reader::complete_until_s() const {
  std::int64_t until_s = Cursor::latest_s;
  for (const Set& set : sets_) {
    std::vector<std::int64_t> times;
    for (std::size_t i = set.first; i < set.end; ++i) {
      times.push_back(complete_until(*bricks_[i].position));
      if (set.stand_in && bricks_[i].error)
        times.back() = std::max(times.back(), set.stand_in_until_s);
    }
    if (set.has_all_on_first) times.resize(1);
    std::ranges::sort(times);
    until_s = std::min(until_s, times.at(set.spare));
  }
  return until_s;
}

std::optional<double> Reader::scan_progress() const {
  std::uint32_t step = scan_steps;
  for (const Brick& brick : bricks_)
    if (!brick.error) step = std::min(step, brick.position->scan_step);
  if (step == scan_steps) return std::nullopt;
  return static_cast<double>(step) / scan_steps;
}

/// For a set that has no spare brick.
bool Reader::can_do_without_failed(const Set& set) const {
  if (set.has_all_on_first) return !bricks_[set.first].error;
  return set.stand_in && set.stand_in->failures().empty();
}

std::vector<Reader::Failure> Reader::failures() const {
  std::vector<Failure> failures;
  for (const Set& set : sets_) {
    const std::size_t before = failures.size();
    for (std::size_t i = set.first; i < set.end; ++i)
      if (const std::optional<Error>& error = bricks_[i].error)
        failures.push_back({.brick = bricks_[i].label, .error = *error});
    for (std::size_t i = before; i < failures.size(); ++i)
      failures[i].is_needed = failures.size() - before > set.spare && !can_do_without_failed(set);
  }
  return failures;
}

}  // namespace ashlar::journal
