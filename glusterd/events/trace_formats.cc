// Validates the spans that processes report, and encodes them.
#include "glusterd/events/trace_formats.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "protocol/cli_protocol.h"
#include "protocol/monitoring/trace.h"
#include "volfiles/option_value.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

Json otlp_attributes(const std::map<std::string, std::string>& attributes) {
  Json list = Json::array();
  for (const auto& [key, value] : attributes)
    list.push_back({{"key", key}, {"value", {{"stringValue", value}}}});
  return list;
}

/// Whether the errno answers the question that the fop asks, as ENOENT does for a lookup.
bool is_ordinary_answer(std::string_view fop, Errno code) {
  if (fop == "lookup") return code == Errno::noent || code == Errno::stale;
  if (fop.ends_with("getxattr")) return code == Errno::nodata || code == Errno::opnotsupp;
  if (fop.ends_with("removexattr")) return code == Errno::nodata;
  if (fop.ends_with("lk") || fop == "lease") return code == Errno::again;
  return code == Errno::nxio && fop == "seek";
}

// The upper bits of a span's id identify its process.
FinishedSpan::Kind kind_of_span(std::string_view type, std::int64_t id, std::int64_t parent) {
  if (parent > 0 && parent >> trace::span_bits != id >> trace::span_bits)
    return FinishedSpan::Kind::server;
  return type == "protocol/client" ? FinishedSpan::Kind::client : FinishedSpan::Kind::internal;
}

}  // namespace

std::optional<FinishedSpan> read_span(const Report& report, const Volume& volume) {
  const auto text = [&](const char* key) {
    const auto found = report.fields.find(key);
    return found == report.fields.end() ? std::string() : found->second;
  };
  const auto number = [&](const char* key) { return parse_integer(text(key)).value_or(-1); };
  const std::int64_t start = number("start_ns"), duration = number("duration_ns"),
                     code = number("errno");
  constexpr std::int64_t errno_max = 4095;
  if (number("trace") <= 0 || number("id") <= 0 || start < 0 || duration < 0 ||
      duration > INT64_MAX - start || code < 0 || code > errno_max)
    return std::nullopt;
  // The trace's 48 bits are unique only within a volume.
  std::string prefix = volume.id.text();
  std::erase(prefix, '-');
  FinishedSpan span{
      .trace_id = fmt::format("{}{:016x}", prefix.substr(0, 16), number("trace")),
      .id = fmt::format("{:016x}", number("id")),
      .parent_id = number("parent") > 0 ? fmt::format("{:016x}", number("parent")) : "",
      .name = fmt::format("{} {}", text("fop"), text("type")),
      .kind = kind_of_span(text("type"), number("id"), number("parent")),
      .start_ns = start,
      .duration_ns = duration,
      .error = code == 0 || is_ordinary_answer(text("fop"), static_cast<Errno>(code))
                   ? ""
                   : std::string(describe(static_cast<Errno>(code))),
      .attributes = {}};
  const std::string own = "ashlar.";
  span.attributes[own + "volume"] = volume.name;
  for (const char* key : {"fop", "xlator", "gfid", "errno"})
    if (std::string value = text(key); !value.empty())
      span.attributes[own + key] = std::move(value);
  return span;
}

std::string otlp_document(const std::string& service, const std::vector<FinishedSpan>& spans) {
  constexpr int status_error = 2;
  constexpr int kind_codes[] = {1, 3, 2};  // by FinishedSpan::Kind
  Json list = Json::array();
  for (const FinishedSpan& span : spans) {
    Json one = {{"traceId", span.trace_id},
                {"spanId", span.id},
                {"name", span.name},
                {"kind", kind_codes[static_cast<std::size_t>(span.kind)]},
                {"startTimeUnixNano", std::to_string(span.start_ns)},
                {"endTimeUnixNano", std::to_string(span.start_ns + span.duration_ns)},
                {"attributes", otlp_attributes(span.attributes)}};
    if (!span.parent_id.empty()) one["parentSpanId"] = span.parent_id;
    if (!span.error.empty()) one["status"] = {{"code", status_error}, {"message", span.error}};
    list.push_back(std::move(one));
  }
  Json scope;
  scope["scope"]["name"] = "ashlar";
  scope["spans"] = std::move(list);
  Json resource;
  resource["resource"]["attributes"] = otlp_attributes({{"service.name", service}});
  resource["scopeSpans"].push_back(std::move(scope));
  Json document;
  document["resourceSpans"].push_back(std::move(resource));
  return cli_protocol::to_text(document);
}

std::string zipkin_document(const std::string& service, const std::vector<FinishedSpan>& spans) {
  Json list = Json::array();
  for (const FinishedSpan& span : spans) {
    Json one = {{"traceId", span.trace_id},
                {"id", span.id},
                {"name", span.name},
                {"timestamp", span.start_ns / 1000},
                {"duration", std::max<std::int64_t>(span.duration_ns / 1000, 1)},
                {"tags", span.attributes}};
    one["localEndpoint"]["serviceName"] = service;
    if (span.kind != FinishedSpan::Kind::internal)
      one["kind"] = span.kind == FinishedSpan::Kind::client ? "CLIENT" : "SERVER";
    if (!span.parent_id.empty()) one["parentId"] = span.parent_id;
    if (!span.error.empty()) one["tags"]["error"] = span.error;
    list.push_back(std::move(one));
  }
  return cli_protocol::to_text(list);
}

}  // namespace ashlar::glusterd
