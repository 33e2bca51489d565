// Applications that copy ranges with copy_file_range.
#include <algorithm>

#include "tests/sim/worker.h"

namespace ashlar::sim {

/// Returns the paths of the files that have data, and the same content in every possible state. The
/// model could not relate a copy to a source about which heal has yet to decide.
std::vector<std::string> Worker::certain_files() const {
  const State& first = *domain_->states().begin();
  std::vector<std::string> paths;
  for (const auto& name : first.names) {
    const Object& object = first.objects.at(name.second);
    const auto differs = [&](const State& state) {
      const Object* other = state.find(name.first);
      return !other || state.names.at(name.first) != name.second ||
             other->blocks != object.blocks || other->content != object.content;
    };
    if (object.blocks > 0 && !domain_->may(differs)) paths.push_back(name.first);
  }
  return paths;
}

void Worker::clone() {
  std::vector<std::string> sources = certain_files();
  const std::size_t opened_before = opened_.size();
  if (opened_.empty() || sources.empty() || draw(3) > 0) make_file();
  const std::vector<std::string> remaining = certain_files();  // the client may have died since
  std::erase_if(sources,
                [&](const auto& path) { return std::ranges::count(remaining, path) == 0; });
  const bool is_new = opened_.size() > opened_before;
  if (opened_.empty()) return open();
  Opened& to = is_new ? opened_.back() : opened_[draw(opened_.size())];
  if (sources.empty() || to.appends()) return write_all(to);
  const std::string& path = sources[draw(sources.size())];
  const Object source = *domain_->states().begin()->find(path);
  const auto place = find_quietly(path);
  if (!place) return;
  const auto from = session_->open(*place, O_RDONLY);
  said("open " + path + " as a source", from ? nullptr : &from.error());
  if (!from) return;
  CopiedBlocks range{.count = Object::blocks_max};
  if (draw(3) == 0) {
    range.in = draw(source.blocks);
    range.out = draw(Object::blocks_max);
    range.count = 1 + draw(Object::blocks_max - range.out);
  }
  copy(from->fd, source, to, range);
  std::ignore = session_->send(Flush{.fd = from->fd});
}

void Worker::copy(const FdPtr& from, const Object& source, Opened& to, CopiedBlocks range) {
  const std::string what =
      fmt::format("copy {} blocks of {} from block {} to block {} of {}", range.count,
                  from->gfid().text().substr(0, 8), range.in, range.out, to.what);
  const Result<CopyFileRange::Reply> outcome = session_->send(
      CopyFileRange{.from = from,
                    .to = to.fd(),
                    .off_in = range.in * block_bytes(),
                    .off_out = range.out * block_bytes(),
                    .size = static_cast<std::uint32_t>(range.count * block_bytes())});
  const std::size_t count = std::min(range.count, source.blocks - range.in);
  if (outcome && outcome->copied != count * block_bytes())
    cluster_.trace().wrong("{} {}: {} bytes were copied", user_, what, outcome->copied);
  const auto step = [&](std::size_t begin, std::size_t end) {
    return steps::change(to.gfid, [=](Object& object) {
      for (std::size_t i = begin; i < end; ++i)
        object.content[range.out + i] = source.content[range.in + i];
      object.blocks = std::max(object.blocks, range.out + end);
    });
  };
  std::vector<Step> parts;
  for (std::size_t i = 0; cluster_.shape().is_sharded && i < count; ++i)
    parts.push_back(step(i, i + 1));
  if (!outcome && outcome.error() == Errno::xdev) {
    said(what, &outcome.error());
    // Only a migration or a failed copy, which is named in the error, may have changed the file.
    const bool is_unchanged = cluster_.shape().groups == 1 && outcome.error().detail.empty();
    if (is_unchanged && draw(2) == 0) return;
    Write write{.fd = to.fd(), .offset = range.out * block_bytes()};
    for (std::size_t i = 0; i < count; ++i)
      write.data.append(session_->write_request(to.fd(), 0, source.content[range.in + i]).data);
    return note_write(to, session_->send(write), step(0, count), parts, what);
  }
  if (!outcome)
    for (const Step& part : parts) domain_->unknown(part);
  note(outcome, to.gfid, step(0, count), what);
}

}  // namespace ashlar::sim
