// The commands with which a sweep prepares a volume and changes it, such as "rename d/a d/b".
#pragma once

#include <map>
#include <string>
#include <vector>

#include "tests/sim/session.h"

namespace ashlar::sim {

/// Carries out commands through a client, and applies them to the model. On a volume with several
/// subvolumes, the names "x" to "z" hash to the last one, and all other names to the first.
class Script {
 public:
  explicit Script(Cluster& cluster) : cluster_(cluster) {}

  /// errors  inval: a command is unknown, or has the wrong number of paths
  static Result<Void> validate(const std::string& commands);
  /// Runs commands that are separated by commas, and stops at the first failure. Suspends.
  Result<Void> run(Session& session, const std::string& commands);

  /// The state at the last checkpoint, and the state after each call that was attempted since.
  const std::vector<State>& states() const { return states_; }
  void checkpoint() { states_.erase(states_.begin(), states_.end() - 1); }

 private:
  struct Operand {
    std::string path;
    Loc name;
    Loc object() const { return Loc::of(name.inode); }
  };
  using Operands = std::vector<Operand>;
  struct Command {
    std::size_t paths;
    Result<Void> (*run)(Script&, const Operands&);
    bool creates = false;  ///< Otherwise its first path must exist.
  };
  static const std::map<std::string, Command>& table();

  std::string placed(const std::string& path);
  std::string name_in(const std::string& directory, const std::string& stem) const;
  void attempt(const Step& step);
  template <class F>
  Result<Void> send(F op, const Step& step);
  template <class F>
  Result<Void> make(const Operand& operand, F op, const Object& object);
  template <class F>
  Result<Void> change(const Operand& operand, F op, const std::function<void(Object&)>& how);
  Result<Void> write(const Operand& file, std::int32_t flags, std::size_t block, std::size_t count);
  Result<Void> write_and_close(const FdPtr& fd, std::size_t block, std::size_t count);

  Cluster& cluster_;
  Session* session_ = nullptr;
  std::vector<State> states_ = {State()};
  std::map<std::string, std::string> placed_;  ///< The real path for each path of the commands.
  std::uint64_t writes_ = 0;
};

std::vector<std::string> split_at(char separator, const std::string& text);

}  // namespace ashlar::sim
