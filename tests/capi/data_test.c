/* What is written is read: offsets, holes, sizes, copies. */
#include "capi.h"

static void what_is_written_is_read(void **state) {
  char text[16] = {0};
  struct glfs_stat after;
  glfs_t *fs = *state;
  glfs_fd_t *fd = glfs_creat(fs, "plain", O_RDWR, 0600);
  assert_non_null(fd);
  assert_int_equal(glfs_write(fd, "hello", 5, 0), 5);
  assert_int_equal(glfs_pwrite(fd, "J", 1, 0, 0, NULL, NULL), 1);
  assert_int_equal(glfs_write(fd, " world", 6, 0), 6);
  assert_int_equal(glfs_lseek(fd, 0, SEEK_SET), 0);
  assert_int_equal(glfs_read(fd, text, 5, 0), 5);
  assert_string_equal(text, "Jello");
  assert_int_equal(glfs_pread(fd, text, sizeof text, 6, 0, &after), 5);
  assert_memory_equal(text, "world", 5);
  assert_int_equal(after.glfs_st_size, 11);
  assert_int_equal(glfs_read(fd, text, 1, 0), 1);
  assert_int_equal(text[0], ' ');
  assert_int_equal(glfs_pread(fd, text, 1, 11, 0, NULL), 0);
  assert_int_equal(glfs_pread(fd, text, 0, 0, 0, NULL), 0);
  assert_errno(EINVAL, glfs_pread(fd, text, 1, -1, 0, NULL));
  assert_int_equal(glfs_lseek(fd, -2, SEEK_END), 9);
  assert_errno(EINVAL, glfs_lseek(fd, -20, SEEK_CUR));
  assert_ok(glfs_fsync(fd, NULL, NULL));
  assert_ok(glfs_fdatasync(fd, NULL, NULL));
  assert_ok(glfs_close(fd));
  assert_errno(EBADF, glfs_close(fd));
  assert_errno(EBADF, glfs_read(fd, text, 1, 0));
  assert_errno(EBADF, glfs_close(NULL));
}

static void large_data_comes_back_whole(void **state) {
  enum { size = 5 * 1024 * 1024 + 77 };
  glfs_t *fs = *state;
  char *out = malloc(size), *in = calloc(1, size + 10);
  for (int i = 0; i < size; ++i) out[i] = (char)(i * 31 + i / 4096);
  glfs_fd_t *fd = glfs_creat(fs, "large", O_RDWR, 0600);
  const struct iovec parts[] = {{out, 1000}, {out + 1000, 0}, {out + 1000, size - 1000}};
  assert_int_equal(glfs_pwritev(fd, parts, 3, 0, 0), size);
  const struct iovec places[] = {{in, 3}, {in + 3, size + 7}};
  assert_int_equal(glfs_preadv(fd, places, 2, 0, 0), size);
  assert_memory_equal(in, out, size);
  assert_ok(glfs_close(fd));
  free(out);
  free(in);
}

static void opening_follows_open2(void **state) {
  glfs_t *fs = *state;
  make_file(fs, "there", "text");
  assert_ok(glfs_mkdir(fs, "folder", 0755));
  assert_null_errno(ENOENT, glfs_open(fs, "missing", O_RDWR | O_CREAT));
  assert_null_errno(EINVAL, glfs_open(fs, "", O_RDONLY));
  assert_null_errno(EEXIST, glfs_creat(fs, "there", O_RDWR | O_EXCL, 0600));
  assert_null_errno(EISDIR, glfs_open(fs, "folder", O_RDWR));
  assert_null_errno(EISDIR, glfs_creat(fs, "folder", O_RDWR, 0600));
  assert_null_errno(ENOTDIR, glfs_open(fs, "there", O_RDONLY | O_DIRECTORY));
  assert_null_errno(ENOTDIR, glfs_open(fs, "there/x", O_RDONLY));
  assert_null_errno(ENOTDIR, glfs_opendir(fs, "there"));
  glfs_fd_t *fd = glfs_creat(fs, "there", O_RDWR, 0600);
  assert_string_equal(text_of(fs, "there"), "text");
  assert_ok(glfs_close(fd));
  fd = glfs_open(fs, "there", O_WRONLY | O_TRUNC);
  assert_ok(glfs_close(fd));
  assert_string_equal(text_of(fs, "there"), "");
}

static void appends_go_to_the_end(void **state) {
  glfs_t *fs = *state;
  make_file(fs, "log", "one\n");
  glfs_fd_t *a = glfs_open(fs, "log", O_WRONLY | O_APPEND), *b = glfs_open(fs, "log", O_WRONLY | O_APPEND);
  assert_int_equal(glfs_write(a, "two\n", 4, 0), 4);
  assert_int_equal(glfs_write(b, "three\n", 6, 0), 6);
  assert_int_equal(glfs_write(a, "four\n", 5, 0), 5);
  assert_int_equal(glfs_lseek(a, 0, SEEK_CUR), 19);
  assert_ok(glfs_close(a));
  assert_ok(glfs_close(b));
  assert_string_equal(text_of(fs, "log"), "one\ntwo\nthree\nfour\n");
}

static void sizes_change(void **state) {
  char byte = 'x';
  struct stat stat;
  glfs_t *fs = *state;
  glfs_fd_t *fd = glfs_creat(fs, "sized", O_RDWR, 0600);
  assert_ok(glfs_ftruncate(fd, 100000, NULL, NULL));
  assert_int_equal(glfs_pread(fd, &byte, 1, 99999, 0, NULL), 1);
  assert_int_equal(byte, 0);
  assert_ok(glfs_truncate(fs, "sized", 10));
  assert_ok(glfs_fstat(fd, &stat));
  assert_int_equal(stat.st_size, 10);
  assert_ok(glfs_fallocate(fd, 1, 0, 65536));
  assert_ok(glfs_fstat(fd, &stat));
  assert_int_equal(stat.st_size, 10);
  assert_ok(glfs_fallocate(fd, 0, 0, 65536));
  assert_ok(glfs_fstat(fd, &stat));
  assert_int_equal(stat.st_size, 65536);
  assert_ok(glfs_zerofill(fd, 60000, 40000));
  assert_ok(glfs_fstat(fd, &stat));
  assert_int_equal(stat.st_size, 100000);
  assert_errno(EINVAL, glfs_ftruncate(fd, -1, NULL, NULL));
  assert_ok(glfs_close(fd));
}

static void holes_are_found(void **state) {
  static char block[65536];
  glfs_t *fs = *state;
  glfs_fd_t *fd = glfs_creat(fs, "sparse", O_RDWR, 0600);
  memset(block, 'd', sizeof block);
  assert_int_equal(glfs_pwrite(fd, block, sizeof block, 1 << 20, 0, NULL, NULL), sizeof block);
  assert_ok(glfs_ftruncate(fd, 4 << 20, NULL, NULL));
  assert_int_equal(glfs_lseek(fd, 0, SEEK_DATA), 1 << 20);
  assert_int_equal(glfs_lseek(fd, 1 << 20, SEEK_HOLE), (1 << 20) + (int)sizeof block);
  assert_errno(ENXIO, glfs_lseek(fd, 4 << 20, SEEK_DATA));
  assert_ok(glfs_discard(fd, 1 << 20, sizeof block));
  assert_errno(ENXIO, glfs_lseek(fd, 0, SEEK_DATA));
  assert_ok(glfs_close(fd));
}

static void ranges_are_copied(void **state) {
  off_t from = 2, to = 1;
  glfs_t *fs = *state;
  make_file(fs, "source", "abcdefgh");
  make_file(fs, "sink", "12345678");
  glfs_fd_t *a = glfs_open(fs, "source", O_RDONLY), *b = glfs_open(fs, "sink", O_RDWR);
  assert_int_equal(glfs_copy_file_range(a, &from, b, &to, 3, 0, NULL, NULL, NULL), 3);
  assert_int_equal(from, 5);
  assert_int_equal(to, 4);
  assert_int_equal(glfs_copy_file_range(a, NULL, b, NULL, 1, 0, NULL, NULL, NULL), 1);
  assert_int_equal(glfs_lseek(a, 0, SEEK_CUR), 1);
  assert_ok(glfs_close(a));
  assert_ok(glfs_close(b));
  assert_string_equal(text_of(fs, "sink"), "acde5678");
}

static void a_duplicate_has_its_own_offset(void **state) {
  char byte;
  glfs_t *fs = *state;
  make_file(fs, "twice", "ab");
  glfs_fd_t *fd = glfs_open(fs, "twice", O_RDONLY);
  assert_int_equal(glfs_lseek(fd, 1, SEEK_SET), 1);
  glfs_fd_t *other = glfs_dup(fd);
  assert_non_null(other);
  assert_ptr_equal(glfs_from_glfd(other), fs);
  assert_ok(glfs_close(fd));
  assert_int_equal(glfs_read(other, &byte, 1, 0), 1);
  assert_int_equal(byte, 'a');
  assert_ok(glfs_close(other));
}

static void changes_of_ranges_follow_the_open_flags(void **state) {
  glfs_t *fs = *state;
  make_file(fs, "kept", "data");
  glfs_fd_t *path = glfs_open(fs, "kept", O_PATH), *log = glfs_open(fs, "kept", O_RDWR | O_APPEND);
  assert_errno(EBADF, glfs_ftruncate(path, 0, NULL, NULL));
  assert_errno(EBADF, glfs_discard(path, 0, 4));
  const int is_zeroed = glfs_zerofill(log, 2, 2) == 0; /* not every file system can do it */
  assert_true(is_zeroed || errno == EOPNOTSUPP);
  assert_string_equal(text_of(fs, "kept"), is_zeroed ? "da" : "data");
  assert_int_equal(glfs_lseek(log, 0, SEEK_END), 4);
  assert_ok(glfs_close(path));
  assert_ok(glfs_close(log));
}

int data_tests(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(what_is_written_is_read), cmocka_unit_test(large_data_comes_back_whole),
      cmocka_unit_test(opening_follows_open2),   cmocka_unit_test(appends_go_to_the_end),
      cmocka_unit_test(sizes_change),            cmocka_unit_test(holes_are_found),
      cmocka_unit_test(ranges_are_copied),       cmocka_unit_test(a_duplicate_has_its_own_offset),
      cmocka_unit_test(changes_of_ranges_follow_the_open_flags),
  };
  return cmocka_run_group_tests_name("data", tests, group_begins, group_ends);
}
