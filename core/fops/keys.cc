// The table of well-known dict keys, which a DictKey refers to without allocating.
#include "core/keys.h"

#include <algorithm>
#include <array>

namespace ashlar::keys {
namespace {

constexpr std::array names = [] {
  std::array list = {
      gfid_req.text,
      content.text,
      list_xattr.text,
      open_fd_count.text,
      open_active_fd_count.text,
      inodelk_count.text,
      entrylk_count.text,
      posixlk_count.text,
      parent_entrylk.text,
      inodelk_dom_count.text,
      multi_dom_lk_count.text,
      link_count.text,
      xattrop_index_count.text,
      get_size.text,
      request_link_count.text,
      response_link_count.text,
      get_file_block_count.text,
      get_link_count.text,
      prestat.text,
      poststat.text,
      iatt_in_xattr.text,
      mode_in_xattr.text,
      internal_fop.text,
      gfidless_lookup.text,
      unlinked_lookup.text,
      write_is_append.text,
      write_update_atomic.text,
      readdir_filter_directories.text,
      get_gfid_type.text,
      preop_parent_key.text,
      preop_check_failed.text,
      connection_id.text,
      lock_mode.text,
      mdata.text,
      set_ctime_mdata.text,
      trusted_gfid.text,
      volume_id.text,
      dht_layout.text,
      dht_linkto.text,
      afr_dirty.text,
      acl_access.text,
      acl_default.text,
      capability.text,
      ima.text,
      umask.text,
  };
  std::ranges::sort(list);
  return list;
}();

}  // namespace

std::string_view well_known(std::string_view text) {
  auto found = std::ranges::lower_bound(names, text);
  return found != names.end() && *found == text ? *found : std::string_view{};
}

}  // namespace ashlar::keys
