// Runs a command-line tool with a client graph of one volume of this node's pool.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "core/result.h"
#include "core/xlator.h"
#include "protocol/journal/reader.h"

namespace ashlar::journal {

struct Tool {
  std::string name;     ///< Of the process and its log.
  std::string purpose;  ///< Completes "only root may ...".
  LogLevel log_level = LogLevel::warning;
  bool loads_shard = false;
  std::string server = "localhost";  ///< An address of this node.
};
/// Asks glusterd, and fails unless the volume still has the bricks of the graph. Suspends.
using ConfirmGraph = std::function<Result<Void>()>;
using GraphWork = std::function<Result<Void>(Xlator& top, const ConfirmGraph&)>;

/// Fetches the volume's graph from the local glusterd, up to distribute or shard, and calls `work`
/// on a fiber. Blocks.
Result<Void> with_graph(const std::string& volume, const Tool& tool, const GraphWork& work);
/// The same up to distribute, for the tools that read the journal. Logs to glusterfind.log.
Result<Void> with_volume(const std::string& volume, bool is_debug,
                         const std::function<Result<Void>(Xlator&)>& work);

/// Calls `use` with each batch up to the present, or until it returns false. Shows the progress of
/// a scan if standard error is a terminal. Suspends.
void read_all(Reader& reader, const std::function<bool(const Batch&)>& use);

/// Fails if a brick has failed whose changes no other brick has.
/// errors  nodata: the journal is off · notconn · those of the bricks
Result<Void> check_bricks(const Reader& reader, const std::string& volume);

/// One sentence that names the brick and the period.
std::string gap_text(const Batch::Gap& gap);
/// The message for the user. With the code `ok` or `nodata`, that is the detail alone.
std::string error_text(const Error& error);

}  // namespace ashlar::journal
