/* Calls with callbacks. */
#include <semaphore.h>

#include "capi.h"

struct call {
  sem_t done;
  ssize_t ret;
  int error;
  int had_stat;
  off_t size_seen;
};

static void note(glfs_fd_t *fd, ssize_t ret, struct glfs_stat *pre, struct glfs_stat *post, void *data) {
  struct call *call = data;
  struct stat stat;
  (void)pre;
  call->error = errno;
  call->ret = ret;
  call->had_stat = post != NULL;
  /* Callbacks may call whatever they like. */
  call->size_seen = glfs_fstat(fd, &stat) == 0 ? stat.st_size : -1;
  sem_post(&call->done);
}

static struct call *new_call(void) {
  struct call *call = calloc(1, sizeof *call);
  sem_init(&call->done, 0, 0);
  return call;
}

static ssize_t wait_for(struct call *call) {
  while (sem_wait(&call->done) != 0) {
  }
  return call->ret;
}

static void every_call_ends_in_its_callback(void **state) {
  enum { calls = 64, block = 4096 };
  static char out[calls][block], in[calls][block];
  struct call *call[calls];
  glfs_t *fs = *state;
  glfs_fd_t *fd = glfs_creat(fs, "async", O_RDWR, 0600);
  for (int i = 0; i < calls; ++i) {
    memset(out[i], 'a' + i % 26, block);
    call[i] = new_call();
    assert_ok(glfs_pwrite_async(fd, out[i], block, (off_t)i * block, 0, note, call[i]));
    memset(out[i], 0, 1); /* the data was taken */
  }
  for (int i = 0; i < calls; ++i) assert_int_equal(wait_for(call[i]), block);
  for (int i = 0; i < calls; ++i)
    assert_ok(glfs_pread_async(fd, in[i], block, (off_t)i * block, 0, note, call[i]));
  for (int i = 0; i < calls; ++i) {
    assert_int_equal(wait_for(call[i]), block);
    assert_int_equal(call[i]->size_seen, calls * block);
    assert_int_equal(in[i][0], 'a' + i % 26);
    assert_memory_equal(in[i] + 1, out[i] + 1, block - 1);
  }
  assert_ok(glfs_fsync_async(fd, note, call[0]));
  assert_int_equal(wait_for(call[0]), 0);
  assert_ok(glfs_ftruncate_async(fd, 10, note, call[0]));
  assert_int_equal(wait_for(call[0]), 0);
  assert_int_equal(call[0]->size_seen, 10);
  assert_ok(glfs_zerofill_async(fd, 0, 20, note, call[0]));
  assert_int_equal(wait_for(call[0]), 0);
  assert_ok(glfs_discard_async(fd, 0, 20, note, call[0]));
  assert_int_equal(wait_for(call[0]), 0);
  assert_ok(glfs_close(fd));
  for (int i = 0; i < calls; ++i) free(call[i]);
}

static void only_a_partial_last_sector_is_padded(void **state) {
  static char sector[1024];
  struct call *call = new_call();
  const struct iovec all = {sector, 512}, more = {sector, sizeof sector}, part = {sector, 700};
  glfs_t *fs = *state;
  make_file(fs, "short", "0123456789");
  glfs_fd_t *fd = glfs_open(fs, "short", O_RDONLY);
  memset(sector, 'x', sizeof sector);
  assert_ok(glfs_preadv_async(fd, &all, 1, 0, 0, note, call));
  assert_int_equal(wait_for(call), 512);
  assert_memory_equal(sector, "0123456789\0\0", 12);
  assert_int_equal(sector[511], 0);
  assert_ok(glfs_preadv_async(fd, &more, 1, 0, 0, note, call));
  assert_int_equal(wait_for(call), 10);
  assert_ok(glfs_preadv_async(fd, &all, 1, 512, 0, note, call));
  assert_int_equal(wait_for(call), 0);
  assert_ok(glfs_preadv_async(fd, &part, 1, 0, 0, note, call));
  assert_int_equal(wait_for(call), 10);
  assert_ok(glfs_close(fd));
  free(call);
}

static void failures_reach_the_callback(void **state) {
  struct call *call = new_call();
  char byte;
  glfs_t *fs = *state;
  make_file(fs, "readable", "x");
  glfs_fd_t *fd = glfs_open(fs, "readable", O_WRONLY);
  assert_ok(glfs_pread_async(fd, &byte, 1, 0, 0, note, call));
  assert_int_equal(wait_for(call), -1);
  assert_int_equal(call->error, EBADF);
  assert_errno(EINVAL, glfs_pread_async(fd, &byte, 1, -1, 0, note, call));
  assert_errno(EINVAL, glfs_pread_async(fd, &byte, 1, 0, 0, NULL, call));
  assert_ok(glfs_close(fd));
  assert_errno(EBADF, glfs_pread_async(fd, &byte, 1, 0, 0, note, call));
  free(call);
}

enum { chain_length = 3000 };
struct chain {
  sem_t done;
  int left, faults, deepest;
};

/* Asks for the next from inside of the callback: that may be called before the call returns, but not ever deeper. */
static void go_on(glfs_fd_t *fd, ssize_t ret, struct glfs_stat *pre, struct glfs_stat *post, void *data) {
  static __thread int depth;
  struct chain *chain = data;
  (void)pre, (void)post;
  if (++depth > chain->deepest) chain->deepest = depth;
  chain->faults += ret != 1;
  if (--chain->left == 0)
    sem_post(&chain->done);
  else if (glfs_pwrite_async(fd, "x", 1, chain->left, 0, go_on, chain) != 0)
    ++chain->faults; /* After a success, the next callback owns the chain. */
  --depth;
}

static void a_callback_may_ask_for_the_next(void **state) {
  struct chain *chain = calloc(1, sizeof *chain);
  glfs_fd_t *fd = glfs_creat(*state, "chain", O_RDWR, 0600);
  sem_init(&chain->done, 0, 0);
  chain->left = chain_length;
  assert_ok(glfs_pwrite_async(fd, "x", 1, 0, 0, go_on, chain));
  while (sem_wait(&chain->done) != 0) {
  }
  assert_int_equal(chain->faults, 0);
  assert_true(chain->deepest <= 2);
  assert_ok(glfs_close(fd));
  free(chain);
}

static void concurrent_calls_at_the_file_offset_do_not_overlap(void **state) {
  enum { calls = 16, block = 4096 };
  static char blocks[calls][block];
  struct call *call[calls];
  glfs_fd_t *fd = glfs_creat(*state, "queued", O_RDWR | O_SYNC, 0600);
  for (int i = 0; i < calls; ++i) assert_ok(glfs_write_async(fd, blocks[i], block, 0, note, call[i] = new_call()));
  for (int i = 0; i < calls; ++i) assert_int_equal(wait_for(call[i]), block);
  assert_int_equal(glfs_lseek(fd, 0, SEEK_END), sizeof blocks);
  ssize_t total = glfs_lseek(fd, 10000, SEEK_SET);
  for (int i = 0; i < calls; ++i) assert_ok(glfs_read_async(fd, blocks[i], block, 0, note, call[i]));
  for (int i = 0; i < calls; ++i) total += wait_for(call[i]);
  assert_int_equal(total, sizeof blocks);
  assert_int_equal(glfs_lseek(fd, 0, SEEK_CUR), sizeof blocks);
  assert_ok(glfs_close(fd));
  for (int i = 0; i < calls; ++i) free(call[i]);
}

int async_tests(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(every_call_ends_in_its_callback),
      cmocka_unit_test(only_a_partial_last_sector_is_padded),
      cmocka_unit_test(failures_reach_the_callback),
      cmocka_unit_test(a_callback_may_ask_for_the_next),
      cmocka_unit_test(concurrent_calls_at_the_file_offset_do_not_overlap),
  };
  return cmocka_run_group_tests_name("async", tests, group_begins, group_ends);
}
