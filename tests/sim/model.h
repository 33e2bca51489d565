#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"
#include "core/sync.h"
#include "tests/sim/trace.h"

namespace ashlar::sim {

/// What POSIX says of one object. Contents are whole blocks, each filled with a number.
struct Object {
  static constexpr std::size_t blocks_max = 4;
  bool is_dir = false;
  bool is_link = false;  ///< A symbolic one.
  std::uint32_t mode = 0;
  std::size_t blocks = 0;
  std::array<std::uint64_t, blocks_max> content{};
  std::uint64_t xattr = 0;
  friend auto operator<=>(const Object&, const Object&) = default;
};

/// A file system of a few names. `names` are paths; a directory's own name is a prefix of those of
/// its entries.
struct State {
  std::map<std::string, Gfid> names;
  std::map<Gfid, Object> objects;
  friend auto operator<=>(const State&, const State&) = default;

  const Object* find(const std::string& path) const;
  std::size_t links(const Gfid& gfid) const;
  /// Names of a directory's entries, without its path; of the file system's root when it is empty.
  std::set<std::string> entries(const std::string& directory) const;
  /// Objects without a name that nobody has open are gone.
  void drop_nameless();
  std::string text() const;
};

/// Changes a state as POSIX says, or says with what error it does not.
using Step = std::function<Errno(State&)>;

namespace steps {
Step make(std::string path, Gfid gfid, Object object);
/// A name as a request gives it: by the gfid of its directory, which the worker found under `path`.
struct Name {
  Gfid directory;
  std::string path;
};
/// The step for the path that the name has in a state. A rename in doubt may have moved the
/// directory, and the request then takes effect there.
Step in_directory(Name name, const std::function<Step(std::string)>& step_for);
Step in_directories(Name from, Name to, Step (*step_for)(std::string, std::string));
/// As make(), through in_directory().
Step make_in(Gfid directory, std::string path, Gfid gfid, Object object);
Step unlink(std::string path);
Step rmdir(std::string path);
Step rename(std::string from, std::string to);
/// What an interrupted rename may leave in a replica or disperse set: both names.
Step rename_half(std::string from, std::string to);
Step link(std::string from, std::string to);
/// Fills the blocks from `begin` to before `end` with `number`.
Step write(Gfid gfid, std::size_t begin, std::size_t end, std::uint64_t number);
/// A block more at the end of a file. io: it has all that it can have.
Step append(Gfid gfid, std::uint64_t number);
/// Whatever is done to an object that is known by its gfid.
Step change(Gfid gfid, std::function<void(Object&)> how);
}  // namespace steps

/// A part of the namespace that one worker at a time acts on, and the states that it may be in:
/// one, as long as every operation was answered.
class Domain {
 public:
  static constexpr std::size_t states_max = 48;

  /// is_raced  workers use the domain at the same time, so the model accepts every outcome
  Domain(Trace& trace, std::string domain_name, bool is_raced = false)
      : name(std::move(domain_name)), trace_(trace), is_raced_(is_raced), states_({State()}) {}

  /// It was answered with success: from now on it is so.
  void succeeded(const Step& step, const std::string& what);
  /// It was answered with an error of POSIX's.
  void refused(const Step& step, Errno code, const std::string& what);
  /// Nobody knows whether it was done.
  void unknown(const Step& step);
  /// The client has buffered a write through `file`. It is in doubt until flushed(), and so is each
  /// of its `parts`.
  void buffered(const Step& step, std::vector<Step> parts, const void* file);
  /// A flush or sync of `file` has succeeded, or has failed and leaves its writes in doubt for good.
  void flushed(const void* file, bool has_succeeded);
  /// Somebody saw this. Uncertain data and attributes stay so, because heal may decide otherwise.
  /// The same applies to names, unless `has_final_names` is set.
  void seen(const std::function<bool(const State&)>& fits, const std::string& what);
  /// All that is in it was seen, and nothing can change it any more.
  void settled(const State& found, const std::string& who);

  /// Forgets the steps so far; flushed() and the next function concern only later ones.
  void checkpoint();
  /// Any of the steps since the checkpoint may have been lost.
  void doubt_since_checkpoint();

  bool is_raced() const { return is_raced_; }
  bool may(const std::function<bool(const State&)>& fits) const;
  void drop_nameless();
  /// Whether a write through `file` has not been flushed. A raced domain does not know.
  bool may_have_buffered(const void* file) const;
  /// Too much is uncertain to go on here.
  bool is_vague() const { return states_.size() > states_max; }
  const std::set<State>& states() const { return states_; }

  const std::string name;
  bool has_final_names = false;
  Mutex mutex;
  std::map<std::size_t, Nanos> left_at;  ///< When each client was here last.
  /// The files that each worker has left open here.
  std::map<std::string, std::set<Gfid>> left_open;

 private:
  struct Record {
    Step step;
    bool is_certain = false;
    std::vector<Step> parts = {};
    const void* file = nullptr;  ///< Of a write that is buffered.
  };

  /// Returns false, and changes nothing, if a certain step is impossible.
  bool apply(const Record& record);
  void replay();
  void keep_names_of(const std::function<bool(const State&)>& fits);
  std::string some_states() const;

  Trace& trace_;
  bool is_raced_;
  std::set<State> states_, checkpoint_;
  std::vector<Record> records_;  ///< Since the checkpoint.
};

/// The domains of a history. One that has become vague is left to the final check, and a new one
/// takes its place.
class Domains {
 public:
  Domains(Trace& trace, std::size_t places, bool is_raced);

  std::size_t places() const { return current_.size(); }
  /// Waits until no other worker uses the domain at this place, unless it is raced. Suspends.
  Domain& enter(std::size_t place);
  static void leave(Domain& domain);
  std::deque<Domain>& all() { return all_; }

 private:
  Domain& add();

  Trace& trace_;
  const bool is_raced_;
  std::deque<Domain> all_;
  std::vector<Domain*> current_;
};

}  // namespace ashlar::sim
