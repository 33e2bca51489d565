/* Byte-range locks: owners, waiting, and who gives them back. */
#include <pthread.h>

#include "capi.h"

static int lock(glfs_fd_t *fd, int command, short type, off_t start, off_t length) {
  struct flock range = {.l_type = type, .l_whence = SEEK_SET, .l_start = start, .l_len = length};
  return glfs_posix_lock(fd, command, &range);
}

static void instances_exclude_each_other(void **state) {
  struct flock range = {.l_type = F_WRLCK, .l_start = 0, .l_len = 5};
  glfs_t *fs = *state, *other = begin();
  char path[PATH_MAX + 1];
  assert_non_null(glfs_getcwd(fs, path, sizeof path));
  assert_ok(glfs_chdir(other, path));
  make_file(fs, "l", "0123456789");
  glfs_fd_t *a = glfs_open(fs, "l", O_RDWR), *same = glfs_open(fs, "l", O_RDWR);
  glfs_fd_t *b = glfs_open(other, "l", O_RDWR);
  assert_ok(lock(a, F_SETLK, F_WRLCK, 0, 10));
  assert_ok(lock(same, F_SETLK, F_WRLCK, 0, 10));
  assert_ok(glfs_close(glfs_open(fs, "l", O_PATH)));
  assert_errno(EAGAIN, lock(b, F_SETLK, F_RDLCK, 9, 1));
  assert_ok(lock(b, F_SETLK, F_WRLCK, 10, 0));
  assert_ok(glfs_posix_lock(b, F_GETLK, &range));
  assert_int_equal(range.l_type, F_WRLCK);
  assert_int_equal(range.l_len, 10);
  assert_ok(lock(a, F_SETLK, F_UNLCK, 0, 5));
  assert_ok(lock(b, F_SETLK, F_WRLCK, 0, 5));
  assert_ok(glfs_close(a)); /* as POSIX has it: all of the owner's */
  assert_ok(lock(b, F_SETLK, F_WRLCK, 5, 5));
  assert_errno(EINVAL, glfs_posix_lock(b, F_SETLK, NULL));
  assert_ok(glfs_fini(other));
  assert_ok(lock(same, F_SETLK, F_WRLCK, 0, 0));
  assert_ok(glfs_close(same));
}

static void files_may_have_owners_of_their_own(void **state) {
  static char long_owner[255] = "a very long owner";
  glfs_t *fs = *state;
  make_file(fs, "o", "");
  glfs_fd_t *a = glfs_open(fs, "o", O_RDWR), *b = glfs_open(fs, "o", O_RDWR);
  assert_errno(EINVAL, glfs_fd_set_lkowner(a, "x", 0));
  assert_ok(glfs_fd_set_lkowner(a, "one", 3));
  assert_ok(glfs_fd_set_lkowner(b, long_owner, sizeof long_owner));
  assert_ok(lock(a, F_SETLK, F_WRLCK, 0, 0));
  assert_errno(EAGAIN, lock(b, F_SETLK, F_WRLCK, 0, 0));
  assert_ok(glfs_close(a));
  assert_ok(lock(b, F_SETLK, F_WRLCK, 0, 0));
  assert_ok(glfs_close(b));
}

static void *wait_for_lock(void *fd) { return (void *)(intptr_t)lock(fd, F_SETLKW, F_WRLCK, 0, 0); }

static void waiting_blocks_nobody_else(void **state) {
  pthread_t waiter;
  struct stat stat;
  void *status;
  glfs_t *fs = *state;
  make_file(fs, "w", "");
  glfs_fd_t *a = glfs_open(fs, "w", O_RDWR), *b = glfs_open(fs, "w", O_RDWR);
  assert_ok(glfs_fd_set_lkowner(b, "other", 5));
  assert_ok(lock(a, F_SETLK, F_WRLCK, 0, 0));
  assert_int_equal(pthread_create(&waiter, NULL, wait_for_lock, b), 0);
  for (int i = 0; i < 50; ++i) assert_ok(glfs_stat(fs, "w", &stat));
  assert_int_equal(pthread_tryjoin_np(waiter, &status), EBUSY);
  assert_ok(lock(a, F_SETLK, F_UNLCK, 0, 0));
  assert_int_equal(pthread_join(waiter, &status), 0);
  assert_null(status);
  assert_ok(glfs_close(a));
  assert_ok(glfs_close(b));
}

int lock_tests(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(instances_exclude_each_other),
      cmocka_unit_test(files_may_have_owners_of_their_own),
      cmocka_unit_test(waiting_blocks_nobody_else),
  };
  return cmocka_run_group_tests_name("lock", tests, group_begins, group_ends);
}
