// Normalises option values, especially lists, from the typed form to the stored form.
#pragma once

#include <string>
#include <string_view>

#include "core/result.h"
#include "volfiles/volume_options.h"

namespace ashlar {

/// Whether `item` is in a column of the table that is a list.
bool lists(std::string_view comma_list, std::string_view item);

/// Whether the option is a list in which a blank separates items, as a comma does.
bool blanks_separate_items(const VolumeOption& option);

/// The value as it is stored. In a list, blanks separate items, so "a b" and "a, b" become "a,b"
/// and "/dir (a b)" becomes "/dir(a|b)". Any other value loses its blanks: "32 MB" becomes "32MB".
/// errors  inval: a list of addresses can be read in more than one way, or lacks a parenthesis
Result<std::string> stored_form(const VolumeOption& option, std::string_view typed);

}  // namespace ashlar
