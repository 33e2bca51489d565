// The RPC program with which a process sends events and spans to glusterd. Only Ashlar has it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "rpc/codec/messages.h"

namespace ashlar::msg {

inline constexpr ProgramId report_program{1634953325, 1};
enum ReportProc : std::uint32_t { post_reports = 1 };

/// glusterd ignores what exceeds these limits.
inline constexpr std::size_t reports_per_call_max = 256;
inline constexpr std::size_t report_fields_max = 16;
inline constexpr std::size_t report_text_bytes_max = 512;

struct ReportField {
  std::string key, value;
};
struct ReportBody {
  std::string name;
  std::vector<ReportField> fields;
};
/// The reply is a CommonReply.
/// dropped  how many reports the process has discarded since its last call
struct ReportRequest {
  std::string volfile_id;
  std::uint32_t dropped = 0;
  std::vector<ReportBody> reports;
};

// clang-format off
void layout(auto& x, Is<ReportField> auto& m) { x(m.key, m.value); }
void layout(auto& x, Is<ReportBody> auto& m) { x(m.name, m.fields); }
void layout(auto& x, Is<ReportRequest> auto& m) { x(m.volfile_id, m.dropped, m.reports); }
// clang-format on

}  // namespace ashlar::msg
