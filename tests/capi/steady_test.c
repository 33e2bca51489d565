/* Works on an open, locked file while tests/e2e/gfapi_test.py changes the volume, and takes glusterd away. */
#include <time.h>

#include "capi.h"

static int lock_whole(glfs_fd_t *fd) {
  struct flock range = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
  return glfs_posix_lock(fd, F_SETLK, &range);
}

/* Says what went wrong, which the outcome alone does not. */
static void expect(const char *call, long count, long outcome, long wanted) {
  if (outcome != wanted) fail_msg("%s, turn %ld: %ld instead of %ld: %s", call, count, outcome, wanted, strerror(errno));
}

static void open_files_stay_usable(void **state) {
  const char *seconds = getenv("GFAPI_SECONDS");
  const time_t end = time(NULL) + (seconds ? atoi(seconds) : 1);
  char path[PATH_MAX + 1];
  glfs_t *fs = *state;
  assert_non_null(glfs_getcwd(fs, path, sizeof path));
  glfs_fd_t *fd = glfs_creat(fs, "steady", O_RDWR, 0600);
  assert_ok(lock_whole(fd));
  /* A graph switch must not use a closed handle, which the address sanitizer would report. */
  assert_ok(glfs_h_close(glfs_h_lookupat(fs, NULL, "/", NULL, 0)));
  puts("working");
  fflush(stdout);
  long count = 0;
  for (; time(NULL) < end; ++count) {
    long back = -1;
    struct stat stat;
    const off_t offset = (count % 1000) * (off_t)sizeof count;
    expect("pwrite", count, glfs_pwrite(fd, &count, sizeof count, offset, 0, NULL, NULL), sizeof count);
    expect("pread", count, glfs_pread(fd, &back, sizeof back, offset, 0, NULL), sizeof back);
    assert_int_equal(back, count);
    expect("stat", count, glfs_stat(fs, "steady", &stat), 0);
  }
  printf("%ld turns\n", count);
  glfs_t *other = begin();
  assert_ok(glfs_chdir(other, path));
  glfs_fd_t *rival = glfs_open(other, "steady", O_RDWR);
  assert_errno(EAGAIN, lock_whole(rival));
  assert_ok(glfs_close(fd));
  assert_ok(lock_whole(rival));
  assert_ok(glfs_fini(other));
}

int steady_tests(void) {
  const struct CMUnitTest tests[] = {cmocka_unit_test(open_files_stay_usable)};
  return cmocka_run_group_tests_name("steady", tests, group_begins, group_ends);
}
