/* libgfapi: access by handle, for file servers that do not use paths, and upcalls. */
#ifndef ASHLAR_GLFS_HANDLES_H
#define ASHLAR_GLFS_HANDLES_H

#include <inttypes.h>
#include <sys/acl.h>

#include "glfs.h"

__BEGIN_DECLS

#define GFAPI_HANDLE_LENGTH 16
#define GFAPI_MAX_LOCK_OWNER_LEN 255

#define GFAPI_SET_ATTR_MODE 0x1
#define GFAPI_SET_ATTR_UID 0x2
#define GFAPI_SET_ATTR_GID 0x4
#define GFAPI_SET_ATTR_SIZE 0x8
#define GFAPI_SET_ATTR_ATIME 0x10
#define GFAPI_SET_ATTR_MTIME 0x20

/* A handle of a file system object, independent of its names. Release each handle that a
 * function returns with glfs_h_close. */
typedef struct glfs_object glfs_object_t;

/* --- Objects --------------------------------------------------------------------------------- */

/* If `parent` is NULL, the path begins at the root. `stat` may be NULL in all of these. */
glfs_object_t* glfs_h_lookupat(glfs_t* fs, glfs_object_t* parent, const char* path,
                               struct stat* stat, int follow) __THROW;
glfs_object_t* glfs_h_creat(glfs_t* fs, glfs_object_t* parent, const char* path, int flags,
                            mode_t mode, struct stat* sb) __THROW;
glfs_object_t* glfs_h_creat_open(glfs_t* fs, glfs_object_t* parent, const char* path, int flags,
                                 mode_t mode, struct stat* sb, glfs_fd_t** out_fd) __THROW;
glfs_object_t* glfs_h_mkdir(glfs_t* fs, glfs_object_t* parent, const char* path, mode_t flags,
                            struct stat* sb) __THROW;
glfs_object_t* glfs_h_mknod(glfs_t* fs, glfs_object_t* parent, const char* path, mode_t mode,
                            dev_t dev, struct stat* sb) __THROW;
glfs_object_t* glfs_h_symlink(glfs_t* fs, glfs_object_t* parent, const char* name, const char* data,
                              struct stat* stat) __THROW;
/* Removes a file or an empty directory. */
int glfs_h_unlink(glfs_t* fs, glfs_object_t* parent, const char* path) __THROW;
int glfs_h_link(glfs_t* fs, glfs_object_t* linktgt, glfs_object_t* parent,
                const char* name) __THROW;
int glfs_h_rename(glfs_t* fs, glfs_object_t* olddir, const char* oldname, glfs_object_t* newdir,
                  const char* newname) __THROW;
/* Renames a file if `newname` still leads to `expected`, and otherwise fails with ESTALE. If
 * `expected` is null, the name must be free, or the call fails with EEXIST. Directories give
 * EISDIR, and bricks that are too old EOPNOTSUPP. After ENOTCONN or EIO, look the name up to learn
 * the outcome. GlusterFS's library lacks this function; test for it with GLFS_HAVE_H_REPLACE. */
#define GLFS_HAVE_H_REPLACE 1
int glfs_h_replace(glfs_t* fs, glfs_object_t* olddir, const char* oldname, glfs_object_t* newdir,
                   const char* newname, glfs_object_t* expected) __THROW;
int glfs_h_close(glfs_object_t* object) __THROW;
glfs_object_t* glfs_object_copy(glfs_object_t* src) __THROW;

/* Copies the object's gfid: 16 bytes that never change and are the same on all clients. */
ssize_t glfs_h_extract_handle(glfs_object_t* object, unsigned char* handle, int len) __THROW;
glfs_object_t* glfs_h_create_from_handle(glfs_t* fs, unsigned char* handle, int len,
                                         struct stat* stat) __THROW;

int glfs_h_stat(glfs_t* fs, glfs_object_t* object, struct stat* stat) __THROW;
int glfs_h_getattrs(glfs_t* fs, glfs_object_t* object, struct stat* stat) __THROW;
int glfs_h_setattrs(glfs_t* fs, glfs_object_t* object, struct stat* sb, int valid) __THROW;
int glfs_h_truncate(glfs_t* fs, glfs_object_t* object, off_t offset) __THROW;
int glfs_h_access(glfs_t* fs, glfs_object_t* object, int mask) __THROW;
int glfs_h_statfs(glfs_t* fs, glfs_object_t* object, struct statvfs* stat) __THROW;
int glfs_h_readlink(glfs_t* fs, glfs_object_t* object, char* buf, size_t bufsiz) __THROW;
/* If `name` is NULL, lists the names of the xattrs. */
int glfs_h_getxattrs(glfs_t* fs, glfs_object_t* object, const char* name, void* value,
                     size_t size) __THROW;
int glfs_h_setxattrs(glfs_t* fs, glfs_object_t* object, const char* name, const void* value,
                     size_t size, int flags) __THROW;
int glfs_h_removexattrs(glfs_t* fs, glfs_object_t* object, const char* name) __THROW;
acl_t glfs_h_acl_get(glfs_t* fs, glfs_object_t* object, const acl_type_t type) __THROW;
int glfs_h_acl_set(glfs_t* fs, glfs_object_t* object, const acl_type_t type,
                   const acl_t acl) __THROW;

glfs_fd_t* glfs_h_open(glfs_t* fs, glfs_object_t* object, int flags) __THROW;
glfs_fd_t* glfs_h_opendir(glfs_t* fs, glfs_object_t* object) __THROW;
/* Read and write without opening the file. */
ssize_t glfs_h_anonymous_read(glfs_t* fs, glfs_object_t* object, const void* buf, size_t count,
                              off_t offset) __THROW;
size_t glfs_h_anonymous_write(glfs_t* fs, glfs_object_t* object, const void* buf, size_t count,
                              off_t offset) __THROW;
int glfs_h_lease(glfs_t* fs, glfs_object_t* object, glfs_lease_t* lease) __THROW;

/* --- Directories with attributes and objects ------------------------------------------------- */

#define GFAPI_XREADDIRP_NULL 0x0
#define GFAPI_XREADDIRP_STAT 0x1
#define GFAPI_XREADDIRP_HANDLE 0x2

/* The attributes and the handle of an entry. Release it with glfs_free. */
typedef struct glfs_xreaddirp_stat glfs_xreaddirp_stat_t;

/* Returns the flags (GFAPI_XREADDIRP_...) that were satisfied. At the end of the directory,
 * returns 0 and sets *res to NULL. */
int glfs_xreaddirplus_r(glfs_fd_t* fd, uint32_t flags, glfs_xreaddirp_stat_t** xstat,
                        struct dirent* ext, struct dirent** res) __THROW;
/* The results are valid as long as `xstat`. Use glfs_object_copy to keep a handle. */
struct stat* glfs_xreaddirplus_get_stat(glfs_xreaddirp_stat_t* xstat) __THROW;
glfs_object_t* glfs_xreaddirplus_get_object(glfs_xreaddirp_stat_t* xstat) __THROW;

/* --- Upcalls: changes by other clients ------------------------------------------------------- */

typedef struct glfs_upcall glfs_upcall_t;
typedef struct glfs_upcall_inode glfs_upcall_inode_t;
typedef struct glfs_upcall_lease glfs_upcall_lease_t;

typedef enum glfs_upcall_reason {
  GLFS_UPCALL_EVENT_NULL = 0,
  GLFS_UPCALL_INODE_INVALIDATE = 1,
  GLFS_UPCALL_RECALL_LEASE = 2
} glfs_upcall_reason_t;

/* The flags that say what has changed in an inode. */
#define GFAPI_UP_NLINK 0x1
#define GFAPI_UP_MODE 0x2
#define GFAPI_UP_OWN 0x4
#define GFAPI_UP_SIZE 0x8
#define GFAPI_UP_TIMES 0x10
#define GFAPI_UP_ATIME 0x20
#define GFAPI_UP_PERM 0x40
#define GFAPI_UP_RENAME 0x80
#define GFAPI_UP_FORGET 0x100
#define GFAPI_UP_PARENT_TIMES 0x200

/* The events for glfs_upcall_register. */
#define GLFS_EVENT_INODE_INVALIDATE 0x1u
#define GLFS_EVENT_RECALL_LEASE 0x2u
#define GLFS_EVENT_ANY 0xffffffffu

/* The callback owns the upcall and must release it with glfs_free. */
typedef void (*glfs_upcall_cbk)(glfs_upcall_t* up_arg, void* data);

/* Add or remove events. An instance has one callback: the one registered last. */
int glfs_upcall_register(glfs_t* fs, uint32_t event_list, glfs_upcall_cbk cbk, void* data) __THROW;
int glfs_upcall_unregister(glfs_t* fs, uint32_t event_list) __THROW;
/* For programs without a callback. Sets *up_arg to NULL if no upcall is queued. */
int glfs_h_poll_upcall(glfs_t* fs, glfs_upcall_t** up_arg) __THROW;

glfs_t* glfs_upcall_get_fs(glfs_upcall_t* arg) __THROW;
glfs_upcall_reason_t glfs_upcall_get_reason(glfs_upcall_t* arg) __THROW;
/* Returns a glfs_upcall_inode_t or a glfs_upcall_lease_t, depending on the reason. It is valid
 * as long as `arg`, and so are the results of the following functions. */
void* glfs_upcall_get_event(glfs_upcall_t* arg) __THROW;

glfs_object_t* glfs_upcall_inode_get_object(glfs_upcall_inode_t* arg) __THROW;
uint64_t glfs_upcall_inode_get_flags(glfs_upcall_inode_t* arg) __THROW;
struct stat* glfs_upcall_inode_get_stat(glfs_upcall_inode_t* arg) __THROW;
uint64_t glfs_upcall_inode_get_expire(glfs_upcall_inode_t* arg) __THROW;
glfs_object_t* glfs_upcall_inode_get_pobject(glfs_upcall_inode_t* arg) __THROW;
struct stat* glfs_upcall_inode_get_pstat(glfs_upcall_inode_t* arg) __THROW;
glfs_object_t* glfs_upcall_inode_get_oldpobject(glfs_upcall_inode_t* arg) __THROW;
struct stat* glfs_upcall_inode_get_oldpstat(glfs_upcall_inode_t* arg) __THROW;

glfs_object_t* glfs_upcall_lease_get_object(glfs_upcall_lease_t* arg) __THROW;
uint32_t glfs_upcall_lease_get_lease_type(glfs_upcall_lease_t* arg) __THROW;

__END_DECLS

#endif
