// Parses `volume create`: the keywords that give the volume's type, the bricks, and the geometry
// of a dispersed volume.
#include "cli/commands/volume_create.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cctype>
#include <optional>

#include "cli/commands/arguments.h"
#include "cli/shell/session.h"
#include "cli/shell/words.h"

namespace ashlar::cli {
namespace {

using Checked = std::expected<void, Refusal>;

/// What the keywords before the first brick ask for; unset means not mentioned.
struct Shape {
  std::optional<std::int64_t> replica;
  std::optional<std::int64_t> stripe;
  std::int64_t arbiter = 0;
  bool thin_arbiter = false;
  bool disperse = false;  ///< any of the three dispersing words
  std::optional<std::int64_t> disperse_count;
  std::optional<std::int64_t> data_count;
  std::optional<std::int64_t> redundancy;
  std::optional<std::string> transport;
};

std::unexpected<Refusal> wrong(std::string_view line = {}) {
  return std::unexpected(Refusal::usage(line));
}

/// Takes keywords off the front of `args` until a word is not a keyword.
class ShapeParser {
 public:
  explicit ShapeParser(Args& args, std::int64_t replica_min = 2)
      : args_(args), replica_min_(replica_min) {}

  std::expected<Shape, Refusal> parse() {
    static constexpr std::array<std::string_view, 8> keywords = {
        "replica",       "arbiter",    "thin-arbiter", "disperse",
        "disperse-data", "redundancy", "transport",    "stripe"};
    while (!args_.empty()) {
      const std::string_view word = keyword(args_.front(), keywords);
      if (word.empty()) break;
      args_ = args_.subspan(1);
      TRY_VOID(take(word));
    }
    return shape_;
  }

 private:
  Checked take(std::string_view word) {
    if (word == "replica") return take_replica();
    if (word == "arbiter" || word == "thin-arbiter")
      return wrong(fmt::format("{} option must be preceded by replica option.", word));
    if (word == "transport") return take_transport();
    if (word == "stripe") return take_stripe();
    if (shape_.stripe) return wrong("striped-dispersed volume is not supported");
    if (shape_.replica) return wrong("replicated-dispersed volume is not supported");
    shape_.disperse = true;
    if (word == "disperse") return take_disperse();
    if (word == "disperse-data") return take_number(word, shape_.data_count, 2);
    return take_number(word, shape_.redundancy, 1);
  }

  Checked take_replica() {
    if (shape_.replica) return wrong("replica option given twice");
    if (shape_.disperse) return wrong("replicated-dispersed volume is not supported");
    if (args_.empty()) return wrong();
    const std::int64_t count = parse_count(args_.front()).value_or(0);
    args_ = args_.subspan(1);
    if (count < replica_min_)
      return wrong(fmt::format("replica count should be greater than {}", replica_min_ - 1));
    shape_.replica = count;
    static constexpr std::array<std::string_view, 2> arbiters = {"arbiter", "thin-arbiter"};
    const std::string_view word =
        args_.empty() ? std::string_view() : keyword(args_.front(), arbiters);
    return word.empty() ? Checked{} : take_arbiter(word);
  }

  Checked take_stripe() {
    if (shape_.stripe) return wrong("stripe option given twice");
    if (shape_.disperse) return wrong("striped-dispersed volume is not supported");
    if (args_.empty()) return wrong();
    const std::int64_t count = parse_count(args_.front()).value_or(0);
    args_ = args_.subspan(1);
    if (count < 2) return wrong("stripe count should be greater than 1");
    shape_.stripe = count;
    return {};
  }

  Checked take_arbiter(std::string_view word) {
    if (args_.size() < 2) return wrong();
    const bool is_one = parse_count(args_[1]) == 1;
    args_ = args_.subspan(2);
    if (word == "arbiter") {
      if (!is_one || *shape_.replica < 2 || *shape_.replica > 3)
        return wrong(
            "For arbiter configuration, replica count must be 2 and arbiter count must be 1. The "
            "3rd brick of the replica will be the arbiter");
      shape_.arbiter = 1;
      shape_.replica = 3;
      return {};
    }
    if (!is_one || *shape_.replica != 2)
      return wrong(
          "For thin-arbiter configuration, replica count must be 2 and thin-arbiter count must be "
          "1. The 3rd brick of the replica will be the thin-arbiter brick");
    shape_.thin_arbiter = true;
    return {};
  }

  Checked take_transport() {
    if (shape_.transport) return wrong("'transport' option given more than one time");
    if (args_.empty()) return wrong();
    std::string value = args_.front();
    std::ranges::transform(value, value.begin(), [](unsigned char c) { return std::tolower(c); });
    args_ = args_.subspan(1);
    if (value == "rdma,tcp") value = "tcp,rdma";
    if (value != "tcp" && value != "rdma" && value != "tcp,rdma") return wrong();
    shape_.transport = value;
    return {};
  }

  /// The count may be left out: then all bricks form one disperse set.
  Checked take_disperse() {
    if (seen_disperse_) return wrong("disperse option given twice");
    seen_disperse_ = true;
    const std::optional<std::int64_t> count =
        args_.empty() ? std::nullopt : parse_count(args_.front());
    if (!count) return {};
    args_ = args_.subspan(1);
    if (*count <= 2) return wrong("disperse count must be greater than 2");
    shape_.disperse_count = count;
    return {};
  }

  Checked take_number(std::string_view word, std::optional<std::int64_t>& value,
                      std::int64_t least) {
    if (value) return wrong(fmt::format("{} option given twice", word));
    if (args_.empty()) return wrong();
    value = parse_count(args_.front()).value_or(0);
    args_ = args_.subspan(1);
    if (*value < least) return wrong(fmt::format("{} must be greater than {}", word, least - 1));
    return {};
  }

  Args& args_;
  std::int64_t replica_min_;
  Shape shape_;
  bool seen_disperse_ = false;
};

/// The number of bricks in a disperse set, and how many of them may fail.
struct Geometry {
  std::int64_t disperse_count = 0;
  std::int64_t redundancy = 0;
};

bool is_power_of_two(std::int64_t value) {
  return std::has_single_bit(static_cast<std::uint64_t>(value));
}

/// The redundancy R, 1 <= R < D/2, that leaves a power of two for the data; none when there is no
/// such R.
std::optional<std::int64_t> optimal_redundancy(std::int64_t disperse_count) {
  for (std::int64_t redundancy = 1; 2 * redundancy < disperse_count; ++redundancy)
    if (is_power_of_two(disperse_count - redundancy)) return redundancy;
  return std::nullopt;
}

class GeometryChooser {
 public:
  GeometryChooser(Session& session, const Shape& shape, std::int64_t brick_count)
      : session_(session), shape_(shape), brick_count_(brick_count) {}

  std::expected<Geometry, Refusal> choose() {
    std::optional<std::int64_t> disperse = shape_.disperse_count;
    std::optional<std::int64_t> redundancy = shape_.redundancy;
    if (shape_.data_count) {
      TRY_VOID(complete_by_data_count(disperse, redundancy));
    }
    if (!disperse && brick_count_ < 3) return wrong("number of bricks must be greater than 2");
    Geometry geometry{.disperse_count = disperse.value_or(brick_count_), .redundancy = 0};
    const bool was_given = redundancy.has_value();
    if (!was_given) redundancy = propose_redundancy(geometry.disperse_count);
    if (!redundancy) return wrong();
    geometry.redundancy = *redundancy;
    TRY_VOID(check(geometry, was_given));
    return geometry;
  }

 private:
  /// Derives the missing terms of disperse = data + redundancy.
  Checked complete_by_data_count(std::optional<std::int64_t>& disperse,
                                 std::optional<std::int64_t>& redundancy) {
    const std::int64_t data = *shape_.data_count;
    if (disperse && redundancy) {
      if (*disperse == data + *redundancy) return {};
      return wrong(
          fmt::format("Disperse count({}) should be equal to sum of disperse-data count({}) and "
                      "redundancy count({})",
                      *disperse, data, *redundancy));
    }
    if (redundancy) {
      disperse = data + *redundancy;
    } else if (disperse) {
      redundancy = *disperse - data;
    } else {
      const std::int64_t left = brick_count_ - data;
      // With this many bricks left over, they could equally be meant as a second disperse set.
      if (left >= data)
        return wrong("Please provide redundancy count along with disperse-data count");
      if (left > 0 &&
          !session_.confirm(fmt::format("Redundancy for this configuration is {}. Do you want to "
                                        "create the volume with this value ?",
                                        left)))
        return wrong();
      redundancy = left;
      disperse = brick_count_;
    }
    return {};
  }

  /// Returns nullopt if the user declines the proposal.
  std::optional<std::int64_t> propose_redundancy(std::int64_t disperse_count) {
    const std::optional<std::int64_t> optimal = optimal_redundancy(disperse_count);
    if (!optimal) {
      if (!session_.confirm("There isn't an optimal redundancy value for this configuration. Do "
                            "you want to create the volume with redundancy 1 ?"))
        return std::nullopt;
      return 1;
    }
    if (*optimal > 1 &&
        !session_.confirm(fmt::format("The optimal redundancy for this configuration is {}. Do "
                                      "you want to create the volume with this value ?",
                                      *optimal)))
      return std::nullopt;
    return optimal;
  }

  Checked check(const Geometry& geometry, bool ask_if_not_optimal) {
    const auto [disperse, redundancy] = geometry;
    if (redundancy < 1 || 2 * redundancy >= disperse)
      return wrong(
          fmt::format("redundancy must be greater than or equal to 1 and less than {} for a "
                      "disperse {} volume",
                      (disperse + 1) / 2, disperse));
    if (ask_if_not_optimal && !is_power_of_two(disperse - redundancy) &&
        !session_.confirm(
            "This configuration is not optimal on most workloads. Do you want to use it ?"))
      return wrong();
    if (brick_count_ % disperse != 0)
      return wrong("number of bricks is not a multiple of disperse count");
    return {};
  }

  Session& session_;
  const Shape& shape_;
  std::int64_t brick_count_;
};

}  // namespace

Parsed parse_volume_create(Session& session, Args args) {
  if (args.size() < 2) return wrong();
  const std::string& name = args.front();
  TRY_VOID(check_new_volume_name(name));
  args = args.subspan(1);
  TRY(const Shape shape, ShapeParser(args).parse());
  if (args.empty()) return wrong();
  const bool says_force = has_last_word(args, "force");
  if (says_force) args = args.first(args.size() - 1);
  TRY(std::vector<std::string> bricks, parse_new_bricks(session, args));

  std::string thin_arbiter;
  if (shape.thin_arbiter) {
    thin_arbiter = bricks.back();
    bricks.pop_back();
  }
  Geometry geometry;
  if (shape.disperse) {
    TRY(geometry, GeometryChooser(session, shape, std::ssize(bricks)).choose());
  }
  if (shape.replica == 2 && !shape.thin_arbiter && !says_force &&
      !session.confirm(replica_2_question))
    return wrong();
  return request(cli_protocol::op::volume_create,
                 {{"volname", name},
                  {"bricks", bricks},
                  {"replica_count", shape.replica.value_or(1)},
                  {"arbiter_count", shape.arbiter},
                  {"thin_arbiter", thin_arbiter},
                  {"disperse_count", geometry.disperse_count},
                  {"redundancy_count", geometry.redundancy},
                  {"stripe_count", shape.stripe.value_or(1)},
                  {"transport", shape.transport.value_or("tcp")},
                  {"force", says_force || session.options().wignore}});
}

Parsed parse_add_class_bricks(Session& session, const std::string& volume, Args args) {
  if (args.empty()) return wrong();
  const std::string& name = args.front();
  args = args.subspan(1);
  TRY(const Shape shape, ShapeParser(args, 1).parse());
  if (shape.stripe || shape.transport || shape.thin_arbiter)
    return wrong("a class cannot have a stripe count, a transport or a thin arbiter of its own");
  const bool says_force = has_last_word(args, "force");
  if (says_force) args = args.first(args.size() - 1);
  if (args.empty()) return wrong();
  TRY(const std::vector<std::string> bricks, parse_new_bricks(session, args));
  Geometry geometry;
  if (shape.disperse) {
    TRY(geometry, GeometryChooser(session, shape, std::ssize(bricks)).choose());
  }
  if (shape.replica == 2 && !says_force && !session.confirm(replica_2_question)) return wrong();
  return request(cli_protocol::op::volume_add_class_bricks,
                 {{"volname", volume},
                  {"class", name},
                  {"bricks", bricks},
                  {"replica_count", shape.replica.value_or(0)},
                  {"arbiter_count", shape.arbiter},
                  {"disperse_count", geometry.disperse_count},
                  {"redundancy_count", geometry.redundancy},
                  {"force", says_force || session.options().wignore}});
}

}  // namespace ashlar::cli
