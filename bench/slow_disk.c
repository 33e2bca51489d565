// Serves an image through FUSE with the delays of a disk, for a loop device to use.
//
//   slow_disk IMAGE MOUNT_POINT SEEK_US FLUSH_US MB_PER_S
//
// The disk serves one request at a time. It has a write cache, so only reads pay for a seek, and a
// flush of an empty cache takes no time. The program prints a line when it is ready.
#define FUSE_USE_VERSION 31
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

enum { track_bytes = 1 << 20, shortest_sleep_us = 500 };

static struct {
  int image;
  long seek_us, flush_us, bytes_per_us;
  long unslept_us;
  off_t end_of_last_read;
  bool has_cached_writes;
} disk;

static void delay(long time_us) {
  disk.unslept_us += time_us;
  if (disk.unslept_us >= shortest_sleep_us) {
    usleep(disk.unslept_us);
    disk.unslept_us = 0;
  }
}

static int reply_for(ssize_t result) { return result < 0 ? -errno : (int)result; }

static void* on_init(struct fuse_conn_info*, struct fuse_config* config) {
  config->direct_io = 1;
  return NULL;
}

static int on_getattr(const char*, struct stat* attributes, struct fuse_file_info*) {
  return reply_for(fstat(disk.image, attributes));
}

static int on_read(const char*, char* buffer, size_t size, off_t offset, struct fuse_file_info*) {
  const off_t gap = offset - disk.end_of_last_read;
  if (gap < 0 || gap > track_bytes) delay(disk.seek_us);
  delay(size / disk.bytes_per_us);
  disk.end_of_last_read = offset + size;
  return reply_for(pread(disk.image, buffer, size, offset));
}

static int on_write(const char*, const char* buffer, size_t size, off_t offset,
                    struct fuse_file_info*) {
  delay(size / disk.bytes_per_us);
  disk.has_cached_writes = true;
  return reply_for(pwrite(disk.image, buffer, size, offset));
}

static int on_fsync(const char*, int, struct fuse_file_info*) {
  if (disk.has_cached_writes) delay(disk.flush_us);
  disk.has_cached_writes = false;
  return 0;
}

int main(int argc, char** argv) {
  if (argc != 6 || atol(argv[5]) <= 0)
    errx(2, "usage: slow_disk IMAGE MOUNT_POINT SEEK_US FLUSH_US MB_PER_S");
  disk.image = open(argv[1], O_RDWR);
  if (disk.image < 0) err(1, "cannot open %s", argv[1]);
  disk.seek_us = atol(argv[3]);
  disk.flush_us = atol(argv[4]);
  disk.bytes_per_us = atol(argv[5]);

  static const struct fuse_operations operations = {.init = on_init,
                                                    .getattr = on_getattr,
                                                    .read = on_read,
                                                    .write = on_write,
                                                    .fsync = on_fsync};
  struct fuse_args arguments = FUSE_ARGS_INIT(1, argv);
  struct fuse* session = fuse_new(&arguments, &operations, sizeof operations, NULL);
  if (session == NULL || fuse_mount(session, argv[2]) != 0) errx(1, "cannot mount %s", argv[2]);
  // The last process of a namespace unmounts its file systems. If this process had to unmount the
  // one on its own disk, it would wait for itself for ever.
  if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
    err(1, "cannot leave the mount namespace");
  puts("ready");
  fflush(stdout);
  return fuse_loop(session) != 0;
}
