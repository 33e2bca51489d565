#include "glusterd/store/store.h"

#include "fixtures.h"
#include "glusterd/state/state_text.h"
#include "glusterd/store/checksum.h"
#include "glusterd/store/volfile_set.h"
#include "glusterd/store/volume_text.h"
#include "volfiles/volfile_names.h"

namespace ashlar::glusterd {
namespace {

namespace fs = std::filesystem;

/// Carries out `budget` steps, then is dead: a write in progress is torn, nothing more happens.
class CrashingOps final : public FileOps {
 public:
  explicit CrashingOps(int budget) : budget_(budget) {}
  bool crashed() const { return budget_ < 0; }

  Result<Void> make_directory(const std::string& path, mode_t mode) override {
    return step() ? disk_.make_directory(path, mode) : dead();
  }
  Result<Void> write_file(const std::string& path, std::string_view bytes, mode_t mode) override {
    if (step()) return disk_.write_file(path, bytes, mode);
    if (budget_ == -1) (void)disk_.write_file(path, bytes.substr(0, bytes.size() / 2), mode);
    return dead();
  }
  Result<Void> write_unsynced(const std::string& path, std::string_view bytes,
                              mode_t mode) override {
    return write_file(path, bytes, mode);
  }
  Result<Void> append_file(const std::string& path, std::string_view bytes) override {
    return step() ? disk_.append_file(path, bytes) : dead();
  }
  Result<Void> append_unsynced(const std::string& path, std::string_view bytes) override {
    return append_file(path, bytes);
  }
  Result<Void> truncate_file(const std::string& path, std::size_t bytes) override {
    return step() ? disk_.truncate_file(path, bytes) : dead();
  }
  Result<Void> rename(const std::string& from, const std::string& to) override {
    return step() ? disk_.rename(from, to) : dead();
  }
  Result<Void> sync_directory(const std::string& path) override {
    return step() ? disk_.sync_directory(path) : dead();
  }
  Result<Void> remove_file(const std::string& path) override {
    return step() ? disk_.remove_file(path) : dead();
  }
  Result<Void> remove_directory(const std::string& path) override {
    return step() ? disk_.remove_directory(path) : dead();
  }
  Result<Void> sync_all(const std::string& path) override {
    return step() ? disk_.sync_all(path) : dead();
  }

 private:
  bool step() { return --budget_ >= 0; }
  static std::unexpected<Error> dead() { return fail(Errno::io, "test", "crashed"); }

  DiskOps disk_;
  int budget_;
};

std::string summary(const ClusterState& state) {
  std::string out = state.node.text() + std::to_string(state.op_version) +
                    print_key_values(state.options) + std::to_string(state.options_version);
  for (const auto& [name, record] : state.volumes) {
    out += "[" + name + "]\n" + print_volume_info(record);
    for (const Brick& one : record.volume.bricks) out += print_brick(record, one, 0);
  }
  return out;
}

ClusterState load(const std::string& directory) {
  DiskOps ops;
  Store store(ops, directory);
  Result<ClusterState> state = store.load(this_node);
  EXPECT_TRUE(state) << (state ? "" : describe(state.error()));
  return state ? *std::move(state) : ClusterState{};
}

void save(Store& store, ClusterState& state, const Command& command) {
  const Outcome<Change> change = state.apply(command);
  ASSERT_TRUE(change) << change.error().text;
  const Result<Void> saved = store.save(state, *change);
  ASSERT_TRUE(saved) << describe(saved.error());
}

TEST(Checksum, FitsEveryRecordedVolume) {
  int count = 0;
  for (const auto& entry : fs::recursive_directory_iterator(samples)) {
    if (entry.path().filename() != "cksum") continue;
    const std::string info = text_of(entry.path().parent_path() / "info");
    EXPECT_EQ("info=" + std::to_string(info_checksum(info)) + "\n", text_of(entry.path()))
        << entry.path();
    ++count;
  }
  EXPECT_GE(count, 6);
  EXPECT_EQ(info_checksum(""), 0u);
}

TEST(VolumeText, RecordedFilesArePrintedAsTheyWereRead) {
  for (const std::string name : {"single", "arb", "ta", "rep3", "distdisp", "tcprdma"}) {
    const std::string directory = samples + "/volumes/" + name;
    const std::string info = text_of(directory + "/info");
    Result<ParsedInfo> parsed = parse_volume_info(name, info, "info");
    ASSERT_TRUE(parsed) << describe(parsed.error());
    for (const std::string& file : parsed->brick_files) {
      const std::string text = text_of(directory + "/bricks/" + file);
      Result<ParsedBrick> one = parse_brick(text, file);
      ASSERT_TRUE(one) << describe(one.error());
      EXPECT_EQ(print_brick(parsed->record, one->brick, one->port), text);
      parsed->record.volume.bricks.push_back(one->brick);
    }
    for (const std::string& file : parsed->thin_arbiter_files) {
      const std::string text = text_of(directory + "/bricks/" + file);
      Result<ParsedBrick> one = parse_brick(text, file);
      ASSERT_TRUE(one) << describe(one.error());
      parsed->record.volume.thin_arbiters.push_back(one->brick);
      EXPECT_EQ(print_thin_arbiter(parsed->record, 0), text);
    }
    EXPECT_EQ(print_volume_info(parsed->record), info);
  }
}

TEST(VolumeText, StripedVolumesKeepTheirWidth) {
  const std::string info = text_of(samples + "/volumes/single/info");
  auto parsed = parse_volume_info("single", info, "F");
  ASSERT_TRUE(parsed);
  parsed->record.volume.stripe = 4;
  parsed->record.volume.bricks.assign(4, {.host = "h", .path = "/b"});
  const std::string striped = print_volume_info(parsed->record);
  EXPECT_NE(striped.find("type=1\n"), std::string::npos);
  const auto again = parse_volume_info("single", striped, "F");
  ASSERT_TRUE(again) << describe(again.error());
  EXPECT_EQ(again->record.volume.stripe, 4u);
  EXPECT_EQ(again->record.volume.type, VolumeType::distribute);
}

TEST(VolumeText, DamagedFilesNameTheLine) {
  const std::string info = text_of(samples + "/volumes/single/info");
  const auto without = [&](std::string_view line) {
    std::string text = info;
    text.erase(text.find(line), line.size());
    return text;
  };
  const auto error = [](const std::string& text) {
    const auto parsed = parse_volume_info("v", text, "F");
    return parsed ? "" : parsed.error().detail;
  };
  EXPECT_EQ(error(without("count=1\n")), "F: the line count=… is missing");
  EXPECT_EQ(error(without("brick-0=solo:-bricks-single-b1\n")), "F: the line brick-0=… is missing");
  EXPECT_EQ(error(info + "nonsense\n"),
            "F, line 24: 'nonsense' is not KEY=VALUE; correct that line, or restore the file from "
            "a backup of this node");
  EXPECT_EQ(
      error("type=7\n" + without("type=0\n")),
      "F: type=7 is none of 0 (distribute), 1 (stripe), 2 (replicate), 3 (both), 4 (disperse)");
  EXPECT_EQ(error("count=99999999\n" + info), "F: count=99999999 is not a number from 0 to 65536");
  EXPECT_EQ(error(without("brick-0=solo:-bricks-single-b1\n") + "brick-0=../../etc\n"),
            "F: '../../etc' names no brick file");
}

TEST(Store, AFreshDirectoryGetsAnIdentityThatStays) {
  const TempDir dir;
  const ClusterState first = load(dir.path() + "/a/b");
  EXPECT_EQ(first.node, this_node);
  DiskOps ops;
  Store store(ops, dir.path() + "/a/b");
  const Result<ClusterState> again = store.load(Gfid::root());
  ASSERT_TRUE(again);
  EXPECT_EQ(again->node, this_node);
  EXPECT_EQ(text_of(dir.path() + "/a/b/glusterd.info"),
            "UUID=" + this_node.text() + "\noperating-version=100000\n");
}

TEST(Store, TakesOverWhatGlusterFS103Wrote) {
  const TempDir dir;
  fs::copy(samples + "/glusterd-10.3", dir.path(), fs::copy_options::recursive);
  const ClusterState state = load(dir.path());
  ASSERT_EQ(state.volumes.size(), 3u);
  const VolumeRecord& v = state.volumes.at("v");
  EXPECT_EQ(v.volume.options.at("user.note"), "hello world");
  EXPECT_EQ(v.option_order.front(), "user.note");
  EXPECT_EQ(v.volume.bricks.at(1).path, "/srv/b/v/b2");
  EXPECT_EQ(v.volume.bricks.at(1).node, state.node);
  EXPECT_EQ(state.volumes.at("one").volume.status, VolumeStatus::started);
  EXPECT_EQ(state.volumes.at("disp").volume.redundancy, 1u);
  EXPECT_EQ(state.options.front().second, "DEBUG");
  for (const auto& entry : fs::recursive_directory_iterator(samples + "/glusterd-10.3")) {
    if (!entry.is_regular_file()) continue;
    const fs::path copy = dir.path() / fs::relative(entry.path(), samples + "/glusterd-10.3");
    EXPECT_EQ(text_of(copy), text_of(entry.path())) << "reading changed " << copy;
  }
}

TEST(Store, TakesOverGlusterFS11AndRegeneratesItsVolfilesOnce) {
  const TempDir dir;
  fs::copy(samples + "/glusterd-10.3", dir.path(), fs::copy_options::recursive);
  const std::string identity = dir.path() + "/glusterd.info",
                    volfile = dir.path() + "/vols/v/v.tcp-fuse.vol";
  std::ofstream(identity) << "UUID=" << this_node.text() << "\noperating-version=110000\n";
  std::ofstream(volfile) << "theirs";
  DiskOps ops;
  Store store(ops, dir.path());
  const Result<ClusterState> state = store.load(this_node);
  ASSERT_TRUE(state) << describe(state.error());
  EXPECT_EQ(state->op_version, op_version_max);
  ASSERT_TRUE(store.upgrade_volfiles(*state, "1"));
  EXPECT_TRUE(text_of(volfile).starts_with("volume "));
  std::ofstream(volfile) << "edited";
  ASSERT_TRUE(store.upgrade_volfiles(*state, "1"));
  EXPECT_EQ(text_of(volfile), "edited");
  std::ofstream(identity) << "UUID=" << this_node.text() << "\noperating-version=120000\n";
  EXPECT_FALSE(store.read());
}

/// Returns a volfile with GlusterFS's defaults for access, which admit every host and every port.
std::string with_open_defaults(std::string volfile) {
  for (const auto& [closed, open] :
       {std::pair<std::string_view, std::string_view>{".allow pool\n", ".allow *\n"},
        {"    option rpc-auth-allow-insecure off\n", ""},
        {"    option client-bind-insecure off\n", ""}})
    for (std::size_t at = 0; (at = volfile.find(closed)) != std::string::npos;)
      volfile.replace(at, closed.size(), open);
  return volfile;
}

TEST(Store, ExportsWhatGlusterFS103Wrote) {
  const TempDir dir;
  const std::string home = dir.path() + "/home", target = dir.path() + "/export";
  fs::copy(samples + "/glusterd-10.3", home, fs::copy_options::recursive);
  fs::create_directories(home + "/pool");
  fs::create_directories(home + "/geo-replication");
  fs::create_directories(home + "/vols/gone");
  std::ofstream(home + "/pool/node.key") << "secret";
  std::ofstream(home + "/geo-replication/secret.pem") << "theirs";
  std::ofstream(home + "/vols/v/quota.conf") << "limits";
  DiskOps ops;
  Store store(ops, home);
  const Result<ClusterState> state = store.load(this_node);
  ASSERT_TRUE(state);
  fs::create_directory(target);
  const Result<Void> exported = store.export_to(*state, target);
  ASSERT_TRUE(exported) << describe(exported.error());
  for (const auto& entry : fs::recursive_directory_iterator(samples + "/glusterd-10.3")) {
    if (!entry.is_regular_file()) continue;
    const fs::path copy = fs::path(target) / fs::relative(entry.path(), samples + "/glusterd-10.3");
    std::string text = text_of(entry.path());
    if (entry.path().extension() == ".vol")  // one path in them tells where glusterd's directory is
      for (std::size_t at; (at = text.find("/var/lib/glusterd")) != std::string::npos;)
        text.replace(at, 17, home);
    EXPECT_EQ(with_open_defaults(text_of(copy)), text) << copy;
  }
  EXPECT_EQ(text_of(target + "/geo-replication/secret.pem"), "theirs");
  EXPECT_EQ(text_of(target + "/vols/v/quota.conf"), "limits");
  EXPECT_FALSE(fs::exists(target + "/pool") || fs::exists(target + "/vols/gone"));
  EXPECT_FALSE(store.export_to(*state, target)) << "it is not empty any more";
  const fs::directory_iterator begin(dir.path()), end;
  EXPECT_EQ(std::distance(begin, end), 2) << "something is left over";
}

TEST(Inherited, AThinArbiterIsRemovedOnce) {
  ClusterState state = empty_state();
  CreateVolume command = create_replicated("ta", 2, {brick("/b/1"), brick("/b/2", "10.0.0.1")});
  command.volume.thin_arbiters = {brick("/b/thin")};
  must(state, command);
  const Result<Command> removal = decode_command(encode(Command(RemoveThinArbiter{"ta"})));
  ASSERT_TRUE(removal);
  must(state, *removal);
  EXPECT_FALSE(print_volume_info(state.volumes.at("ta")).contains("ta-brick"));
  EXPECT_EQ(refusal(state, *removal), "Volume ta has no thin arbiter");
}

TEST(Store, TheVolfilesAreThoseThatGlusterFSWrites) {
  const TempDir dir;
  fs::copy(samples + "/glusterd-10.3", dir.path(), fs::copy_options::recursive);
  const ClusterState state = load(dir.path());
  for (const auto& [name, record] : state.volumes) {
    const VolfileSet files = make_volfiles(record.volume, state.node, "/var/lib/glusterd");
    const std::string directory = samples + "/glusterd-10.3/vols/" + name;
    std::size_t count = 0;
    for (const auto& entry : fs::directory_iterator(directory)) {
      if (entry.path().extension() != ".vol") continue;
      ++count;
      const auto ours = files.find(entry.path().filename());
      ASSERT_NE(ours, files.end()) << entry.path();
      std::string text = with_open_defaults(ours->second);
      for (const char* own : {"    option ashlar.generation ", "    option ashlar.place ",
                              "    option ashlar.replicas ", "    option ashlar.brick-id ",
                              "    option ashlar.bitrot ", "    option ashlar.has-peers "})
        for (std::size_t at = 0; (at = text.find(own)) != text.npos;)
          text.erase(at, text.find('\n', at) + 1 - at);
      EXPECT_EQ(text, text_of(entry.path())) << entry.path();
    }
    EXPECT_EQ(files.size(), count) << name;
  }
}

TEST(Store, WhatIsSavedIsLoadedAgain) {
  const TempDir dir;
  DiskOps ops;
  Store store(ops, dir.path());
  ClusterState state = *store.load(this_node);
  save(store, state, create("v", {brick("/b/1"), brick("/b/2")}));
  save(store, state, SetOptions{"v", {{"user.x", "a=b c"}}});
  save(store, state, SetOptions{"all", {{"cluster.daemon-log-level", "DEBUG"}}});
  save(store, state, StartVolume{"v"});
  store.save_port(state, "v", state.volumes.at("v").volume.bricks[1], 49153);
  EXPECT_EQ(summary(load(dir.path())), summary(state));
  Store second(ops, dir.path());
  ASSERT_TRUE(second.load(this_node));
  EXPECT_EQ(second.ports().at({"v", "solo:/b/2"}), 49153);
  EXPECT_EQ(text_of(dir.path() + "/vols/v/v.tcp-fuse.vol").substr(0, 7), "volume ");
}

struct CrashCase {
  std::string_view name;
  Command command;
};

void PrintTo(const CrashCase& one, std::ostream* out) { *out << one.name; }

class StoreCrash : public ::testing::TestWithParam<CrashCase> {};

TEST_P(StoreCrash, LeavesTheOldOrTheNewConfigurationAtEveryStep) {
  log_sink::set_level(LogLevel::none);
  int steps = 0;
  for (bool finished = false; !finished; ++steps) {
    ASSERT_LT(steps, 1000);
    const TempDir dir;
    DiskOps disk;
    Store before(disk, dir.path());
    ClusterState old_state = *before.load(this_node);
    save(before, old_state, create("v", {brick("/b/1"), brick("/b/2")}));
    ClusterState new_state = old_state;
    const Outcome<Change> change = new_state.apply(GetParam().command);
    ASSERT_TRUE(change) << change.error().text;

    CrashingOps ops(steps);
    Store store(ops, dir.path());
    const bool reported = store.save(new_state, *change).has_value();
    finished = !ops.crashed();

    const ClusterState found = load(dir.path());
    const std::string text = summary(found);
    ASSERT_TRUE(text == summary(old_state) || text == summary(new_state))
        << "after " << steps << " steps:\n"
        << text;
    if (reported) {
      ASSERT_EQ(text, summary(new_state)) << "after " << steps << " steps";
    }
    for (const auto& [name, record] : found.volumes) {
      for (const auto& [file, content] : make_volfiles(record.volume, found.node, dir.path()))
        ASSERT_EQ(text_of(dir.path() + "/vols/" + name + "/" + file), content)
            << "after " << steps << " steps";
    }
    ASSERT_TRUE(fs::is_empty(dir.path() + "/trash"));
  }
  EXPECT_GT(steps, 3);
  log_sink::set_level(LogLevel::info);
}

INSTANTIATE_TEST_SUITE_P(
    Store, StoreCrash,
    ::testing::Values(CrashCase{"Create", create("w", {brick("/c/1"), brick("/c/2")})},
                      CrashCase{"Delete", DeleteVolume{"v"}}, CrashCase{"Start", StartVolume{"v"}},
                      CrashCase{"Set", SetOptions{"v",
                                                  {{"performance.write-behind", "off"},
                                                   {"config.transport", "tcp,rdma"}}}},
                      CrashCase{"SetAll",
                                SetOptions{"all", {{"cluster.localtime-logging", "on"}}}}),
    [](const auto& one) { return std::string(one.param.name); });

TEST(Store, AFailedSaveIsReportedAndUndone) {
  const TempDir dir;
  DiskOps disk;
  Store before(disk, dir.path());
  ClusterState state = *before.load(this_node);
  ClusterState next = state;
  const Outcome<Change> change = next.apply(create("v", {brick("/b/1")}));
  CrashingOps ops(4);
  Store store(ops, dir.path());
  const Result<Void> saved = store.save(next, *change);
  ASSERT_FALSE(saved);
  EXPECT_EQ(summary(load(dir.path())), summary(state));
}

TEST(Store, ADamagedVolumeStopsTheStartAndNamesTheFile) {
  const TempDir dir;
  fs::copy(samples + "/glusterd-10.3", dir.path(), fs::copy_options::recursive);
  fs::remove(dir.path() + "/vols/v/bricks/solo:-srv-b-v-b2");
  DiskOps ops;
  Store store(ops, dir.path());
  const Result<ClusterState> state = store.load(this_node);
  ASSERT_FALSE(state);
  EXPECT_NE(state.error().detail.find("vols/v/bricks/solo:-srv-b-v-b2"), std::string::npos);
}

// After a power loss: none of the files of a pool's volumes was waited for.
TEST(Store, WhatThePoolsJournalHasMayBeDamaged) {
  const TempDir dir;
  DiskOps ops;
  Store before(ops, dir.path());
  ClusterState state = *before.load(this_node);
  for (const char* name : {"a", "b", "c"})
    save(before, state, create(name, {brick("/b/" + std::string(name))}));
  ASSERT_TRUE(ops.make_directory(dir.path() + "/pool", 0700));
  ASSERT_TRUE(ops.write_file(dir.path() + "/pool/journal", "", 0600));
  const std::string vols = dir.path() + "/vols/";
  const std::string volfile = vols + "a/a.tcp-fuse.vol", whole = text_of(volfile);
  fs::resize_file(volfile, 100);
  fs::resize_file(vols + "b/bricks/solo:-b-b", 0);

  log_sink::set_level(LogLevel::none);
  Store store(ops, dir.path());
  const Result<ClusterState> found = store.load(this_node);
  ASSERT_TRUE(found) << describe(found.error());
  EXPECT_EQ(text_of(volfile), whole);
  EXPECT_TRUE(found->find("a") != nullptr && found->find("c") != nullptr);
  ASSERT_EQ(found->find("b"), nullptr) << "the journal brings it back";
  ASSERT_TRUE(store.save(state, {.volumes = {"b"}}));
  log_sink::set_level(LogLevel::info);
  EXPECT_EQ(summary(load(dir.path())), summary(state));
}

TEST(VolfilePlaces, FollowTheKeyForms) {
  ClusterState state = two_volumes();
  const auto first = [&](std::string_view key, bool is_trusted = false) {
    const auto places = volfile_places(state.volumes, key, is_trusted);
    return places.empty() ? "" : places[0].directory + "/" + places[0].file;
  };
  EXPECT_EQ(first("dist"), "vols/dist/dist.tcp-fuse.vol");
  EXPECT_EQ(first("/dist", true), "vols/dist/trusted-dist.tcp-fuse.vol");
  EXPECT_EQ(first("dist.rdma"), "vols/dist/dist.rdma-fuse.vol");
  EXPECT_EQ(first("dist.solo.bricks-dist-b1"), "vols/dist/dist.solo.bricks-dist-b1.vol");
  EXPECT_EQ(first("shd/rep3"), "vols/rep3/rep3-shd.vol");
  EXPECT_EQ(first("rebalance/dist"), "vols/dist/dist-rebalance.vol");
  EXPECT_EQ(first("gluster/quotad"), "quotad/quotad-server.vol");
  EXPECT_EQ(first("nosuch"), "");
  EXPECT_EQ(first("dist./../../etc/passwd"), "");
  EXPECT_EQ(first("client.dist"), "");
}

TEST(VolfilePlaces, OnlyFilesWithoutThePasswordArePublic) {
  ClusterState state = two_volumes();
  const Volume& volume = state.volumes.at("rep3").volume;
  ASSERT_FALSE(volume.password.empty());
  const VolfileSet files = make_volfiles(volume, state.node, "/var/lib/glusterd");
  for (const std::string& key : std::vector<std::string>{
           "rep3", "rep3.tcp", "rep3.tcp-fuse", "rep3.gfproxyd", "shd/rep3", "gfproxyd/rep3",
           "gfproxy-client/rep3", brick_volfile_id(volume, volume.bricks.front())}) {
    for (const VolfilePlace& place : volfile_places(state.volumes, key, false))
      EXPECT_NE(place.is_public, files.at(place.file).contains(volume.password)) << key;
  }
}

}  // namespace
}  // namespace ashlar::glusterd
