// The command volume s3, and the text and XML of its replies.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/commands/services/key_pair.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"

namespace ashlar::cli {
namespace {

namespace op = cli_protocol::op;

constexpr std::int64_t s3_id_max = UINT32_MAX - 1;

std::unexpected<Refusal> refuse_s3_id(std::string_view what, std::string_view word) {
  return std::unexpected(Refusal::usage(
      fmt::format("'{}' is not a valid {}; give a number from 0 to {}", word, what, s3_id_max)));
}

std::expected<std::vector<std::int64_t>, Refusal> parse_s3_groups(std::string_view text) {
  std::vector<std::int64_t> groups;
  for (std::size_t start = 0; start <= text.size();) {
    const std::string_view word = text.substr(start, text.find(',', start) - start);
    const std::optional<std::int64_t> gid = parse_count(word, s3_id_max);
    if (!gid) return refuse_s3_id("gid", word);
    groups.push_back(*gid);
    start += word.size() + 1;
  }
  return groups;
}

/// Reads a whole file, so that a second pair in it is noticed. A person gives two lines, and so
/// does an input that goes on with commands.
std::expected<std::string, Refusal> read_key_input(Session& session) {
  constexpr std::size_t bytes_max = 64 << 10;
  std::string text;
  if (!session.has_input_to_itself()) {
    for (const char* prompt : {"Access key: ", "Secret key: "})
      text += session.console().ask(session.is_interactive() ? prompt : "").value_or("") + '\n';
    return text;
  }
  while (const std::optional<std::string> line = session.console().ask("")) {
    text += *line + '\n';
    if (text.size() > bytes_max)
      return std::unexpected(
          Refusal::failure("import reads at most 64 KiB; give only the two keys"));
  }
  return text;
}

/// The pair comes from standard input, because other users can read a command line.
Parsed import_s3_key(Session& session, Json fields) {
  TRY(const std::string text, read_key_input(session));
  const std::expected<KeyPair, std::string> pair = parse_key_pair(text);
  if (!pair) return std::unexpected(Refusal::failure(pair.error()));
  fields["access_key"] = pair->id;
  fields["secret_key"] = pair->secret;
  return request(op::volume_s3_import_key, std::move(fields));
}

/// args  the optional words, in any order
Parsed parse_s3_enable(const Session& session, const std::string& volume, Args args) {
  Json fields = {{"volname", volume},
                 {"port", 0},
                 {"http", false},
                 {"is_script", session.options().script_mode}};
  for (std::size_t i = 0; i < args.size(); ++i) {
    if (args[i] == "http") {
      fields["http"] = true;
    } else if (args[i] == "port" && i + 1 < args.size() && fields["port"] == 0) {
      fields["port"] = parse_count(args[++i], UINT16_MAX).value_or(0);
      if (fields["port"] == 0)
        return std::unexpected(Refusal::usage(
            fmt::format("'{}' is not a valid port; give a number from 1 to 65535", args[i])));
    } else {
      return std::unexpected(Refusal::usage());
    }
  }
  return request(op::volume_s3_enable, std::move(fields));
}

/// args  NAME uid UID gid GID, followed by the optional words in any order
Parsed parse_s3_key(Session& session, const std::string& volume, Args args) {
  if (args.size() < 5 || args[1] != "uid" || args[3] != "gid")
    return std::unexpected(Refusal::usage());
  const auto uid = parse_count(args[2], s3_id_max), gid = parse_count(args[4], s3_id_max);
  if (!uid) return refuse_s3_id("uid", args[2]);
  if (!gid) return refuse_s3_id("gid", args[4]);
  Json fields = {{"volname", volume}, {"name", args[0]},         {"uid", *uid},
                 {"gid", *gid},       {"create_buckets", false}, {"read_only", false}};
  bool imports = false;
  for (std::size_t i = 5; i < args.size(); ++i) {
    if (args[i] == "import") {
      imports = true;
    } else if (args[i] == "create-buckets") {
      fields["create_buckets"] = true;
    } else if (args[i] == "read-only") {
      fields["read_only"] = true;
    } else if (args[i] == "groups" && i + 1 < args.size() && !fields.contains("groups")) {
      TRY(fields["groups"], parse_s3_groups(args[++i]));
    } else {
      return std::unexpected(Refusal::usage());
    }
  }
  if (imports) return import_s3_key(session, std::move(fields));
  return request(op::volume_s3_add_key, std::move(fields));
}

Parsed parse_s3(Session& session, Args args) {
  const auto begins = [&](std::initializer_list<std::string_view> words) {
    return args.size() > words.size() && std::equal(words.begin(), words.end(), args.begin() + 1);
  };
  const std::size_t count = args.size();
  if (begins({"enable"})) return parse_s3_enable(session, args[0], args.subspan(2));
  if (count == 2 && begins({"disable"}))
    return request(op::volume_s3_disable, {{"volname", args[0]}});
  if (count == 2 && begins({"status"}))
    return request(op::volume_s3_status, {{"volname", args[0]}});
  if (count == 3 && begins({"key", "list"}))
    return request(op::volume_s3_list_keys, {{"volname", args[0]}});
  if (count == 4 && begins({"key", "remove"}))
    return request(op::volume_s3_remove_key, {{"volname", args[0]}, {"name", args[3]}});
  if (begins({"key", "add"})) return parse_s3_key(session, args[0], args.subspan(3));
  return std::unexpected(Refusal::usage());
}

std::string s3_status_text(const Exchange& exchange) {
  const Json& data = exchange.reply.data;
  if (!flag(data, "is_enabled"))
    return fmt::format("S3 is not enabled on volume {}\n", text(exchange.request.args, "volname"));
  constexpr auto row = "{:<23} {:<39} {:<8} {}\n";
  std::string out = fmt::format(row, "NODE", "URL", "PID", "STATE");
  for (const Json& gateway : list(data, "gateways")) {
    const std::string& failure = text(gateway, "failure");
    const std::int64_t pid = number(gateway, "pid");
    out += fmt::format(row, text(gateway, "node"), text(gateway, "url"),
                       pid > 0 ? std::to_string(pid) : "-",
                       failure.empty() ? "online" : "offline: " + failure);
  }
  return out;
}

std::vector<std::string> s3_groups_of(const Json& key) {
  std::vector<std::string> groups;
  for (const Json& gid : list(key, "groups")) groups.push_back(gid.dump());
  return groups;
}

std::string s3_keys_text(const Json& data) {
  constexpr auto row = "{:<19} {:<21} {:<10} {:<10} {:<15} {}\n";
  std::string out = fmt::format(row, "NAME", "ACCESS KEY", "UID", "GID", "GROUPS", "FLAGS");
  for (const Json& key : list(data, "keys")) {
    const std::string groups = fmt::format("{}", fmt::join(s3_groups_of(key), ","));
    const char* flags = flag(key, "read_only")        ? "read-only"
                        : flag(key, "create_buckets") ? "create-buckets"
                                                      : "-";
    out += fmt::format(row, text(key, "name"), text(key, "access_key"), number(key, "uid"),
                       number(key, "gid"), groups.empty() ? "-" : groups, flags);
  }
  return out;
}

void add_s3_gateways(Element& parent, const Json& data) {
  parent.add("enabled", flag(data, "is_enabled"));
  for (const Json& gateway : list(data, "gateways")) {
    Element& item = parent.group("gateway");
    item.add("node", text(gateway, "node"));
    item.add("url", text(gateway, "url"));
    item.add("pid", number(gateway, "pid"));
    item.add("online", text(gateway, "failure").empty());
    item.add("failure", text(gateway, "failure"));
  }
}

void add_s3_keys(Element& parent, const Json& data) {
  for (const Json& key : list(data, "keys")) {
    Element& item = parent.group("key");
    item.add("name", text(key, "name"));
    item.add("accessKey", text(key, "access_key"));
    item.add("uid", number(key, "uid"));
    item.add("gid", number(key, "gid"));
    Element& groups = item.group("groups", {"gid"});
    for (const std::string& gid : s3_groups_of(key)) groups.add("gid", gid, JsonType::number);
    item.add("createBuckets", flag(key, "create_buckets"));
    item.add("readOnly", flag(key, "read_only"));
  }
}

Output s3_xml(const Exchange& exchange) {
  const Json& data = exchange.reply.data;
  Element root = envelope(exchange.reply);
  if (exchange.request.op == op::volume_s3_status) {
    add_s3_gateways(root.group("volS3Status", {"gateway"}), data);
  } else if (exchange.request.op == op::volume_s3_list_keys) {
    add_s3_keys(root.group("volS3Keys", {"key"}), data);
  } else if (exchange.request.op == op::volume_s3_add_key) {
    Element& key = root.group("volS3Key");
    key.add("accessKey", text(data, "access_key"));
    key.add("secretKey", text(data, "secret_key"));
  } else {
    root.add("note", optional_text(data, "note"));
  }
  return document(std::move(root));
}

Output show_s3(const Exchange& exchange) {
  if (exchange.failed()) return show_message(exchange, failed_line("volume s3", exchange.reply));
  if (exchange.xml) return s3_xml(exchange);
  const Json& data = exchange.reply.data;
  if (exchange.request.op == op::volume_s3_status) return success(s3_status_text(exchange));
  if (exchange.request.op == op::volume_s3_list_keys) return success(s3_keys_text(data));
  if (exchange.request.op == op::volume_s3_add_key)
    return success(fmt::format("Access key: {}\nSecret key: {}\n", text(data, "access_key"),
                               text(data, "secret_key")));
  Output shown = success("volume s3: success\n");
  if (const std::string note = optional_text(data, "note"); !note.empty())
    shown.err = fmt::format("Note: {}\n", note);
  return shown;
}

}  // namespace

std::span<const Command> volume_s3_commands() {
  static constexpr Command commands[] = {
      {.words = "volume s3", .usage = pattern::volume_s3, .parse = parse_s3, .show = show_s3},
  };
  return commands;
}

}  // namespace ashlar::cli
