// The witness of replica 2 sets, which glusterd and the simulator serve.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "core/sync.h"
#include "rpc/program.h"
#include "rpc/witness/messages.h"

namespace ashlar {

/// Promise  at most one brick of a set wins each term, also across restarts, and none wins a term
///          after a later one has been named here.
class Witness final : public Program {
 public:
  /// Returns the ID of the volume whose password the request has.
  /// errors  nxio: another node is meant · acces
  using Admit = std::function<Result<std::string>(const msg::WitnessRequest&)>;

  /// `directory` is created when it is needed, and gets one file for each set.
  Witness(std::string directory, Admit admit)
      : Program(msg::witness_program, "Ashlar Witness"),
        directory_(std::move(directory)),
        admit_(std::move(admit)) {}

  void serve(IncomingCall& call) override;
  /// Removes the records of all other volumes. Blocks.
  Result<Void> keep_only(const std::set<std::string>& volume_ids) const;

 private:
  Result<msg::Ballot> answer(const std::string& volume_id, std::uint32_t procedure,
                             const msg::WitnessRequest& request) const;

  const std::string directory_;
  const Admit admit_;
  Mutex answering_;
};

}  // namespace ashlar
