// Names, gfids and path rules of features/trash, as pure functions.
#pragma once

#include <string>
#include <string_view>

#include "core/gfid.h"
#include "core/iatt.h"
#include "protocol/names/reserved_names.h"

namespace ashlar::trash {

/// Returns the name of a deleted file in the trash: its old name and the local time. An `attempt`
/// above 0 distinguishes files deleted in the same second. The result is at most NAME_MAX long.
std::string kept_name(std::string_view name, FileTime when, unsigned attempt);

/// Returns the gfid of a directory or copy that a brick creates in the trash. A path has the same
/// gfid on every brick.
Gfid gfid_of(std::string_view path);

/// True if `path` is `folder` or lies below it. The leading slash is optional.
bool is_within(std::string_view path, std::string_view folder);

/// Whether `path` lies within one of the comma separated `folders`.
bool is_within_any(std::string_view path, std::string_view folders);

}  // namespace ashlar::trash
