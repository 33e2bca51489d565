#pragma once

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>

#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/xlator_test.h"

extern "C" const ashlar::XlatorModule ashlar_xlator;

namespace ashlar {

/// features/index with its directory below a temporary one, over a child that counts in memory.
class IndexTest : public XlatorTest {
 public:
  static constexpr const char* pending_key = "trusted.afr.v-client-1";
  static constexpr const char* dirty_key = "trusted.afr.dirty";
  using Names = std::set<std::string>;

  void SetUp() override {
    base = std::filesystem::temp_directory_path() / "ashlar-index-XXXXXX";
    ASSERT_NE(::mkdtemp(base.data()), nullptr);
    index_base = base + "/indices";
    options = {{"index-base", index_base},
               {"checkpoint-interval", "0"},
               {"xattrop-dirty-watchlist", "trusted.afr.dirty"},
               {"xattrop-pending-watchlist", "trusted.afr.v-"}};
  }
  void TearDown() override {
    std::error_code ignored;  // what is left lies in a temporary directory
    std::filesystem::remove_all(base, ignored);
  }

  void with_index(BodyRef<> body) {
    with(ashlar_xlator, options, [&] {
      child->on<Xattrop>([this](Call&, Xattrop& op) -> Result<Xattrop::Reply> {
        before_xattrop();
        if (fails) return fail(Errno::io);
        Xattrop::Reply reply;
        for (const auto& [key, operand] : op.dict) {
          std::string& value = counters[{op.loc.gfid(), std::string(key.text())}];
          const std::string added = on_disk(operand);
          value.resize(added.size());
          for (std::size_t i = 0; i < added.size(); ++i)
            value[i] = static_cast<char>(value[i] + added[i]);
          reply.dict.set_bytes(key, value);
        }
        return reply;
      });
      body();
    });
  }

  /// Counters of 32 bits, with `change` in the last one.
  static std::string change_of(int change) {
    std::string bytes(12, '\0');
    bytes.back() = static_cast<char>(change);
    return bytes;
  }
  Xattrop xattrop_of(std::uint8_t number, std::map<std::string, int> changes) {
    Xattrop op{.loc = Loc::of(inode(number))};
    for (const auto& [key, change] : changes)
      op.dict.set_bytes(DictKey(std::string_view(key)), change_of(change));
    return op;
  }
  Result<Xattrop::Reply> xattrop(std::uint8_t number, std::map<std::string, int> changes,
                                 Dict xdata = {}) {
    Xattrop op = xattrop_of(number, std::move(changes));
    op.xdata = std::move(xdata);
    Call call;
    return send(call, op);
  }
  static std::string text(std::uint8_t number) { return Gfid::reserved(number).text(); }

  /// The names on disk, base files left out; empty when there is no such directory.
  Names entries(const std::string& directory) const { return names(directory, false); }
  Names base_files(const std::string& directory) const { return names(directory, true); }
  Names names(const std::string& directory, bool base_files) const {
    Names found;
    std::error_code ignored;
    for (const auto& entry :
         std::filesystem::directory_iterator(index_base + "/" + directory, ignored)) {
      const std::string name = entry.path().filename();
      if (name.starts_with(directory + "-") == base_files) found.insert(name);
    }
    return found;
  }

  std::string base, index_base;
  OptionMap options;
  std::map<std::pair<Gfid, std::string>, std::string> counters;
  std::function<void()> before_xattrop = [] {};
  bool fails = false;
};

}  // namespace ashlar
