// Validates the options of storage/posix.
#include "xlators/storage/posix/options.h"

#include <unistd.h>

#include <array>

#include "core/text/text_parts.h"

namespace ashlar::posix {
namespace {

Result<std::uint32_t> parse_mode(std::string_view xlator, std::string_view name,
                                 const std::string& text) {
  std::uint32_t mode = 0;
  if (parse_whole(text, mode, 8) && mode <= 0777) return mode;
  return ashlar::detail::bad_option(xlator, name, text, "an octal number from 0000 to 0777");
}

}  // namespace

Result<Settings> Settings::from(Options options, std::string_view xlator) {
  using ashlar::detail::bad_option;
  Settings settings;
  TRY(settings.force_create_mode,
      parse_mode(xlator, "force-create-mode", options.force_create_mode));
  TRY(settings.force_directory_mode,
      parse_mode(xlator, "force-directory-mode", options.force_directory_mode));
  TRY(settings.create_mask, parse_mode(xlator, "create-mask", options.create_mask));
  TRY(settings.create_directory_mask,
      parse_mode(xlator, "create-directory-mask", options.create_directory_mask));
  if (options.gfid2path_separator.empty() || options.gfid2path_separator.size() > 7)
    return bad_option(xlator, "gfid2path-separator", options.gfid2path_separator,
                      "1 to 7 characters");
  if (Result<Percent> percent = option_text::parse_percent(options.reserve);
      percent && percent->value >= 0 && percent->value < 100) {
    settings.reserve_percent = percent->value;
  } else if (Result<Size> size = option_text::parse_size(options.reserve); size) {
    settings.reserve_bytes = size->bytes;
  } else {
    return bad_option(xlator, "reserve", options.reserve, "a percentage below 100, or a size");
  }
  settings.hostname = options.hostname;
  if (settings.hostname.empty()) {
    std::array<char, 256> host{};
    // On an error the name stays empty, and pathinfo shows that.
    if (::gethostname(host.data(), host.size() - 1) == 0) settings.hostname = host.data();
  }
  settings.options = std::move(options);
  return settings;
}

}  // namespace ashlar::posix
