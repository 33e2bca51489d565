// The patterns of commands as usage and help show them (`spec/cli.md` §9 to §23).
//
// They are the interface's grammar: scripts and people compare them, so they stand here once.
#pragma once

namespace ashlar::cli::pattern {

inline constexpr char peer_probe[] = "peer probe { <HOSTNAME> | <IP-address> }";
inline constexpr char peer_accept[] = "peer accept";
inline constexpr char peer_recover[] = "peer recover {<LOST-HOSTNAME> ... | forget}";
inline constexpr char peer_detach[] = "peer detach { <HOSTNAME> | <IP-address> } [force]";
inline constexpr char peer_status[] = "peer status";
inline constexpr char pool_list[] = "pool list";

inline constexpr char volume_add_brick[] =
    "volume add-brick <VOLNAME> [<replica> <COUNT> [arbiter <COUNT>]] <NEW-BRICK> ... [force]";
inline constexpr char volume_barrier[] = "volume barrier <VOLNAME> {enable|disable}";
inline constexpr char volume_clear_locks[] =
    "volume clear-locks <VOLNAME> <path> kind {blocked|granted|all}"
    "{inode [range]|entry [basename]|posix [range]}";
inline constexpr char volume_create[] =
    "volume create <NEW-VOLNAME> [[replica <COUNT> [arbiter <COUNT>]]|[replica 2 thin-arbiter 1]] "
    "[disperse [<COUNT>]] [disperse-data <COUNT>] [redundancy <COUNT>] "
    "[transport <tcp|rdma|tcp,rdma>] <NEW-BRICK> <TA-BRICK>... [force]";
inline constexpr char volume_delete[] = "volume delete <VOLNAME>";
inline constexpr char volume_geo_replication[] =
    "volume geo-replication [<PRIMARY-VOLNAME>] [<SECONDARY-IP>]::[<SECONDARY-VOLNAME>] {\\\n"
    " create [[ssh-port n] [[no-verify] \\\n"
    " | [push-pem]]] [force] \\\n"
    " | start [force] \\\n"
    " | stop [force] \\\n"
    " | pause [force] \\\n"
    " | resume [force] \\\n"
    " | config [[[\\!]<option>] [<value>]] \\\n"
    " | status [detail] \\\n"
    " | delete [reset-sync-time]} ";
inline constexpr char volume_get[] = "volume get <VOLNAME|all> <key|all>";
inline constexpr char volume_heal[] =
    "volume heal <VOLNAME> [enable | disable | full |statistics [heal-count [replica "
    "<HOSTNAME:BRICKNAME>]] |info [summary | split-brain] |split-brain {bigger-file <FILE> | "
    "latest-mtime <FILE> |source-brick <HOSTNAME:BRICKNAME> [<FILE>]} |granular-entry-heal "
    "{enable | disable}]";
inline constexpr char volume_info[] = "volume info [all|<VOLNAME>]";
inline constexpr char volume_list[] = "volume list";
inline constexpr char volume_log[] = "volume log <VOLNAME> rotate [BRICK]";
inline constexpr char volume_profile[] =
    "volume profile <VOLNAME> {start|info [peek|incremental [peek]|cumulative|clear]|stop} [nfs]";
inline constexpr char volume_rebalance[] =
    "volume rebalance <VOLNAME> {{fix-layout start} | {start [force]|stop|status}}";
inline constexpr char volume_remove_brick[] =
    "volume remove-brick <VOLNAME> [replica <COUNT>] <BRICK> ... "
    "<start|stop|status|commit|force>";
inline constexpr char volume_replace_brick[] =
    "volume replace-brick <VOLNAME> <SOURCE-BRICK> <NEW-BRICK> {commit force}";
inline constexpr char volume_reset[] = "volume reset <VOLNAME> [option] [force]";
inline constexpr char volume_reset_brick[] =
    "volume reset-brick <VOLNAME> <SOURCE-BRICK> {{start} | {<NEW-BRICK> commit}}";
inline constexpr char volume_set[] = "volume set <VOLNAME> <KEY> <VALUE>";
inline constexpr char volume_set_group[] = "volume set <VOLNAME> group <GROUP>";
inline constexpr char volume_start[] = "volume start <VOLNAME> [force]";
inline constexpr char volume_statedump[] =
    "volume statedump <VOLNAME> [[nfs|quotad] "
    "[all|mem|iobuf|callpool|priv|fd|inode|history]... | [client <hostname:process-id>]]";
inline constexpr char volume_status[] =
    "volume status [all | <VOLNAME> [nfs|shd|<BRICK>|quotad]] "
    "[detail|clients|mem|inode|fd|callpool|tasks|client-list]";
inline constexpr char volume_stop[] = "volume stop <VOLNAME> [force]";
inline constexpr char volume_sync[] = "volume sync <HOSTNAME> [all|<VOLNAME>]";
inline constexpr char volume_top[] =
    "volume top <VOLNAME> {open|read|write|opendir|readdir|clear} [nfs|brick <brick>] "
    "[list-cnt <value>] | {read-perf|write-perf} [bs <size> count <count>] [brick <brick>] "
    "[list-cnt <value>]";

inline constexpr char bitrot_scrub[] =
    "volume bitrot <VOLNAME> scrub {pause|resume|status|ondemand}";
inline constexpr char bitrot_scrub_frequency[] =
    "volume bitrot <VOLNAME> scrub-frequency {hourly|daily|weekly|biweekly|monthly}";
inline constexpr char bitrot_scrub_throttle[] =
    "volume bitrot <VOLNAME> scrub-throttle {lazy|normal|aggressive}";
inline constexpr char bitrot_signer_threads[] = "volume bitrot <VOLNAME> signer-threads <count>";
inline constexpr char bitrot_signing_time[] = "volume bitrot <VOLNAME> signing-time <time-in-secs>";
inline constexpr char bitrot_enable[] = "volume bitrot <VOLNAME> {enable|disable}";
inline constexpr char bitrot_usage[] =
    "volume bitrot <VOLNAME> {enable|disable}\n"
    "volume bitrot <VOLNAME> signing-time <time-in-secs>\n"
    "volume bitrot <VOLNAME> signer-threads <count>\n"
    "volume bitrot <volname> scrub-throttle {lazy|normal|aggressive}\n"
    "volume bitrot <volname> scrub-frequency {hourly|daily|weekly|biweekly|monthly}\n"
    "volume bitrot <volname> scrub {pause|resume|status|ondemand}";

inline constexpr char inode_quota[] = "volume inode-quota <VOLNAME> enable";
inline constexpr char quota_timeouts[] =
    "volume quota <VOLNAME> {alert-time|soft-timeout|hard-timeout} {<time>}";
inline constexpr char quota[] =
    "volume quota <VOLNAME> {enable|disable|list [<path> ...]| list-objects [<path> ...] | "
    "remove <path>| remove-objects <path> | default-soft-limit <percent>}";
inline constexpr char quota_limit_objects[] =
    "volume quota <VOLNAME> {limit-objects <path> <number> [<percent>]}";
inline constexpr char quota_limit_usage[] =
    "volume quota <VOLNAME> {limit-usage <path> <size> [<percent>]}";
inline constexpr char quota_usage[] =
    "volume quota <VOLNAME> {enable|disable|list [<path> ...]| list-objects [<path> ...] | "
    "remove <path>| remove-objects <path> | default-soft-limit <percent>}\n"
    "volume quota <VOLNAME> {limit-usage <path> <size> [<percent>]}\n"
    "volume quota <VOLNAME> {limit-objects <path> <number> [<percent>]}\n"
    "volume quota <VOLNAME> {alert-time|soft-timeout|hard-timeout} {<time>}";

inline constexpr char snapshot_activate[] = "snapshot activate <snapname> [force]";
inline constexpr char snapshot_clone[] = "snapshot clone <clonename> <snapname>";
inline constexpr char snapshot_config[] =
    "snapshot config [volname] ([snap-max-hard-limit <count>] [snap-max-soft-limit <percent>]) | "
    "([auto-delete <enable|disable>])| ([activate-on-create <enable|disable>])";
inline constexpr char snapshot_create[] =
    "snapshot create <snapname> <volname> [no-timestamp] [description <description>]";
inline constexpr char snapshot_deactivate[] = "snapshot deactivate <snapname>";
inline constexpr char snapshot_delete[] = "snapshot delete (all | snapname | volume <volname>)";
inline constexpr char snapshot_info[] = "snapshot info [(snapname | volume <volname>)]";
inline constexpr char snapshot_list[] = "snapshot list [volname]";
inline constexpr char snapshot_restore[] = "snapshot restore <snapname>";
inline constexpr char snapshot_status[] = "snapshot status [(snapname | volume <volname>)]";

inline constexpr char doctor[] = "doctor";
inline constexpr char get_state[] =
    "get-state [<daemon>] [[odir </path/to/output/dir/>] [file <filename>]] "
    "[detail|volumeoptions]";
inline constexpr char nfs_ganesha[] = "nfs-ganesha {enable| disable} ";

inline constexpr char system_copy_file[] = "system:: copy file [<filename>]";
inline constexpr char system_execute[] = "system:: execute <command> <args>";
inline constexpr char system_export_classic[] = "system:: export-classic <directory>";
inline constexpr char system_fsm_log[] = "system:: fsm log [<peer-name>]";
inline constexpr char system_getspec[] = "system:: getspec <VOLNAME>";
inline constexpr char system_getwd[] = "system:: getwd";
inline constexpr char system_mount[] = "system:: mount <label> <args...>";
inline constexpr char system_portmap[] = "system:: portmap brick2port <BRICK>";
inline constexpr char system_umount[] = "system:: umount <path> [lazy]";
inline constexpr char system_uuid_get[] = "system:: uuid get";
inline constexpr char system_uuid_reset[] = "system:: uuid reset";

}  // namespace ashlar::cli::pattern
