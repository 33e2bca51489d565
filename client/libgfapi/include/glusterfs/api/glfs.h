/* libgfapi: access to a volume from a program, without a mount.
 *
 * Link with -lgfapi (pkg-config glusterfs-api). Paths are those of the volume; a relative path
 * begins at the instance's working directory. Functions that fail return -1 or NULL and set errno.
 * All functions may be called from any thread, and all but glfs_fini from callbacks.
 */
#ifndef ASHLAR_GLFS_H
#define ASHLAR_GLFS_H

#ifndef _FILE_OFFSET_BITS
#define _FILE_OFFSET_BITS 64
#endif

#include <dirent.h>
#include <fcntl.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/time.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <unistd.h>

__BEGIN_DECLS

/* --- Types ----------------------------------------------------------------------------------- */

typedef struct glfs glfs_t;       /* a volume */
typedef struct glfs_fd glfs_fd_t; /* an open file or directory */

#define GLFS_STAT_TYPE 0x0001u
#define GLFS_STAT_MODE 0x0002u
#define GLFS_STAT_NLINK 0x0004u
#define GLFS_STAT_UID 0x0008u
#define GLFS_STAT_GID 0x0010u
#define GLFS_STAT_ATIME 0x0020u
#define GLFS_STAT_MTIME 0x0040u
#define GLFS_STAT_CTIME 0x0080u
#define GLFS_STAT_INO 0x0100u
#define GLFS_STAT_SIZE 0x0200u
#define GLFS_STAT_BLOCKS 0x0400u
#define GLFS_STAT_BASIC_STATS 0x07ffu
#define GLFS_STAT_BTIME 0x0800u
#define GLFS_STAT_ALL 0x0fffu
#define GLFS_STAT_RESERVED 0x8000000000000000ull

/* Attributes; `glfs_st_mask` says which of them are valid (GLFS_STAT_...). */
struct glfs_stat {
  uint64_t glfs_st_mask;
  uint64_t glfs_st_attributes;
  uint64_t glfs_st_attributes_mask;
  struct timespec glfs_st_atime;
  struct timespec glfs_st_btime;
  struct timespec glfs_st_ctime;
  struct timespec glfs_st_mtime;
  ino_t glfs_st_ino;
  off_t glfs_st_size;
  blkcnt_t glfs_st_blocks; /* of 512 bytes */
  uint32_t glfs_st_rdev_major;
  uint32_t glfs_st_rdev_minor;
  uint32_t glfs_st_dev_major;
  uint32_t glfs_st_dev_minor;
  blksize_t glfs_st_blksize;
  nlink_t glfs_st_nlink;
  uid_t glfs_st_uid;
  gid_t glfs_st_gid;
  mode_t glfs_st_mode;
};

/* Completes an asynchronous call. `ret` is what the synchronous form returns, and errno is set
 * if it is -1. `prestat` and `poststat` are NULL if unknown, and are valid until the callback
 * returns. */
typedef void (*glfs_io_cbk)(glfs_fd_t* fd, ssize_t ret, struct glfs_stat* prestat,
                            struct glfs_stat* poststat, void* data);

typedef enum glfs_lock_mode { GLFS_LK_ADVISORY = 0, GLFS_LK_MANDATORY = 1 } glfs_lock_mode_t;

#define GLFS_LEASE_ID_SIZE 16
typedef char glfs_leaseid_t[GLFS_LEASE_ID_SIZE];

typedef enum glfs_lease_cmds {
  GLFS_GET_LEASE = 1,
  GLFS_SET_LEASE = 2,
  GLFS_UNLK_LEASE = 3
} glfs_lease_cmds_t;

typedef enum glfs_lease_types {
  GLFS_LEASE_NONE = 0,
  GLFS_RD_LEASE = 1,
  GLFS_RW_LEASE = 2
} glfs_lease_types_t;

typedef struct glfs_lease {
  glfs_lease_cmds_t cmd;
  glfs_lease_types_t lease_type;
  glfs_leaseid_t lease_id;
  unsigned int lease_flags;
} glfs_lease_t;

/* The type of glfs_lease's callback, which is never called: recalls arrive as upcalls. */
typedef void (*glfs_recall_cbk)(glfs_lease_t lease, void* data);

#define GLFS_SYSRQ_HELP 'h'
#define GLFS_SYSRQ_STATEDUMP 's'

/* --- A volume -------------------------------------------------------------------------------- */

/* Creates an instance for the volume. It does not connect yet. */
glfs_t* glfs_new(const char* volname) __THROW;
/* Set the source of the volfile: a file, or servers that are tried in turn. `transport` is "tcp"
 * or "unix" (then `host` is the path of a socket); port 0 means 24007. */
int glfs_set_volfile(glfs_t* fs, const char* volfile) __THROW;
int glfs_set_volfile_server(glfs_t* fs, const char* transport, const char* host, int port) __THROW;
int glfs_unset_volfile_server(glfs_t* fs, const char* transport, const char* host,
                              int port) __THROW;
/* Sets an option of all translators whose name matches the shell pattern. */
int glfs_set_xlator_option(glfs_t* fs, const char* xlator, const char* key,
                           const char* value) __THROW;
/* Sets the log of the whole process: a file, "-" for standard error, or NULL for the default
 * file. Levels range from 0 (nothing) to 9 (trace); -1 keeps the current level. */
int glfs_set_logging(glfs_t* fs, const char* logfile, int loglevel) __THROW;
/* Connects; the volume is usable when this returns 0. */
int glfs_init(glfs_t* fs) __THROW;
/* Closes all files of the instance, and destroys it. */
int glfs_fini(glfs_t* fs) __THROW;

ssize_t glfs_get_volfile(glfs_t* fs, void* buf, size_t len) __THROW;
int glfs_get_volumeid(glfs_t* fs, char* volid, size_t size) __THROW;
glfs_t* glfs_from_glfd(glfs_fd_t* fd) __THROW;
/* Releases memory that a function of this library has allocated. */
void glfs_free(void* ptr) __THROW;
int glfs_sysrq(glfs_t* fs, char sysrq) __THROW;
int glfs_set_statedump_path(glfs_t* fs, const char* path) __THROW;

/* Override the credentials, and set the lease id, for later calls of the calling thread. */
int glfs_setfsuid(uid_t fsuid) __THROW;
int glfs_setfsgid(gid_t fsgid) __THROW;
int glfs_setfsgroups(size_t size, const gid_t* list) __THROW;
int glfs_setfsleaseid(glfs_leaseid_t leaseid) __THROW;

/* --- Open files ------------------------------------------------------------------------------ */

glfs_fd_t* glfs_open(glfs_t* fs, const char* path, int flags) __THROW;
glfs_fd_t* glfs_creat(glfs_t* fs, const char* path, int flags, mode_t mode) __THROW;
int glfs_close(glfs_fd_t* fd) __THROW;
glfs_fd_t* glfs_dup(glfs_fd_t* fd) __THROW;

off_t glfs_lseek(glfs_fd_t* fd, off_t offset, int whence) __THROW;
ssize_t glfs_read(glfs_fd_t* fd, void* buf, size_t count, int flags) __THROW;
ssize_t glfs_write(glfs_fd_t* fd, const void* buf, size_t count, int flags) __THROW;
ssize_t glfs_readv(glfs_fd_t* fd, const struct iovec* iov, int iovcnt, int flags) __THROW;
ssize_t glfs_writev(glfs_fd_t* fd, const struct iovec* iov, int iovcnt, int flags) __THROW;
ssize_t glfs_pread(glfs_fd_t* fd, void* buf, size_t count, off_t offset, int flags,
                   struct glfs_stat* poststat) __THROW;
ssize_t glfs_pwrite(glfs_fd_t* fd, const void* buf, size_t count, off_t offset, int flags,
                    struct glfs_stat* prestat, struct glfs_stat* poststat) __THROW;
ssize_t glfs_preadv(glfs_fd_t* fd, const struct iovec* iov, int iovcnt, off_t offset,
                    int flags) __THROW;
ssize_t glfs_pwritev(glfs_fd_t* fd, const struct iovec* iov, int iovcnt, off_t offset,
                     int flags) __THROW;
ssize_t glfs_copy_file_range(glfs_fd_t* fd_in, off_t* off_in, glfs_fd_t* fd_out, off_t* off_out,
                             size_t len, unsigned int flags, struct glfs_stat* statbuf,
                             struct glfs_stat* prestat, struct glfs_stat* poststat) __THROW;
int glfs_fsync(glfs_fd_t* fd, struct glfs_stat* prestat, struct glfs_stat* poststat) __THROW;
int glfs_fdatasync(glfs_fd_t* fd, struct glfs_stat* prestat, struct glfs_stat* poststat) __THROW;
int glfs_truncate(glfs_t* fs, const char* path, off_t length) __THROW;
int glfs_ftruncate(glfs_fd_t* fd, off_t length, struct glfs_stat* prestat,
                   struct glfs_stat* poststat) __THROW;
int glfs_fallocate(glfs_fd_t* fd, int keep_size, off_t offset, size_t len) __THROW;
int glfs_discard(glfs_fd_t* fd, off_t offset, size_t len) __THROW;
int glfs_zerofill(glfs_fd_t* fd, off_t offset, off_t len) __THROW;

/* Asynchronous forms. If one returns 0, exactly one callback follows, on a thread of the library
 * or inside the call. Data to write is copied before the call returns. A read's buffers must
 * stay valid until the callback. */
int glfs_read_async(glfs_fd_t* fd, void* buf, size_t count, int flags, glfs_io_cbk fn,
                    void* data) __THROW;
int glfs_write_async(glfs_fd_t* fd, const void* buf, size_t count, int flags, glfs_io_cbk fn,
                     void* data) __THROW;
int glfs_readv_async(glfs_fd_t* fd, const struct iovec* iov, int count, int flags, glfs_io_cbk fn,
                     void* data) __THROW;
int glfs_writev_async(glfs_fd_t* fd, const struct iovec* iov, int count, int flags, glfs_io_cbk fn,
                      void* data) __THROW;
int glfs_pread_async(glfs_fd_t* fd, void* buf, size_t count, off_t offset, int flags,
                     glfs_io_cbk fn, void* data) __THROW;
int glfs_pwrite_async(glfs_fd_t* fd, const void* buf, int count, off_t offset, int flags,
                      glfs_io_cbk fn, void* data) __THROW;
int glfs_preadv_async(glfs_fd_t* fd, const struct iovec* iov, int count, off_t offset, int flags,
                      glfs_io_cbk fn, void* data) __THROW;
int glfs_pwritev_async(glfs_fd_t* fd, const struct iovec* iov, int count, off_t offset, int flags,
                       glfs_io_cbk fn, void* data) __THROW;
int glfs_fsync_async(glfs_fd_t* fd, glfs_io_cbk fn, void* data) __THROW;
int glfs_fdatasync_async(glfs_fd_t* fd, glfs_io_cbk fn, void* data) __THROW;
int glfs_ftruncate_async(glfs_fd_t* fd, off_t length, glfs_io_cbk fn, void* data) __THROW;
int glfs_discard_async(glfs_fd_t* fd, off_t length, size_t len, glfs_io_cbk fn, void* data) __THROW;
int glfs_zerofill_async(glfs_fd_t* fd, off_t length, off_t len, glfs_io_cbk fn, void* data) __THROW;

/* --- Names and attributes -------------------------------------------------------------------- */

int glfs_stat(glfs_t* fs, const char* path, struct stat* buf) __THROW;
int glfs_lstat(glfs_t* fs, const char* path, struct stat* buf) __THROW;
int glfs_fstat(glfs_fd_t* fd, struct stat* buf) __THROW;
int glfs_statvfs(glfs_t* fs, const char* path, struct statvfs* buf) __THROW;
int glfs_access(glfs_t* fs, const char* path, int mode) __THROW;
int glfs_chmod(glfs_t* fs, const char* path, mode_t mode) __THROW;
int glfs_fchmod(glfs_fd_t* fd, mode_t mode) __THROW;
int glfs_chown(glfs_t* fs, const char* path, uid_t uid, gid_t gid) __THROW;
int glfs_lchown(glfs_t* fs, const char* path, uid_t uid, gid_t gid) __THROW;
int glfs_fchown(glfs_fd_t* fd, uid_t uid, gid_t gid) __THROW;
int glfs_utimens(glfs_t* fs, const char* path, const struct timespec times[2]) __THROW;
int glfs_lutimens(glfs_t* fs, const char* path, const struct timespec times[2]) __THROW;
int glfs_futimens(glfs_fd_t* fd, const struct timespec times[2]) __THROW;
/* Set the attributes that the mask selects: mode, uid, gid, size, atime and mtime. */
int glfs_setattr(glfs_t* fs, const char* path, struct glfs_stat* stat, int follow) __THROW;
int glfs_fsetattr(glfs_fd_t* fd, struct glfs_stat* stat) __THROW;

int glfs_symlink(glfs_t* fs, const char* oldpath, const char* newpath) __THROW;
/* Returns the length of the link's target, which is copied without a terminating NUL. */
ssize_t glfs_readlink(glfs_t* fs, const char* path, char* buf, size_t bufsiz) __THROW;
/* These two functions and glfs_creat do not apply the umask. */
int glfs_mknod(glfs_t* fs, const char* path, mode_t mode, dev_t dev) __THROW;
int glfs_mkdir(glfs_t* fs, const char* path, mode_t mode) __THROW;
int glfs_unlink(glfs_t* fs, const char* path) __THROW;
int glfs_rmdir(glfs_t* fs, const char* path) __THROW;
int glfs_rename(glfs_t* fs, const char* oldpath, const char* newpath) __THROW;
int glfs_link(glfs_t* fs, const char* oldpath, const char* newpath) __THROW;

char* glfs_getcwd(glfs_t* fs, char* buf, size_t size) __THROW;
int glfs_chdir(glfs_t* fs, const char* path) __THROW;
int glfs_fchdir(glfs_fd_t* fd) __THROW;
/* `resolved_path` must have PATH_MAX + 1 bytes. If it is NULL, release the result with
 * glfs_free. */
char* glfs_realpath(glfs_t* fs, const char* path, char* resolved_path) __THROW;

/* As the POSIX functions of these names, with an open directory in place of a descriptor.
 * glfs_renameat2 accepts no flags. */
glfs_fd_t* glfs_openat(glfs_fd_t* dir, const char* path, int flags, mode_t mode) __THROW;
int glfs_fstatat(glfs_fd_t* dir, const char* path, struct stat* buf, int flags) __THROW;
int glfs_faccessat(glfs_fd_t* dir, const char* path, int mode, int flags) __THROW;
int glfs_fchmodat(glfs_fd_t* dir, const char* path, mode_t mode, int flags) __THROW;
int glfs_fchownat(glfs_fd_t* dir, const char* path, uid_t uid, gid_t gid, int flags) __THROW;
int glfs_readlinkat(glfs_fd_t* dir, const char* path, char* buf, size_t bufsiz) __THROW;
int glfs_mkdirat(glfs_fd_t* dir, const char* path, mode_t mode) __THROW;
int glfs_mknodat(glfs_fd_t* dir, const char* path, mode_t mode, dev_t dev) __THROW;
int glfs_symlinkat(const char* text, glfs_fd_t* dir, const char* path) __THROW;
int glfs_unlinkat(glfs_fd_t* dir, const char* path, int flags) __THROW;
int glfs_linkat(glfs_fd_t* olddir, const char* oldpath, glfs_fd_t* newdir, const char* newpath,
                int flags) __THROW;
int glfs_renameat(glfs_fd_t* olddir, const char* oldpath, glfs_fd_t* newdir,
                  const char* newpath) __THROW;
int glfs_renameat2(glfs_fd_t* olddir, const char* oldpath, glfs_fd_t* newdir, const char* newpath,
                   int flags) __THROW;

ssize_t glfs_getxattr(glfs_t* fs, const char* path, const char* name, void* value,
                      size_t size) __THROW;
ssize_t glfs_lgetxattr(glfs_t* fs, const char* path, const char* name, void* value,
                       size_t size) __THROW;
ssize_t glfs_fgetxattr(glfs_fd_t* fd, const char* name, void* value, size_t size) __THROW;
ssize_t glfs_listxattr(glfs_t* fs, const char* path, void* value, size_t size) __THROW;
ssize_t glfs_llistxattr(glfs_t* fs, const char* path, void* value, size_t size) __THROW;
ssize_t glfs_flistxattr(glfs_fd_t* fd, void* value, size_t size) __THROW;
int glfs_setxattr(glfs_t* fs, const char* path, const char* name, const void* value, size_t size,
                  int flags) __THROW;
int glfs_lsetxattr(glfs_t* fs, const char* path, const char* name, const void* value, size_t size,
                   int flags) __THROW;
int glfs_fsetxattr(glfs_fd_t* fd, const char* name, const void* value, size_t size,
                   int flags) __THROW;
int glfs_removexattr(glfs_t* fs, const char* path, const char* name) __THROW;
int glfs_lremovexattr(glfs_t* fs, const char* path, const char* name) __THROW;
int glfs_fremovexattr(glfs_fd_t* fd, const char* name) __THROW;

/* --- Directories ----------------------------------------------------------------------------- */

glfs_fd_t* glfs_opendir(glfs_t* fs, const char* path) __THROW;
int glfs_closedir(glfs_fd_t* fd) __THROW;
/* The entry is valid until the next call with this fd. */
struct dirent* glfs_readdir(glfs_fd_t* fd) __THROW;
struct dirent* glfs_readdirplus(glfs_fd_t* fd, struct stat* stat) __THROW;
int glfs_readdir_r(glfs_fd_t* fd, struct dirent* dirent, struct dirent** result) __THROW;
int glfs_readdirplus_r(glfs_fd_t* fd, struct stat* stat, struct dirent* dirent,
                       struct dirent** result) __THROW;
long glfs_telldir(glfs_fd_t* fd) __THROW;
void glfs_seekdir(glfs_fd_t* fd, long offset) __THROW;

/* --- Locks and leases ------------------------------------------------------------------------ */

/* As fcntl(2) with F_GETLK, F_SETLK and F_SETLKW. All files of an instance share one lock owner,
 * unless glfs_fd_set_lkowner gives a file its own (1 to GFAPI_MAX_LOCK_OWNER_LEN bytes). */
int glfs_posix_lock(glfs_fd_t* fd, int cmd, struct flock* flock) __THROW;
int glfs_file_lock(glfs_fd_t* fd, int cmd, struct flock* flock, glfs_lock_mode_t lk_mode) __THROW;
int glfs_fd_set_lkowner(glfs_fd_t* fd, void* data, int len) __THROW;
int glfs_lease(glfs_fd_t* fd, glfs_lease_t* lease, glfs_recall_cbk fn, void* data) __THROW;

__END_DECLS

#endif
