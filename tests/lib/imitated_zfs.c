// A preloaded library that makes XFS look like ZFS. Files never show allocated blocks,
// and each call that would commit a ZFS pool adds a line to the file COMMITS.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

static void record_commit(const char* call) {
  const int log = open(COMMITS, O_WRONLY | O_APPEND | O_CLOEXEC);
  dprintf(log, "%s\n", call);
  close(log);
}

int fstatfs64(int fd, struct statfs64* disk) {
  const int outcome = REAL(fstatfs64)(fd, disk);
  disk->f_type = 0x2fc12fc1;
  return outcome;
}

struct mntent* getmntent_r(FILE* table, struct mntent* entry, char* buffer, int size) {
  if (!REAL(getmntent_r)(table, entry, buffer, size)) return NULL;
  if (strcmp(entry->mnt_type, "xfs") == 0) {
    entry->mnt_type = "zfs";
    entry->mnt_fsname = "tank/bricks";
  }
  return entry;
}

int fstat64(int fd, struct stat64* st) {
  const int outcome = REAL(fstat64)(fd, st);
  st->st_blocks = 1;
  return outcome;
}

off64_t lseek64(int fd, off64_t offset, int whence) {
  if (whence == SEEK_DATA || whence == SEEK_HOLE) record_commit("lseek");
  return REAL(lseek64)(fd, offset, whence);
}

int linkat(int from_directory, const char* from, int to_directory, const char* to, int flags) {
  if (flags & AT_EMPTY_PATH) record_commit("linkat");
  return REAL(linkat)(from_directory, from, to_directory, to, flags);
}
