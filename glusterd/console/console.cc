// Routes the console's requests. docs/reference/console-api.md lists the resources.
#include "glusterd/console/console.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <utility>

#include "core/manual.h"
#include "core/storage/files.h"
#include "core/text/units_text.h"
#include "glusterd/console/actions.h"
#include "glusterd/console/details.h"
#include "glusterd/health/health.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

// A page loads nothing from elsewhere, runs no inline script, and cannot be framed. The login page
// has its style inline, because no other file is served without a token.
std::string console_headers(bool is_login_page) {
  return fmt::format(
      "Content-Security-Policy: default-src {}; img-src 'self' data:; base-uri 'none'; form-action "
      "'self'; frame-ancestors 'none'\r\nX-Content-Type-Options: nosniff\r\n"
      "Referrer-Policy: same-origin\r\nCache-Control: no-store\r\n",
      is_login_page ? "'none'; style-src 'unsafe-inline'" : "'self'");
}

HttpReply api_reply(const Json& document, int status = 200) {
  return {.status = status, .type = "application/json", .body = cli_protocol::to_text(document)};
}

HttpReply api_error(int status, const std::string& text) {
  return api_reply({{"error", text}}, status);
}

HttpReply no_such_resource() {
  return api_error(404, "there is no such resource; the console's page is at /");
}

/// Returns nullptr for a name that no file of the page can have, such as one with a slash.
const char* web_file_type(std::string_view name) {
  units::take_any_of(name, "abcdefghijklmnopqrstuvwxyz-");
  if (name == ".js" || name == ".min.js") return "text/javascript; charset=utf-8";
  if (name == ".css") return "text/css; charset=utf-8";
  return name == ".html" ? "text/html; charset=utf-8" : nullptr;
}

/// Returns nullptr for a path that no file of the manual can have, such as one that leads upward.
const char* manual_file_type(std::string_view path) {
  if (path.find("..") != std::string_view::npos) return nullptr;
  if (path.ends_with(".png")) return "image/png";
  if (path.ends_with(".svg")) return "image/svg+xml";
  const std::size_t dot = path.rfind('.');
  return dot == std::string_view::npos ? nullptr : web_file_type(path.substr(dot));
}

/// Serves a file that tools/manual has installed under the prefix of the option groups. Suspends.
HttpReply manual_file(const Services& services, std::string_view name) {
  const char* type = manual_file_type(name);
  if (type == nullptr) return no_such_resource();
  const std::string path =
      fmt::format("{}/../../doc/ashlar/html/{}", services.settings.groups_directory, name);
  Result<std::string> content = offload([&] { return read_file(path); });
  if (content) return {.type = type, .body = *std::move(content)};
  if (content.error() != Errno::noent) return api_error(503, describe(content.error()));
  return {.status = 404,
          .body =
              "this page of the manual is not installed; the package ashlar-common has the manual, "
              "and in a source tree 'tools/manual " ASHLAR_DOC_DIR "html' installs it\n"};
}

struct ActionRefusal {
  int status;
  const char* reason;
};

/// Returns nothing if the sender may run actions here and now.
std::optional<ActionRefusal> refusal_of_action(const Services& services, const HttpRequest& request,
                                               const ConsoleUser& user) {
  if (!user.is_operator)
    return ActionRefusal{403, "this token is read-only; actions need a token of the operator role"};
  if (!units::lower_case(request.header("content-type")).starts_with("application/json"))
    return ActionRefusal{415, "the Content-Type must be application/json"};
  // Such a node may have missed the removal of the token.
  if (!services.pool.has_majority())
    return ActionRefusal{503,
                         "this node reaches no majority of the pool; use another node's console"};
  return std::nullopt;
}

}  // namespace

HttpReply Console::answer(const HttpRequest& request) {
  HttpReply reply = route(request);
  reply.headers += console_headers(reply.status == 401);
  return reply;
}

HttpReply Console::route(const HttpRequest& request) {
  std::string_view path = request.path;
  const bool is_api = units::take(path, "/api/");
  // Another site may link to the page, but may neither read the API nor post to it.
  if ((is_api || request.is_post()) && is_cross_origin(request))
    return api_error(403, "the request comes from a page of another origin");
  if (request.is_post() && request.path == "/" && request.channel == HttpChannel::tls) {
    const std::optional<std::string> cookie = access_.log_in(request);
    if (!cookie) return challenge(request, true);
    return {.status = 303, .body = "", .headers = "Location: ./\r\n" + *cookie};
  }
  const Result<std::optional<ConsoleUser>> identified = access_.identify(request);
  if (!identified) return api_error(503, describe(identified.error()));
  if (!*identified) return challenge(request, false);
  const ConsoleUser& user = **identified;
  if (is_api && path == "logout") {
    if (!request.is_post()) return method_not_allowed("POST");
    HttpReply reply = api_reply(Json::object());
    reply.headers = access_.log_out(request);
    return reply;
  }
  if (is_api && units::take(path, "actions/")) {
    if (!is_console_action(path))
      return api_error(
          404, "there is no such action; see " ASHLAR_DOC_DIR "docs/reference/console-api.md");
    return request.is_post() ? act(path, request, user) : method_not_allowed("POST");
  }
  if (request.is_post()) return method_not_allowed("GET, HEAD");
  if (is_api) return read(path, request, user);
  if (units::take(path, "/manual/"))
    return manual_file(services_, path.empty() ? "index.html" : path);
  if (!units::take(path, "/")) return no_such_resource();
  return web_file(path.empty() ? "index.html" : path);
}

// Without TLS there are no sessions, so the browser itself asks for the token.
HttpReply Console::challenge(const HttpRequest& request, bool has_tried) const {
  if (request.channel != HttpChannel::tls)
    return {.status = 401,
            .body =
                "give the token in dashboard.token in glusterd's working directory, as a password "
                "or as a bearer token\n",
            .headers = "WWW-Authenticate: Basic realm=\"Ashlar\"\r\n"};
  const char* const advice =
      request.header("authorization").empty()
          ? "log in, or send 'Authorization: Bearer TOKEN'"
          : "this token is wrong or has been removed; 'gluster console token add' creates one";
  HttpReply reply = request.path == "/" ? web_file("login.html") : api_error(200, advice);
  if (reply.status != 200) return reply;
  constexpr std::string_view hidden = " hidden>";  // the page's only hidden element is the refusal
  if (const std::size_t at = reply.body.find(hidden); has_tried && at != std::string::npos)
    reply.body.replace(at, hidden.size(), ">");
  reply.status = 401;
  reply.headers = "WWW-Authenticate: Bearer realm=\"Ashlar\"\r\n";
  return reply;
}

HttpReply Console::web_file(std::string_view name) const {
  const char* type = web_file_type(name);
  if (type == nullptr) return no_such_resource();
  // The page is installed beside the option groups.
  const std::string path =
      fmt::format("{}/../console/{}", services_.settings.groups_directory, name);
  Result<std::string> content = offload([&] { return read_file(path); });
  // Debian has a package of Chart.js. On other systems, the administrator puts it beside the page.
  if (!content && name == "chart.min.js")
    content = offload([] { return read_file("/usr/share/javascript/chart.js/chart.min.js"); });
  if (content) return {.type = type, .body = *std::move(content)};
  return api_error(content.error() == Errno::noent ? 404 : 503, describe(content.error()));
}

HttpReply Console::read(std::string_view resource, const HttpRequest& request,
                        const ConsoleUser& user) {
  constexpr std::string_view history = "/history";
  LoadHistory& loads = services_.feature<Health>().history;
  if (resource == "health") return api_reply(services_.feature<Health>().pool(Health::Age::recent));
  if (resource == "history") return api_reply(loads.of_pool("", ""));
  if (resource == "session")
    return api_reply({{"name", user.name},
                      {"role", console_role_name(user.is_operator)},
                      {"has_login", request.channel == HttpChannel::tls}});
  const bool is_volume = units::take(resource, "volumes/");
  const bool wants_history = resource.ends_with(history);
  if (wants_history) resource.remove_suffix(history.size());
  if (is_volume) {
    const std::string name(resource);
    if (const auto found = services_.cluster.state().get(name); !found)
      return api_error(404, found.error().text);
    if (wants_history) return api_reply(loads.of_pool(name, ""));
    const Outcome<Json> details = volume_details(services_, name);
    return details ? api_reply(*details) : api_error(404, details.error().text);
  }
  if (!units::take(resource, "nodes/")) return no_such_resource();
  const std::string uuid(resource);
  for (const Pool::Node& node : all_nodes(services_))
    if (node.contact.uuid.text() == uuid)
      return api_reply(wants_history ? loads.of_pool("", uuid)
                                     : node_details(services_, uuid, node.name()));
  return api_error(404, "the pool has no node with this UUID; /api/health lists the nodes");
}

// cmd_history.log gets a line for each attempt. CliServer writes it if the command has run. A
// second line follows if the command has succeeded without the intended effect.
HttpReply Console::act(std::string_view action, const HttpRequest& request,
                       const ConsoleUser& user) {
  const Shield shield;
  const std::string who = fmt::format("console {} at {}: ", user.name, request.peer);
  if (const auto refusal = refusal_of_action(services_, request, user)) {
    history_.record(who + std::string(action), error_reply({.text = refusal->reason}));
    return api_error(refusal->status, refusal->reason);
  }
  const Outcome<cli_protocol::Request> command =
      request_of_action(services_, action, cli_protocol::parse_json(request.body));
  if (!command) {
    history_.record(who + std::string(action), error_reply(command.error()));
    return api_error(command.error().op_errno == EINVAL ? 400 : 409, command.error().text);
  }
  cli_protocol::Request attributed = *command;
  attributed.command = who + command->command;
  const cli_protocol::Reply reply = cli_.answer(attributed);
  const Outcome<Json> result = reply.op_ret == 0 ? result_of_action(services_, *command, reply.data)
                                                 : Outcome<Json>(refuse(reply.op_errstr));
  if (reply.op_ret == 0 && !result)
    history_.record(who + std::string(action), error_reply(result.error()));
  NodeEvent event{
      .name = "CONSOLE_ACTION",
      .fields = {{"user", user.name}, {"address", request.peer}, {"command", command->command}}};
  if (const std::string volume = text_in(command->args, "volname"); !volume.empty())
    event.fields["volume"] = volume;
  if (!result) event.fields["error"] = result.error().text;
  services_.events.post(std::move(event));
  return result ? api_reply(*result) : api_error(409, result.error().text);
}

}  // namespace ashlar::glusterd
