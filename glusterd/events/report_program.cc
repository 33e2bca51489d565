// Validates reports and passes them on.
#include "glusterd/events/report_program.h"

#include <cstddef>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "glusterd/events/process_events.h"
#include "protocol/monitoring/trace.h"
#include "volfiles/option_value.h"
#include "volfiles/volfile_names.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

constexpr std::string_view events_of_processes[] = {
    "AFR_QUORUM_FAIL", "AFR_QUORUM_MET",    "AFR_SUBVOLS_DOWN",          "AFR_SUBVOL_UP",
    "AFR_SPLIT_BRAIN", "BITROT_BAD_FILE",   "POSIX_HEALTH_CHECK_FAILED", "BRICK_SLOW",
    "BRICK_LAGGING",   "BRICK_REJOINED",    "EC_MIN_BRICKS_NOT_UP",      "EC_MIN_BRICKS_UP",
    "CLIENT_CONNECT",  "CLIENT_DISCONNECT", "CLIENT_AUTH_REJECT",        "DHT_DISK_USAGE",
    "DHT_INODES_USAGE"};

std::string host_of_sender(const PeerAddress& sender) {
  return sender.host.empty() ? "localhost" : sender.host;
}

std::optional<Report> report_within_limits(const msg::ReportBody& body) {
  if (body.fields.size() > msg::report_fields_max) return std::nullopt;
  Report report{.name = body.name, .fields = {}};
  for (const auto& [key, value] : body.fields) {
    if (std::max(key.size(), value.size()) > msg::report_text_bytes_max) return std::nullopt;
    report.fields[key] = value;
  }
  return report;
}

}  // namespace

std::string trace_url_of(const Volume& volume) {
  if (parse_integer(effective_value(volume, "diagnostics.trace-sample")) <= 0) return "";
  return effective_value(volume, "diagnostics.trace-url");
}

void ReportProgram::serve(IncomingCall& call) {
  if (call.procedure() != msg::post_reports)
    return call.refuse(onc::AcceptStatus::procedure_unavailable);
  XdrReader in(call.arguments());
  const Result<msg::ReportRequest> request = xdr::read<msg::ReportRequest>(in);
  if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
  take(*request, call.connection().peer());
  call.reply_message(msg::CommonReply{});
}

void ReportProgram::take(const msg::ReportRequest& request, const PeerAddress& sender) {
  const Result<VolfileId> id = parse_volfile_id(request.volfile_id);
  if (id && !id->snapshot.empty()) return;  // only volumes have events, so nothing is lost
  const VolumeRecord* record = id ? cluster_.state().find(id->volume) : nullptr;
  dropped_ += request.dropped;
  if (record == nullptr || request.volfile_id.size() > msg::report_text_bytes_max ||
      request.reports.size() > msg::reports_per_call_max) {
    dropped_ += request.reports.size();
    return;
  }
  std::vector<FinishedSpan> spans;
  for (const msg::ReportBody& body : request.reports) {
    std::optional<Report> report = report_within_limits(body);
    if (report && report->name != trace::span_report) {
      if (!take_event(*std::move(report), record->volume, *id, sender)) ++dropped_;
    } else if (auto span = report ? read_span(*report, record->volume) : std::nullopt) {
      spans.push_back(*std::move(span));
    } else {
      ++dropped_;
    }
  }
  if (spans.empty()) return;
  if (!span_batches_.admit(lane_.now())) {
    dropped_ += spans.size();
    return;
  }
  export_spans(
      record->volume,
      id->brick.empty() ? "ashlar-client " + host_of_sender(sender) : "ashlar-brick " + id->brick,
      spans);
}

void ReportProgram::export_spans(const Volume& volume, const std::string& service,
                                 const std::vector<FinishedSpan>& spans) {
  HttpPost post{.url = trace_url_of(volume), .body = ""};
  if (post.url.empty()) {
    dropped_ += spans.size();
    return;
  }
  const bool is_zipkin = effective_value(volume, "diagnostics.trace-format") == "zipkin";
  post.body = is_zipkin ? zipkin_document(service, spans) : otlp_document(service, spans);
  traces_.push([post = std::move(post)] { return post; });
}

bool ReportProgram::take_event(Report report, const Volume& volume, const VolfileId& id,
                               const PeerAddress& sender) {
  if (std::ranges::find(events_of_processes, report.name) == std::end(events_of_processes))
    return false;
  RateLimit& limit = !sender.is_privileged                ? from_others_
                     : report.name.starts_with("CLIENT_") ? about_clients_
                                                          : from_root_;
  if (!limit.admit(lane_.now())) return false;
  add_classic_fields(report, cluster_, volume, id);
  report.fields["volume"] = volume.name;
  report.fields["client"] = host_of_sender(sender);
  events_.post(std::move(report.name), std::move(report.fields));
  return true;
}

}  // namespace ashlar::glusterd
