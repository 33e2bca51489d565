// A power loss of a SimGroup in which each disk has committed its journal at another moment.
#pragma once

#include <fmt/ranges.h>

#include <fstream>
#include <set>
#include <sstream>

#include "tests/sim/tree_image.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/common/sim_heal.h"

namespace ashlar {

/// A new client that runs commands such as "mkdir a, put a/x, mv a/x y".
class ScriptedClient {
 public:
  /// The content of each file, by its path.
  using Files = std::map<std::string, std::string>;

  explicit ScriptedClient(SimGroup& group, OptionMap options = {})
      : graph(group.start_client(std::move(options))), client(*graph, 1) {
    this_fiber::sleep_for(std::chrono::seconds(1));
  }
  ScriptedClient(const ScriptedClient&) = delete;
  ScriptedClient& operator=(const ScriptedClient&) = delete;
  ~ScriptedClient() { graph->stop(); }

  void run(const std::string& script, const std::function<void()>& after_each = {}) {
    std::istringstream commands(script);
    for (std::string command; std::getline(commands, command, ',');) {
      const Result<Void> done = run_one(command);
      EXPECT_TRUE(done) << command << ": " << describe(done.error());
      if (after_each) after_each();
    }
  }

  /// The result has no inode if the last name is missing.
  Result<Loc> find(const std::string& path) {
    Loc place = Loc::of(client.root());
    for (const auto& name : std::filesystem::path(path)) {
      if (!place.inode) return fail(Errno::noent);
      place = Loc::of(InodePtr(place.inode), name.string());
      const auto found = client.send(Lookup{.loc = place});
      if (!found && found.error() != Errno::noent) return std::unexpected(found.error());
      if (found) place.inode = client.inode(found->stat);
    }
    return place;
  }

  /// Lists and reads everything. An error takes the place of the content.
  Files files() {
    Files all;
    for (std::vector<std::string> paths = {""}; !paths.empty();) {
      const std::string path = std::move(paths.back());
      paths.pop_back();
      const auto visit = [&]() -> Result<Void> {
        TRY(const Loc place, find(path));
        if (!place.inode) return Void{};
        if (!place.inode->is_dir()) {
          TRY(all[path], client.content(place.parent, place.name));
          return Void{};
        }
        TRY(const auto names, client.list(place.inode));
        for (const std::string& name : names) paths.push_back(std::filesystem::path(path) / name);
        return Void{};
      };
      if (const Result<Void> done = visit(); !done) all[path] = "error: " + describe(done.error());
    }
    return all;
  }

  std::unique_ptr<Graph> graph;
  GroupClient client;

 private:
  Result<Void> run_one(const std::string& command) {
    std::string verb, path, argument;
    std::istringstream(command) >> verb >> path >> argument;
    TRY(const Loc place, find(path));
    if (verb == "put" || verb == "cp") {  // the second does not sync
      TRY(const auto made, client.create(place.parent, place.name));
      TRY_VOID(client.write(made.fd, 0, argument.empty() ? path : argument));
      if (verb == "put") TRY_VOID(client.send(Fsync{.fd = made.fd}));
    } else if (verb == "wait") {  // for a checkpoint of each brick
      this_fiber::sleep_for(std::chrono::minutes(1));
    } else if (verb == "mkdir") {
      TRY_VOID(client.mkdir(place.parent, place.name));
    } else if (!place.inode) {
      return fail(Errno::noent);
    } else if (verb == "write") {
      const FdPtr fd = Fd::anonymous(place.inode, O_RDWR);
      TRY_VOID(client.write(fd, 0, argument));
      TRY_VOID(client.send(Fsync{.fd = fd}));
    } else if (verb == "sync") {
      TRY(const auto opened, client.send(Opendir{.loc = Loc::of(place.inode)}));
      TRY_VOID(client.send(Fsyncdir{.fd = opened.fd}));
    } else if (verb == "chmod") {
      TRY_VOID(client.send(Setattr{
          .loc = Loc::of(place.inode), .stbuf = {.mode = 0444}, .valid = setattr_valid::mode}));
    } else if (verb == "rm") {
      TRY_VOID(client.send(Unlink{.loc = place}));
    } else if (verb == "rmdir") {
      TRY_VOID(client.send(Rmdir{.loc = place}));
    } else {
      TRY(const Loc to, find(argument));
      if (verb == "mv") TRY_VOID(client.send(Rename{.from = place, .to = to}));
      if (verb == "ln") TRY_VOID(client.send(Link{.from = Loc::of(place.inode), .to = to}));
    }
    return Void{};
  }
};

/// Runs a script, and keeps what each brick had after each command.
class LostJournals {
 public:
  using Files = ScriptedClient::Files;
  /// For each brick, the number of commands that its disk has committed.
  using Commits = std::vector<std::size_t>;

  LostJournals(SimGroup& group, const std::string& synced, const std::string& unsynced)
      : group_(group) {
    ScriptedClient user(group);
    user.run(synced);
    const auto record = [&] {
      states.push_back(user.files());
      GroupTest::settle();
      images_.emplace_back();
      for (std::size_t brick = 0; brick < group.size(); ++brick)
        images_.back().push_back(image_of(group.path(brick)));
    };
    record();
    user.run(unsynced, record);
  }

  /// Leaves all states as a volume with storage.gfid2path off has them.
  void drop_back_references() {
    for (auto& state : images_)
      for (sim::TreeImage& image : state)
        for (auto& [inode, node] : image.nodes)
          std::erase_if(node.xattrs, [](const auto& xattr) {
            return xattr.first.starts_with("trusted.gfid2path.");
          });
  }

  /// Restarts all bricks. The server of `survivor` keeps its power.
  void cut_power_except(std::size_t survivor, const Commits& commits) {
    for (std::size_t brick = 0; brick < group_.size(); ++brick) {
      brick == survivor ? group_.stop(brick) : group_.cut_power(brick);
      images_.at(commits[brick])[brick].write_to(group_.path(brick));
      group_.start(brick);
    }
  }

  /// Restarts all bricks except `absent`.
  void cut_power(const Commits& commits, const std::set<std::size_t>& absent = {}) {
    for (std::size_t brick = 0; brick < group_.size(); ++brick) {
      group_.cut_power(brick);
      images_.at(commits[brick])[brick].write_to(group_.path(brick));
      if (!absent.contains(brick)) group_.start(brick);
    }
  }

  /// Each file has the names that it had at one of the commits, and no name is missing that all of
  /// them had.
  void expect_atomic(const Files& seen, const Commits& commits) const {
    bool is_atomic = true;
    const auto compare = [&](const auto& view) {
      is_atomic &= std::ranges::any_of(
          commits, [&](std::size_t commit) { return view(states[commit]) == view(seen); });
    };
    std::set<std::pair<std::string, std::string>> known(seen.begin(), seen.end());
    for (const Files& state : states) known.insert(state.begin(), state.end());
    for (const auto& [path, content] : known) {
      compare([&](const Files& files) { return files.contains(path); });
      compare([&](Files files) {
        std::erase_if(files, [&](const auto& file) { return file.second != content; });
        return files;
      });
    }
    EXPECT_TRUE(is_atomic) << fmt::format("{}", seen);
  }

  std::vector<Files> states;  ///< Before the first unsynced command, and after each.

 private:
  static sim::TreeImage image_of(const std::string& brick) {
    sim::TreeImage image = sim::TreeImage::of(brick);
    for (const auto& [path, inode] : image.names) {
      sim::TreeImage::Node& node = image.nodes.at(inode);
      if (!S_ISREG(node.st.st_mode)) continue;
      node.data.resize(static_cast<std::size_t>(node.st.st_size));
      std::ifstream(brick + path).read(node.data.data(), node.st.st_size);
    }
    return image;
  }

  SimGroup& group_;
  std::vector<std::vector<sim::TreeImage>> images_;
};

}  // namespace ashlar
