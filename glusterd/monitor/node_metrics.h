// Pure functions that turn this node's facts into metrics and into the reply of /healthz.
#pragma once

#include <string>
#include <vector>

#include "glusterd/report/metrics_text.h"
#include "glusterd/report/node_facts.h"

namespace ashlar::glusterd {

/// Whether a page has the bricks' histograms and counters that have counted nothing.
enum class UnusedSeries : std::uint8_t { shown, omitted };

void add_node_metrics(MetricsText& out, const NodeFacts& facts);
void add_traffic_metrics(MetricsText& out, const std::vector<BrickFacts>& bricks,
                         UnusedSeries unused);
/// Returns the whole page. The traffic comes last, because many clients can fill the page.
std::string finish_metrics(MetricsText out, const NodeFacts& facts,
                           UnusedSeries unused = UnusedSeries::shown);

/// Returns one sentence for each problem. An empty list means that the node is healthy.
std::vector<std::string> problems_of(const NodeFacts& facts);

}  // namespace ashlar::glusterd
