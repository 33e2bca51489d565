// Renders `volume info` as text.
#include <fmt/format.h>

#include <array>

#include "cli/render/fields.h"
#include "cli/render/render.h"

namespace ashlar::cli {
namespace {

constexpr std::array<std::string_view, 3> transports = {"tcp", "rdma", "tcp,rdma"};

/// "6", "2 x 3 = 6", "1 x (2 + 1) = 3", "1 x (4 + 2) = 6".
std::string uniform_arithmetic(const nlohmann::json& volume) {
  const std::int64_t bricks = number(volume, "brick_count");
  const std::int64_t groups = number(volume, "dist_count");
  const std::int64_t disperse = number(volume, "disperse_count");
  const std::int64_t redundancy = number(volume, "redundancy_count");
  const std::int64_t replica = number(volume, "replica_count");
  const std::int64_t arbiter = number(volume, "arbiter_count");
  const std::int64_t stripe = number(volume, "stripe_count");
  if (disperse > 0)
    return fmt::format("{} x ({} + {}) = {}", groups, disperse - redundancy, redundancy, bricks);
  if (stripe > 1 && replica > 1)
    return fmt::format("{} x {} x {} = {}", groups, stripe, replica, bricks);
  if (stripe > 1) return fmt::format("{} x {} = {}", groups, stripe, bricks);
  if (replica <= 1) return std::to_string(bricks);
  if (arbiter > 0)
    return fmt::format("{} x ({} + {}) = {}", groups, replica - arbiter, arbiter, bricks);
  return fmt::format("{} x {} = {}", groups, replica, bricks);
}

/// With several geometries: "2 x 3 + 1 x (4 + 2) = 12".
std::string brick_arithmetic(const nlohmann::json& volume) {
  if (!volume.contains("parts")) return uniform_arithmetic(volume);
  std::string sum;
  for (const nlohmann::json& part : list(volume, "parts")) {
    const std::string term = uniform_arithmetic(part);
    sum += (sum.empty() ? "" : " + ") + term.substr(0, term.find(" = "));
  }
  return fmt::format("{} = {}", sum, number(volume, "brick_count"));
}

std::string bricks_text(const nlohmann::json& volume) {
  std::string lines = "Bricks:\n";
  int position = 0;
  for (const nlohmann::json& brick : list(volume, "bricks"))
    lines += fmt::format(
        "Brick{}: {}{}{}\n", ++position, text(brick, "name"),
        flag(brick, "is_arbiter") ? " (arbiter)" : "",
        brick.contains("class") ? fmt::format(" (class {})", text(brick, "class")) : "");
  const std::string thin_arbiter = optional_text(volume, "thin_arbiter");
  if (!thin_arbiter.empty()) lines += fmt::format("Thin-arbiter-path: {}\n", thin_arbiter);
  return lines;
}

std::string options_text(const nlohmann::json& volume) {
  if (list(volume, "options").empty()) return {};
  std::string lines = "Options Reconfigured:\n";
  for (const nlohmann::json& option : list(volume, "options"))
    lines += fmt::format("{}: {}\n", text(option, "name"), text(option, "value"));
  return lines;
}

}  // namespace

std::string_view volume_type_name(std::int64_t code) {
  switch (code) {
    case 0:
      return "Distribute";
    case 1:
      return "Stripe";
    case 2:
      return "Replicate";
    case 3:
      return "Striped-Replicate";
    case 4:
      return "Disperse";
    case 6:
      return "Distributed-Stripe";
    case 7:
      return "Distributed-Replicate";
    case 8:
      return "Distributed-Striped-Replicate";
    case 9:
      return "Distributed-Disperse";
    case 10:
      return "Distributed-Mixed";
    default:
      return "";
  }
}

std::string_view volume_status_name(std::int64_t code) {
  constexpr std::array<std::string_view, 3> names = {"Created", "Started", "Stopped"};
  return code >= 0 && code < 3 ? names[static_cast<std::size_t>(code)] : std::string_view();
}

std::string render_text_volume_info(const nlohmann::json& data) {
  std::string lines;
  for (const nlohmann::json& volume : list(data, "volumes")) {
    const std::int64_t transport = number(volume, "transport");
    if (transport < 0 || transport > 2) throw BadReply("transport", "0, 1 or 2");
    lines += fmt::format(
        " \nVolume Name: {}\nType: {}\nVolume ID: {}\nStatus: {}\nSnapshot Count: {}\n"
        "Number of Bricks: {}\nTransport-type: {}\n",
        text(volume, "name"), volume_type_name(number(volume, "type")), text(volume, "id"),
        volume_status_name(number(volume, "status")), number(volume, "snapshot_count"),
        brick_arithmetic(volume), transports[static_cast<std::size_t>(transport)]);
    lines += bricks_text(volume) + options_text(volume);
  }
  return lines;
}

}  // namespace ashlar::cli
