// The names of the xdata keys and xattrs that GlusterFS defines. Ashlar's extensions are listed in
// docs/internals/protocol-extensions.md.
#pragma once

#include <string_view>

namespace ashlar {

/// A dict key with static storage: naming it in code costs no allocation.
struct KeyName {
  std::string_view text;
  consteval explicit KeyName(const char* literal) : text(literal) {}
};

/// The keys that peers exchange in xdata, each spelled once.
namespace keys {

inline constexpr KeyName gfid_req{"gfid-req"};
inline constexpr KeyName content{"glusterfs.content"};
inline constexpr KeyName list_xattr{"list-xattr"};
inline constexpr KeyName open_fd_count{"glusterfs.open-fd-count"};
inline constexpr KeyName open_active_fd_count{"glusterfs.open-active-fd-count"};
inline constexpr KeyName inodelk_count{"glusterfs.inodelk-count"};
inline constexpr KeyName entrylk_count{"glusterfs.entrylk-count"};
inline constexpr KeyName posixlk_count{"glusterfs.posixlk-count"};
inline constexpr KeyName parent_entrylk{"glusterfs.parent-entrylk"};
inline constexpr KeyName inodelk_dom_count{"glusterfs.inodelk-dom-count"};
inline constexpr KeyName multi_dom_lk_count{"glusterfs.multi-dom-lk-cnt-req"};
inline constexpr KeyName link_count{"link-count"};
inline constexpr KeyName xattrop_index_count{"glusterfs.xattrop_index_count"};
inline constexpr KeyName get_size{"get-size"};
inline constexpr KeyName request_link_count{"gf_request_link_count"};
inline constexpr KeyName response_link_count{"gf_response_link_count"};
inline constexpr KeyName get_file_block_count{"gf_get_file_block_count"};
inline constexpr KeyName get_link_count{"get-link-count"};
inline constexpr KeyName prestat{"virt-gf-prestat"};
inline constexpr KeyName poststat{"virt-gf-poststat"};
inline constexpr KeyName iatt_in_xattr{"dht-get-iatt-in-xattr"};
inline constexpr KeyName mode_in_xattr{"dht-get-mode-in-xattr"};
inline constexpr KeyName internal_fop{"glusterfs-internal-fop"};
inline constexpr KeyName gfidless_lookup{"gfidless-lookup"};
inline constexpr KeyName unlinked_lookup{"unlinked-lookup"};
inline constexpr KeyName write_is_append{"glusterfs.write-is-append"};
inline constexpr KeyName write_update_atomic{"glusterfs.write-update-atomic"};
inline constexpr KeyName readdir_filter_directories{"readdir-filter-directories"};
inline constexpr KeyName get_gfid_type{"get-gfid-type"};
inline constexpr KeyName preop_parent_key{"glusterfs.preop.parent.key"};
inline constexpr KeyName preop_check_failed{"glusterfs.preop.check.failed"};
inline constexpr KeyName connection_id{"connection-id"};
inline constexpr KeyName lock_mode{"glusterfs.lk.lkmode"};
/// Ashlar's own, in an LK: the client held this lock before it reconnected.
inline constexpr KeyName lock_reclaim{"ashlar.lk.reclaim"};
inline constexpr KeyName mdata{"trusted.glusterfs.mdata"};
inline constexpr KeyName set_ctime_mdata{"set-ctime-mdata"};
inline constexpr KeyName trusted_gfid{"trusted.gfid"};
inline constexpr KeyName volume_id{"trusted.glusterfs.volume-id"};
inline constexpr KeyName dht_layout{"trusted.glusterfs.dht"};
inline constexpr KeyName dht_linkto{"trusted.glusterfs.dht.linkto"};
inline constexpr KeyName afr_dirty{"trusted.afr.dirty"};
inline constexpr KeyName acl_access{"system.posix_acl_access"};
inline constexpr KeyName acl_default{"system.posix_acl_default"};
inline constexpr KeyName capability{"security.capability"};
inline constexpr KeyName ima{"security.ima"};
inline constexpr KeyName umask{"umask"};

/// The static spelling of `text` if it is one of the names above, else an empty view.
std::string_view well_known(std::string_view text);

}  // namespace keys
}  // namespace ashlar
