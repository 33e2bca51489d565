// Rewrites the brick names in a request before a handler compares them.
#include "glusterd/commands/checks/brick_names.h"

#include <map>
#include <string>

#include "core/text/units_text.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

class BrickSpellings {
 public:
  void add(const Brick& brick) {
    hosts_.try_emplace(units::lower_case(brick.host), brick.host);
    bricks_.try_emplace(units::lower_case(brick.host) + ":" + brick.path, brick_name(brick));
  }

  void respell(nlohmann::json& word) {
    if (!word.is_string()) return;
    const std::string text = word.get<std::string>();
    const std::size_t colon = text.rfind(":/");
    if (colon == std::string::npos || text.starts_with('/')) return;
    const std::string host = text.substr(0, colon);
    std::string rest = text.substr(colon);
    while (rest.size() > 2 && rest.ends_with('/')) rest.pop_back();
    const auto known = bricks_.find(units::lower_case(host) + rest);
    word = known != bricks_.end()
               ? known->second
               : hosts_.try_emplace(units::lower_case(host), host).first->second + rest;
  }

 private:
  std::map<std::string, std::string> hosts_, bricks_;  // by the name with the host in lower case
};

}  // namespace

cli_protocol::Request with_stored_brick_names(const ClusterState& state,
                                              cli_protocol::Request request) {
  BrickSpellings spellings;
  if (const VolumeRecord* record = state.find(text_in(request.args, "volname"))) {
    for (const Brick& brick : record->volume.bricks) spellings.add(brick);
    for (const Brick& brick : record->volume.thin_arbiters) spellings.add(brick);
  }
  for (const char* name : {"bricks", "brick", "source", "target", "process", "words"}) {
    if (!request.args.contains(name)) continue;
    // The loop visits each element of a list, or a single value once.
    for (nlohmann::json& word : request.args[name]) spellings.respell(word);
  }
  return request;
}

}  // namespace ashlar::glusterd
