// Spans as JSON for a collector: OTLP/HTTP, or version 2 of Zipkin's API.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/reports/report.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

struct FinishedSpan {
  /// A client span sends a request to a brick, and a server span is the first one on that brick.
  enum class Kind : std::uint8_t { internal, client, server };

  std::string trace_id, id, parent_id;  ///< Hexadecimal. A root has no parent_id.
  std::string name;
  Kind kind = Kind::internal;
  std::int64_t start_ns = 0, duration_ns = 0;
  std::string error;  ///< Empty if the fop has succeeded, or its errno is an ordinary answer.
  std::map<std::string, std::string> attributes;
};

/// Reads the report of debug/span. Returns nothing if it is malformed.
std::optional<FinishedSpan> read_span(const Report& report, const Volume& volume);

/// service  the name of the process that the spans belong to
std::string otlp_document(const std::string& service, const std::vector<FinishedSpan>& spans);
std::string zipkin_document(const std::string& service, const std::vector<FinishedSpan>& spans);

}  // namespace ashlar::glusterd
