// cluster/distribute: places each file of a volume on one subvolume, by the hash of its name.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/xlator.h"
#include "xlators/cluster/distribute/components.h"

namespace ashlar::distribute {

class Rebalance;
struct MigratorParts;
struct RebalanceParts;

/// The translator. It tracks the options and the status of its subvolumes, and dispatches each fop
/// to a component (components.h).
///
/// Place    client graph, above replicate, disperse or protocol/client; any number of children.
/// Promise  a name leads to its file from every client, whatever the clients do concurrently. The
///          next lookup repairs what a failed subvolume or client leaves behind. With one child a
///          fop costs the same as without distribute.
/// source   docs/internals/distribution.md
class Distribute final : public EveryFopXlator<Distribute>, public ledger::Heir {
 public:
  using Options = distribute::Options;
  Distribute(Setup setup, Options options);
  ~Distribute() override;

  Result<Void> init() override;
  Result<Void> reconfigure(const OptionMap& map) override;
  void notify(Xlator& from, const Event& event) override;
  void dump(StateDump& out) const override;
  void fini() override;
  void take_over(Xlator& old) override {
    parts_.unsynced.take_over(static_cast<Distribute&>(old).parts_.unsynced);
  }

  using EveryFopXlator<Distribute>::fop;
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Create::Reply> fop(Call& call, Create& op) override;
  Result<Put::Reply> fop(Call& call, Put& op) override;
  Result<Mknod::Reply> fop(Call& call, Mknod& op) override;
  Result<Symlink::Reply> fop(Call& call, Symlink& op) override;
  Result<Mkdir::Reply> fop(Call& call, Mkdir& op) override;
  Result<Unlink::Reply> fop(Call& call, Unlink& op) override;
  Result<Rmdir::Reply> fop(Call& call, Rmdir& op) override;
  Result<Link::Reply> fop(Call& call, Link& op) override;
  Result<Rename::Reply> fop(Call& call, Rename& op) override;
  Result<Open::Reply> fop(Call& call, Open& op) override;
  Result<Opendir::Reply> fop(Call& call, Opendir& op) override;
  Result<Flush::Reply> fop(Call& call, Flush& op) override;
  Result<Fsyncdir::Reply> fop(Call& call, Fsyncdir& op) override;
  Result<Readdir::Reply> fop(Call& call, Readdir& op) override;
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override;
  Result<Statfs::Reply> fop(Call& call, Statfs& op) override;
  Result<CopyFileRange::Reply> fop(Call& call, CopyFileRange& op) override;
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override;

  /// All other fops: those on an inode and those on an open file.
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op);

  /// What a Migrator and a Rebalance on this graph work with. Valid while the translator exists.
  MigratorParts migrator_parts();
  RebalanceParts rebalance_parts();

 private:
  bool is_single() const { return children().size() == 1; }
  void use(Options options);
  Result<Void> apply_options();
  void start_rebalance();
  DictReply rebalance_report(const std::string& name) const;
  Result<Entrylk::Reply> lock_all_subvolumes(Call& call, Entrylk op);

  Context context_{.xlator = *this, .log = log_, .nursery = nursery_};
  Components parts_{context_};
  std::vector<bool> has_reported_;        ///< By child: it has sent its first up or down event.
  std::vector<bool> is_connecting_;       ///< By child: requests would wait for a connection.
  bool reported_up_ = false;              ///< The last event sent to the parents was ChildUp.
  std::unique_ptr<Rebalance> rebalance_;  ///< Only in a rebalance process.
};

}  // namespace ashlar::distribute
