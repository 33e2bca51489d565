// A preloaded library that imitates a lost wake-up of btrfs's transaction thread: while the file
// TRIGGER exists, BTRFS_IOC_START_SYNC waits for another commit. That commit removes the file.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <linux/btrfs.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <unistd.h>

int ioctl(int fd, unsigned long request, ...) {
  va_list arguments;
  va_start(arguments, request);
  void* const argument = va_arg(arguments, void*);
  va_end(arguments);
  if (request == BTRFS_IOC_SYNC) unlink(TRIGGER);
  for (int waited_ms = 0; request == BTRFS_IOC_START_SYNC && waited_ms < 30000; waited_ms += 10) {
    if (access(TRIGGER, F_OK) != 0) break;
    usleep(10000);
  }
  return ((__typeof__(&ioctl))dlsym(RTLD_NEXT, "ioctl"))(fd, request, argument);
}
