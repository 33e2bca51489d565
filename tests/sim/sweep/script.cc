// Translates the commands of a sweep into fops and into steps of the model.
#include "tests/sim/sweep/script.h"

#include <ranges>
#include <sstream>

#include "xlators/cluster/distribute/layout/layout.h"
#include "xlators/cluster/distribute/layout/name_rules.h"

namespace ashlar::sim {
namespace {

/// A new file has two blocks, so that it has a shard, or a piece on each brick of a stripe.
constexpr std::size_t new_file_blocks = 2;

}  // namespace

std::vector<std::string> split_at(char separator, const std::string& text) {
  std::vector<std::string> parts;
  std::istringstream stream(text);
  for (std::string part; std::getline(stream >> std::ws, part, separator);) parts.push_back(part);
  return parts;
}

void Script::attempt(const Step& step) {
  State next = states_.back();
  if (const Errno code = step(next); code != Errno::ok)
    cluster_.trace().wrong("the model refuses a command of the sweep: {}", describe(Error(code)));
  next.drop_nameless();
  states_.push_back(std::move(next));
}

template <class F>
Result<Void> Script::send(F op, const Step& step) {
  attempt(step);
  TRY_VOID(session_->send(std::move(op)));
  return Void{};
}

template <class F>
Result<Void> Script::make(const Operand& operand, F op, const Object& object) {
  const Gfid gfid = new_gfid(cluster_.streams().workload);
  attempt(steps::make(operand.path, gfid, object));
  TRY([[maybe_unused]] const auto made, session_->make(operand.name, gfid, std::move(op)));
  if constexpr (std::same_as<F, Create>) return write_and_close(made.fd, 0, new_file_blocks);
  return Void{};
}

template <class F>
Result<Void> Script::change(const Operand& operand, F op, const std::function<void(Object&)>& how) {
  op.loc = operand.object();
  return send(std::move(op), steps::change(operand.name.gfid(), how));
}

Result<Void> Script::write(const Operand& file, std::int32_t flags, std::size_t block,
                           std::size_t count) {
  TRY(const Open::Reply opened, session_->send(Open{.loc = file.object(), .flags = flags}));
  return write_and_close(opened.fd, block, count);
}

Result<Void> Script::write_and_close(const FdPtr& fd, std::size_t block, std::size_t count) {
  const OpenFilePtr file = session_->process().adopt(fd);
  const std::uint64_t number = ++writes_;
  const bool appends = (fd->flags() & O_APPEND) != 0;
  attempt(appends ? steps::append(file->gfid, number)
                  : steps::write(file->gfid, block, block + count, number));
  const Result<Write::Reply> written = session_->write(fd, block, number, count);
  TRY_VOID(session_->close(*file));
  if (!written) return std::unexpected(written.error());
  if (written->written != count * cluster_.volume().block_bytes())
    return fail(Errno::io, "sim", "the write was short");
  return Void{};
}

const std::map<std::string, Script::Command>& Script::table() {
  using On = const Operands&;
  // clang-format off
  static const std::map<std::string, Command> commands = {
    {"create", {1, [](Script& s, On on) {
      return s.make(on[0], Create{.flags = O_CREAT | O_EXCL | O_RDWR, .mode = 0644}, {.mode = 0644});
    }, true}},
    {"mknod", {1, [](Script& s, On on) {
      return s.make(on[0], Mknod{.mode = S_IFREG | 0600}, {.mode = 0600});
    }, true}},
    {"mkdir", {1, [](Script& s, On on) {
      return s.make(on[0], Mkdir{.mode = 0755}, {.is_dir = true, .mode = 0755});
    }, true}},
    {"symlink", {1, [](Script& s, On on) {
      return s.make(on[0], Symlink{.linkname = "somewhere"}, {.is_link = true, .mode = 0777});
    }, true}},
    {"link", {2, [](Script& s, On on) {
      return s.send(Link{.from = on[0].object(), .to = on[1].name},
                    steps::link(on[0].path, on[1].path));
    }}},
    {"rename", {2, [](Script& s, On on) {
      return s.send(Rename{.from = on[0].name, .to = on[1].name},
                    steps::rename(on[0].path, on[1].path));
    }}},
    {"unlink", {1, [](Script& s, On on) {
      return s.send(Unlink{.loc = on[0].name}, steps::unlink(on[0].path));
    }}},
    {"rmdir", {1, [](Script& s, On on) {
      return s.send(Rmdir{.loc = on[0].name}, steps::rmdir(on[0].path));
    }}},
    {"chmod", {1, [](Script& s, On on) {
      return s.change(on[0], Setattr{.stbuf = {.mode = 0700}, .valid = setattr_valid::mode},
                      [](Object& object) { object.mode = 0700; });
    }}},
    {"setxattr", {1, [](Script& s, On on) {
      Setxattr op;
      op.dict.set_bytes(DictKey(sim_xattr), "1");
      return s.change(on[0], std::move(op), [](Object& object) { object.xattr = 1; });
    }}},
    {"removexattr", {1, [](Script& s, On on) {
      return s.change(on[0], Removexattr{.name_ = sim_xattr},
                      [](Object& object) { object.xattr = 0; });
    }}},
    {"truncate", {1, [](Script& s, On on) {
      return s.change(on[0], Truncate{.offset = s.cluster_.volume().block_bytes()},
                      [](Object& object) { object.blocks = 1, object.content = {object.content[0]}; });
    }}},
    // This replaces the last block of a new file, and adds one.
    {"write", {1, [](Script& s, On on) { return s.write(on[0], O_RDWR, new_file_blocks - 1, 2); }}},
    {"append", {1, [](Script& s, On on) {
      return s.write(on[0], O_RDWR | O_APPEND, new_file_blocks, 1);
    }}},
  };
  // clang-format on
  return commands;
}

Result<Void> Script::validate(const std::string& commands) {
  for (const std::string& command : split_at(',', commands)) {
    const std::vector<std::string> words = split_at(' ', command);
    const auto known = words.empty() ? table().end() : table().find(words.front());
    if (known == table().end() || known->second.paths != words.size() - 1)
      return fail(Errno::inval, "sim",
                  fmt::format("\"{}\" is not a command; write one of {}, followed by its paths",
                              command, fmt::join(table() | std::views::keys, ", ")));
  }
  return Void{};
}

Result<Void> Script::run(Session& session, const std::string& commands) {
  session_ = &session;
  for (const std::string& command : split_at(',', commands)) {
    const std::vector<std::string> words = split_at(' ', command);
    cluster_.trace().add(Trace::operation, "{} begins {}", session.process().name, command);
    Operands operands;
    for (const std::string& word : words | std::views::drop(1)) {
      const std::string path = placed(word);
      TRY(const Session::Place place, session.find(path));
      operands.push_back({path, place.loc});
    }
    const Command& known = table().at(words.front());
    if (!known.creates && !operands.front().name.inode)
      return fail(Errno::noent, "sim", operands.front().path + " does not exist");
    TRY_VOID(known.run(*this, operands));
  }
  return Void{};
}

std::string Script::placed(const std::string& path) {
  if (const auto known = placed_.find(path); known != placed_.end()) return known->second;
  const std::size_t slash = path.rfind('/');
  const std::string directory = slash == path.npos ? "" : placed(path.substr(0, slash)) + "/";
  return placed_[path] = directory + name_in(directory, path.substr(slash + 1));
}

/// Appends a number to the stem, so that the name hashes to the subvolume that the stem stands for.
std::string Script::name_in(const std::string& directory, const std::string& stem) const {
  static const distribute::NameRules rules;
  const Shape& shape = cluster_.shape();
  // With storage classes, a rule places the files.
  if (shape.groups == 1 || shape.has_classes || directory.empty()) return stem;
  const std::size_t group = stem < "x" ? 0 : shape.groups - 1;
  const std::string copy = cluster_.path(group * shape.replica) + "/" + directory;
  const auto range = std::filesystem::exists(copy)
                         ? distribute::Range::parse(xattrs_of(copy)["trusted.glusterfs.dht"])
                         : std::nullopt;
  constexpr int numbers = 1000;
  for (int number = 0; range && number < numbers; ++number)
    if (std::string name = stem + std::to_string(number); range->contains(rules.hash(name)))
      return name;
  cluster_.trace().wrong("no name in {} hashes to group {}", directory, group);
  return stem;
}

}  // namespace ashlar::sim
