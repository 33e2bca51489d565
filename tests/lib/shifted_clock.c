// For LD_PRELOAD: adds a number of seconds to the wall clock. The number is in the file that
// CLOCK_SHIFT_FILE names, as 8 bytes, and may change while the process runs.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static int (*real_clock_gettime)(clockid_t, struct timespec*);
static const volatile int64_t* shift_s;

__attribute__((constructor)) static void map_shift(void) {
  const int fd = open(getenv("CLOCK_SHIFT_FILE"), O_RDONLY | O_CLOEXEC);
  const void* mapped = mmap(NULL, sizeof *shift_s, PROT_READ, MAP_SHARED, fd, 0);
  if (mapped != MAP_FAILED) shift_s = mapped;
  close(fd);
}

int clock_gettime(clockid_t clock, struct timespec* time) {
  if (!real_clock_gettime) real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
  const int status = real_clock_gettime(clock, time);
  if (shift_s && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
    time->tv_sec += *shift_s;
  return status;
}
