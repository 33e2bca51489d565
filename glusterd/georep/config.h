// The settings of `volume geo-replication ... config`.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "glusterd/state/command_error.h"
#include "glusterd/state/georep.h"
#include "glusterd/store/cluster.h"

namespace ashlar::glusterd {

/// All settings that have a value, by their names with underscores.
std::map<std::string, std::string> georep_config(const GeorepSession& session);

/// Returns the name with underscores. errors  there is no such setting
Outcome<std::string> georep_config_name(std::string typed);

/// Returns the value to store. errors  it is invalid, or asks for something that is not implemented
Outcome<std::string> georep_config_value(const std::string& name, std::string typed,
                                         std::int64_t now_s);

/// Whether the setting concerns only GlusterFS's implementation, such as ssh and rsync.
bool is_ignored_georep_config(const std::string& name);

/// Whether the text has only letters, digits and `others`, and is not empty. Names with these
/// characters can become parts of file names and volfiles.
bool consists_of_word_characters(std::string_view text, std::string_view others);

/// The hosts that run receivers of the session's secondary, as one of them has last reported.
std::vector<std::string> secondary_hosts(const GeorepSession& session);
/// Commits the hosts that a receiver has reported, separated by commas, if they are new to the
/// session. A failure is only logged, because the worker reports the hosts again. Suspends.
void store_secondary_hosts(Cluster& cluster, const std::string& volume, const std::string& url,
                           const std::string& reported);

}  // namespace ashlar::glusterd
