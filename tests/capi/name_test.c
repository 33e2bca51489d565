/* Names, links, directories, the working directory. */
#include "capi.h"

static void names_come_and_go(void **state) {
  struct stat stat;
  glfs_t *fs = *state;
  make_file(fs, "file", "1");
  assert_ok(glfs_mkdir(fs, "dir", 0750));
  assert_errno(EEXIST, glfs_mkdir(fs, "dir", 0755));
  assert_errno(EEXIST, glfs_mkdir(fs, "/", 0755));
  assert_errno(ENOENT, glfs_mkdir(fs, "no/dir", 0755));
  assert_ok(glfs_stat(fs, "dir", &stat));
  assert_int_equal(stat.st_mode, S_IFDIR | 0750);
  assert_ok(glfs_rename(fs, "file", "dir/moved"));
  assert_errno(ENOENT, glfs_stat(fs, "file", &stat));
  assert_string_equal(text_of(fs, "dir//moved"), "1");
  assert_ok(glfs_link(fs, "dir/moved", "second"));
  assert_ok(glfs_stat(fs, "second", &stat));
  assert_int_equal(stat.st_nlink, 2);
  assert_errno(EEXIST, glfs_link(fs, "dir/moved", "second"));
  assert_errno(EISDIR, glfs_link(fs, "dir", "third"));
  assert_errno(ENOTEMPTY, glfs_rmdir(fs, "dir"));
  assert_errno(ENOTDIR, glfs_rmdir(fs, "second"));
  assert_errno(EISDIR, glfs_unlink(fs, "dir"));
  assert_ok(glfs_unlink(fs, "dir/moved"));
  assert_ok(glfs_rmdir(fs, "dir"));
  assert_errno(ENOENT, glfs_rmdir(fs, "dir"));
  assert_ok(glfs_mknod(fs, "pipe", S_IFIFO | 0600, 0));
  assert_ok(glfs_lstat(fs, "pipe", &stat));
  assert_true(S_ISFIFO(stat.st_mode));
  assert_null_errno(EINVAL, glfs_open(fs, "pipe", O_RDONLY));
  char name[300];
  memset(name, 'n', sizeof name);
  name[299] = '\0';
  assert_errno(ENAMETOOLONG, glfs_mkdir(fs, name, 0755));
}

static void links_are_followed(void **state) {
  char text[16] = {0};
  struct stat stat;
  glfs_t *fs = *state;
  assert_ok(glfs_mkdir(fs, "real", 0755));
  make_file(fs, "real/leaf", "leaf");
  assert_ok(glfs_symlink(fs, "real", "alias"));
  assert_ok(glfs_symlink(fs, "alias/leaf", "short"));
  assert_string_equal(text_of(fs, "short"), "leaf");
  assert_string_equal(text_of(fs, "alias/../real/./leaf"), "leaf");
  assert_ok(glfs_lstat(fs, "short", &stat));
  assert_true(S_ISLNK(stat.st_mode));
  assert_int_equal(glfs_readlink(fs, "short", text, sizeof text), 10);
  assert_memory_equal(text, "alias/leaf", 10);
  assert_int_equal(glfs_readlink(fs, "short", text, 3), 3);
  assert_errno(EINVAL, glfs_readlink(fs, "real", text, 3));
  assert_ok(glfs_symlink(fs, "loop2", "loop1"));
  assert_ok(glfs_symlink(fs, "loop1", "loop2"));
  assert_errno(ELOOP, glfs_stat(fs, "loop1", &stat));
  assert_ok(glfs_symlink(fs, "real/made", "dangling"));
  assert_errno(ENOENT, glfs_stat(fs, "dangling", &stat));
  make_file(fs, "dangling", "through");
  assert_string_equal(text_of(fs, "real/made"), "through");
  assert_null_errno(EEXIST, glfs_creat(fs, "dangling", O_RDWR | O_EXCL, 0600));
}

static void the_working_directory_is_the_instances(void **state) {
  char path[PATH_MAX + 1], home[PATH_MAX + 1], again[PATH_MAX + 1];
  glfs_t *fs = *state;
  assert_non_null(glfs_getcwd(fs, home, sizeof home));
  assert_ok(glfs_mkdir(fs, "w", 0755));
  assert_ok(glfs_mkdir(fs, "w/x", 0755));
  assert_ok(glfs_symlink(fs, "w/x", "to-x"));
  assert_ok(glfs_chdir(fs, "to-x"));
  snprintf(path, sizeof path, "%.100s/w/x", home);
  assert_string_equal(glfs_getcwd(fs, again, sizeof again), path);
  assert_null_errno(ERANGE, glfs_getcwd(fs, again, 5));
  make_file(fs, "here", "h");
  assert_ok(glfs_chdir(fs, ".."));
  assert_string_equal(text_of(fs, "x/here"), "h");
  glfs_fd_t *fd = glfs_opendir(fs, "x");
  assert_ok(glfs_fchdir(fd));
  assert_ok(glfs_closedir(fd));
  assert_string_equal(glfs_getcwd(fs, again, sizeof again), path);
  assert_errno(ENOTDIR, glfs_chdir(fs, "here"));
  assert_ok(glfs_rename(fs, "../x", "../../moved"));
  assert_string_equal(strrchr(glfs_getcwd(fs, again, sizeof again), '/'), "/moved");
  assert_ok(glfs_rename(fs, "../moved", "../w/x"));
  assert_ok(glfs_chdir(fs, home));
  char *real = glfs_realpath(fs, "to-x/../x/here", NULL);
  snprintf(path, sizeof path, "%.100s/w/x/here", home);
  assert_string_equal(real, path);
  glfs_free(real);
  assert_null_errno(ENOENT, glfs_realpath(fs, "nowhere", again));
}

static void listings_are_complete(void **state) {
  enum { files = 500 };
  char name[32], seen[files] = {0};
  struct dirent entry, *result;
  struct stat stat;
  long half = 0;
  int count = 0, dots = 0;
  glfs_t *fs = *state;
  assert_ok(glfs_mkdir(fs, "many", 0755));
  for (int i = 0; i < files; ++i) {
    snprintf(name, sizeof name, "many/%d", i);
    make_file(fs, name, "12345");
  }
  glfs_fd_t *fd = glfs_opendir(fs, "many");
  while (assert_ok(glfs_readdirplus_r(fd, &stat, &entry, &result)), result) {
    if (entry.d_name[0] == '.') {
      ++dots;
      assert_true(S_ISDIR(stat.st_mode));
      continue;
    }
    const int number = atoi(entry.d_name);
    assert_int_equal(seen[number]++, 0);
    assert_int_equal(stat.st_size, 5);
    assert_int_equal(entry.d_type, DT_REG);
    if (++count == files / 2) half = glfs_telldir(fd);
  }
  assert_int_equal(count, files);
  assert_int_equal(dots, 2);
  glfs_seekdir(fd, half);
  for (count = 0; glfs_readdir(fd); ++count) {
  }
  assert_int_equal(errno, 0);
  assert_true(count >= files / 2 && count <= files / 2 + 2);
  glfs_seekdir(fd, 0);
  assert_non_null(glfs_readdirplus(fd, &stat));
  assert_ok(glfs_closedir(fd));
}

/* The kernel rejects these renames before they reach a mount. */
static void renames_along_one_path_fail(void **state) {
  glfs_t *fs = *state;
  assert_ok(glfs_mkdir(fs, "top", 0755));
  assert_ok(glfs_mkdir(fs, "top/middle", 0755));
  assert_ok(glfs_mkdir(fs, "top/middle/low", 0755));
  make_file(fs, "top/file", "1");
  assert_errno(ENOTEMPTY, glfs_rename(fs, "top/middle", "top"));
  assert_errno(ENOTEMPTY, glfs_rename(fs, "top/middle/low", "top"));
  assert_errno(EINVAL, glfs_rename(fs, "top", "top/new"));
  assert_errno(EINVAL, glfs_rename(fs, "top/middle", "top/middle/low"));
  assert_int_equal(glfs_rename(fs, "top/file", "top"), -1);
  assert_true(errno == ENOTEMPTY || errno == EISDIR);
  assert_string_equal(text_of(fs, "top/file"), "1");
  assert_ok(glfs_rmdir(fs, "top/middle/low"));
}

int name_tests(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(names_come_and_go),
      cmocka_unit_test(renames_along_one_path_fail),
      cmocka_unit_test(links_are_followed),
      cmocka_unit_test(the_working_directory_is_the_instances),
      cmocka_unit_test(listings_are_complete),
  };
  return cmocka_run_group_tests_name("name", tests, group_begins, group_ends);
}
