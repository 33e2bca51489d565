// The commands pool secure, and volume allow, disallow, authorize, revoke and grants.
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <string>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"
#include "core/text/units.h"
#include "protocol/cli_protocol.h"

namespace ashlar::cli {
namespace {

namespace op = cli_protocol::op;

Parsed parse_pool_secure(Session& session, Args args) {
  if (args.size() > 1) return std::unexpected(Refusal::usage());
  if (args.empty() || args[0] == "force")
    return request(op::pool_secure, {{"force", !args.empty()}});
  if (args[0] == "status") return request(op::pool_secure_status);
  if (args[0] != "off") return std::unexpected(Refusal::usage());
  if (!session.confirm("Clients will no longer need a credential. Do you want to continue?"))
    return std::unexpected(
        Refusal::failure("pool secure off: failed: not confirmed; answer y, or use --mode=script"));
  return request(op::pool_secure_off);
}

template <const std::string_view& Operation>
Parsed parse_hosts(Session&, Args args) {
  if (args.size() < 2) return std::unexpected(Refusal::usage());
  return request(Operation, {{"volname", args[0]},
                             {"hosts", std::vector<std::string>(args.begin() + 1, args.end())}});
}

/// Returns seconds since 1970. A date lasts until the end of that day.
std::expected<std::int64_t, Refusal> parse_expiry(const std::string& word) {
  constexpr std::int64_t duration_s_max = units::day_s * 366 * 1000;
  const std::int64_t now_s = std::time(nullptr);
  if (const auto duration_s = units::parse_whole_seconds(word, 0)) {
    if (*duration_s <= duration_s_max) return now_s + *duration_s;
  } else if (const auto period = units::parse_time(word, now_s); period && period->last_s > 0) {
    return period->last_s;
  }
  return std::unexpected(Refusal::usage(fmt::format(
      "'{}' is not a valid expiry; give a duration such as 90d, or a date such as 2030-12-31",
      word)));
}

Parsed parse_authorize(Session&, Args args) {
  if (args.size() < 2) return std::unexpected(Refusal::usage());
  // A forgotten name must not yield a grant that may write.
  if (args[1] == "read-only" || args[1] == "root-squash" || args[1] == "expires" ||
      args[1] == "list")
    return std::unexpected(Refusal::usage(
        "Give the client's name after the volume. 'gluster volume grants' lists the grants."));
  bool is_read_only = false, is_squashed = false;
  std::int64_t expires_s = 0;
  for (std::size_t at = 2; at < args.size(); ++at) {
    if (args[at] == "read-only") {
      is_read_only = true;
    } else if (args[at] == "root-squash") {
      is_squashed = true;
    } else if (args[at] == "expires" && expires_s == 0 && ++at < args.size()) {
      TRY(expires_s, parse_expiry(args[at]));
    } else {
      return std::unexpected(Refusal::usage());
    }
  }
  return request(op::volume_authorize, {{"volname", args[0]},
                                        {"name", args[1]},
                                        {"is_read_only", is_read_only},
                                        {"squashes_root", is_squashed},
                                        {"expires_s", expires_s}});
}

Parsed parse_revoke(Session&, Args args) {
  const bool has_key = args.size() == 4 && args[2] == "key" && !args[3].empty();
  if (args.size() != 2 && !has_key) return std::unexpected(Refusal::usage());
  return request(op::volume_revoke,
                 {{"volname", args[0]}, {"name", args[1]}, {"key", has_key ? args[3] : ""}});
}

Parsed parse_grants(Session&, Args args) {
  if (args.size() != 1) return std::unexpected(Refusal::usage());
  return request(op::volume_grants, {{"volname", args[0]}});
}

Output with_access_notes(const Exchange& exchange, Output output) {
  output = with_reply_warning(exchange, std::move(output));
  if (!exchange.xml && !exchange.reply.data.value("is_secured", true))
    output.err +=
        "Note: hosts that auth.allow names need no credential until you run 'gluster pool "
        "secure'.\n";
  return output;
}

Output show_access_change(const Exchange& exchange, std::string_view command) {
  if (exchange.failed()) return show_message(exchange, failed_line(command, exchange.reply));
  return with_access_notes(exchange, exchange.xml ? document(envelope(exchange.reply))
                                                  : success(fmt::format("{}: success\n", command)));
}

Output show_pool_secure(const Exchange& exchange) {
  if (exchange.request.op == op::pool_secure_off)
    return show_access_change(exchange, "pool secure off");
  if (exchange.failed() || exchange.request.op != op::pool_secure_status)
    return show_access_change(exchange, "pool secure");
  const Json& data = exchange.reply.data;
  Element body("poolSecure", {"client", "unconfirmed"});
  body.add("secured", flag(data, "is_secured"));
  std::string out = flag(data, "is_secured") ? "The pool is secured.\n" : "The pool is open.\n";
  const auto add = [&](const char* member, std::string_view element, std::string_view heading) {
    if (!list(data, member).empty()) out += heading;
    for (const Json& one : list(data, member)) {
      body.add(element, as_text(one));
      out += fmt::format("  {}\n", as_text(one));
    }
  };
  add("clients", "client", "Clients without a credential:\n");
  add("unconfirmed", "unconfirmed", "Not confirmed by:\n");
  return exchange.xml ? document(exchange.reply, std::move(body)) : success(out);
}

void describe_grant(Element& element, const Json& grant) {
  const std::int64_t expires_s = number(grant, "expires_s");
  element.add("name", text(grant, "name"));
  element.add("key", text(grant, "key"));
  element.add("readOnly", flag(grant, "is_read_only"));
  element.add("created", number(grant, "created_s"));
  element.add("expires", expires_s == 0 ? "N/A" : std::to_string(expires_s), JsonType::number);
  element.add("expired", flag(grant, "has_expired"));
  element.add("rootSquash", flag(grant, "squashes_root"));
}

/// The shell usually creates the file of a redirection readable for all users.
bool make_output_private() {
  struct stat status{};
  return ::fstat(STDOUT_FILENO, &status) != 0 || !S_ISREG(status.st_mode) ||
         ::fchmod(STDOUT_FILENO, status.st_mode & S_IRWXU) == 0;
}

Output show_authorize(const Exchange& exchange) {
  if (exchange.failed()) return show_access_change(exchange, "volume authorize");
  const std::string& credential = text(exchange.reply.data, "credential");
  Element body("volAuthorize");
  const Json& grant = object(exchange.reply.data, "grant");
  describe_grant(body, grant);
  body.add("credential", credential);
  Output output = with_access_notes(
      exchange, exchange.xml ? document(exchange.reply, std::move(body)) : success(credential));
  output.advice_if_lost = fmt::format(
      "The credential is lost; remove its grant with 'gluster volume revoke {} {} key {}'.",
      text(exchange.request.args, "volname"), text(grant, "name"), text(grant, "key"));
  if (!make_output_private())
    output.err += "Warning: cannot change the mode of the output file; keep it from other users.\n";
  return output;
}

Output show_allow(const Exchange& exchange) {
  return show_access_change(
      exchange, exchange.request.op == op::volume_allow ? "volume allow" : "volume disallow");
}

Output show_revoke(const Exchange& exchange) {
  return show_access_change(exchange, "volume revoke");
}

Output show_grants(const Exchange& exchange) {
  if (exchange.failed()) return show_access_change(exchange, "volume grants");
  constexpr auto row = "{:<19} {:<13} {:<11} {:<20} {}{}{}\n";
  Element body("volGrants", {"grant"});
  std::string out = fmt::format(row, "NAME", "KEY", "ACCESS", "CREATED", "EXPIRES", "", "");
  for (const Json& grant : list(exchange.reply.data, "grants")) {
    describe_grant(body.group("grant"), grant);
    const std::int64_t expires_s = number(grant, "expires_s");
    out += fmt::format(row, text(grant, "name"), text(grant, "key"),
                       flag(grant, "is_read_only") ? "read-only" : "read-write",
                       units::local_time_text(number(grant, "created_s")),
                       expires_s == 0 ? "never" : units::local_time_text(expires_s),
                       flag(grant, "has_expired") ? " (expired)" : "",
                       flag(grant, "squashes_root") ? " (root-squash)" : "");
  }
  return exchange.xml ? document(exchange.reply, std::move(body)) : success(out);
}

}  // namespace

std::span<const Command> credential_commands() {
  static constexpr Command commands[] = {
      {.words = "pool secure",
       .usage = pattern::pool_secure,
       .parse = parse_pool_secure,
       .show = show_pool_secure,
       .timeout_s = 600},
      {.words = "volume allow",
       .usage = pattern::volume_allow,
       .parse = parse_hosts<op::volume_allow>,
       .show = show_allow},
      {.words = "volume disallow",
       .usage = pattern::volume_disallow,
       .parse = parse_hosts<op::volume_disallow>,
       .show = show_allow},
      {.words = "volume authorize",
       .usage = pattern::volume_authorize,
       .parse = parse_authorize,
       .show = show_authorize},
      {.words = "volume revoke",
       .usage = pattern::volume_revoke,
       .parse = parse_revoke,
       .show = show_revoke},
      {.words = "volume grants",
       .usage = pattern::volume_grants,
       .parse = parse_grants,
       .show = show_grants},
  };
  return commands;
}

}  // namespace ashlar::cli
