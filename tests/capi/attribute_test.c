/* Attributes, extended attributes, and who asks. */
#include <sys/xattr.h>

#include "capi.h"

static void attributes_are_set(void **state) {
  struct stat stat;
  struct glfs_stat wanted = {.glfs_st_mask = GLFS_STAT_MODE | GLFS_STAT_SIZE, .glfs_st_mode = 0604, .glfs_st_size = 1};
  const struct timespec times[2] = {{11, 12}, {13, 14}}, now[2] = {{0, UTIME_OMIT}, {0, UTIME_NOW}};
  glfs_t *fs = *state;
  make_file(fs, "f", "123");
  assert_ok(glfs_chmod(fs, "f", 0640));
  assert_ok(glfs_chown(fs, "f", 12, 34));
  assert_ok(glfs_chown(fs, "f", (uid_t)-1, 35));
  assert_ok(glfs_utimens(fs, "f", times));
  assert_ok(glfs_stat(fs, "f", &stat));
  assert_int_equal(stat.st_mode, S_IFREG | 0640);
  assert_int_equal(stat.st_uid, 12);
  assert_int_equal(stat.st_gid, 35);
  assert_int_equal(stat.st_atim.tv_sec, 11);
  assert_int_equal(stat.st_mtim.tv_nsec, 14);
  assert_ok(glfs_utimens(fs, "f", now));
  assert_ok(glfs_stat(fs, "f", &stat));
  assert_int_equal(stat.st_atim.tv_sec, 11);
  assert_true(stat.st_mtim.tv_sec > 1000000000);
  assert_ok(glfs_setattr(fs, "f", &wanted, 1));
  assert_ok(glfs_stat(fs, "f", &stat));
  assert_int_equal(stat.st_mode, S_IFREG | 0604);
  assert_int_equal(stat.st_size, 1);
  assert_errno(EINVAL, glfs_utimens(fs, "f", NULL));
}

static void paths_start_at_an_open_directory(void **state) {
  struct stat stat;
  char text[8];
  glfs_t *fs = *state;
  assert_ok(glfs_mkdir(fs, "at", 0755));
  glfs_fd_t *dir = glfs_open(fs, "at", O_PATH | O_DIRECTORY);
  assert_ok(glfs_mkdirat(dir, "sub", 0700));
  glfs_fd_t *sub = glfs_openat(dir, "sub", O_RDONLY, 0), *file = glfs_openat(dir, "f", O_CREAT | O_EXCL | O_RDWR, 0640);
  assert_true(sub && file);
  assert_int_equal(glfs_write(file, "abc", 3, 0), 3);
  assert_true(!glfs_openat(dir, "f", O_CREAT | O_EXCL, 0) && errno == EEXIST);
  assert_errno(ENOTDIR, glfs_mkdirat(file, "x", 0700));
  assert_ok(glfs_symlinkat("../f", sub, "link"));
  assert_int_equal(glfs_readlinkat(dir, "sub/link", text, sizeof text), 4);
  assert_ok(glfs_fchmodat(sub, "link", 0604, 0));
  assert_ok(glfs_fchownat(sub, "link", 12, 34, AT_SYMLINK_NOFOLLOW));
  assert_ok(glfs_fstatat(sub, "link", &stat, AT_SYMLINK_NOFOLLOW));
  assert_true(S_ISLNK(stat.st_mode) && stat.st_uid == 12);
  assert_ok(glfs_linkat(sub, "link", dir, "second", AT_SYMLINK_FOLLOW));
  assert_ok(glfs_fstatat(file, "", &stat, AT_EMPTY_PATH));
  assert_true(stat.st_mode == (S_IFREG | 0604) && stat.st_uid == 0 && stat.st_nlink == 2);
  assert_errno(EINVAL, glfs_renameat2(dir, "second", sub, "third", 1));
  assert_ok(glfs_renameat2(dir, "second", sub, "third", 0));
  assert_string_equal(text_of(fs, "at/sub/third"), "abc");
  assert_ok(glfs_mknodat(dir, "pipe", S_IFIFO | 0600, 0));
  assert_ok(glfs_faccessat(dir, "pipe", R_OK, AT_EACCESS));
  assert_errno(ENOENT, glfs_faccessat(dir, "/pipe", F_OK, 0));
  assert_errno(ENOTEMPTY, glfs_unlinkat(dir, "sub", AT_REMOVEDIR));
  assert_ok(glfs_unlinkat(sub, "third", 0));
  assert_ok(glfs_unlinkat(sub, "link", 0));
  assert_ok(glfs_close(sub));
  assert_ok(glfs_unlinkat(dir, "sub", AT_REMOVEDIR));
  assert_ok(glfs_close(file));
  assert_ok(glfs_close(dir));
  assert_errno(EBADF, glfs_unlinkat(dir, "f", 0));
}

static void directories_have_descriptors(void **state) {
  struct stat stat;
  char value[8];
  const struct timespec times[2] = {{11, 12}, {13, 14}};
  glfs_t *fs = *state;
  assert_ok(glfs_mkdir(fs, "d", 0755));
  glfs_fd_t *fd = glfs_open(fs, "d", O_RDONLY);
  assert_non_null(fd);
  assert_ok(glfs_fchmod(fd, 0700));
  assert_ok(glfs_futimens(fd, times));
  assert_ok(glfs_fstat(fd, &stat));
  assert_int_equal(stat.st_mode, S_IFDIR | 0700);
  assert_int_equal(stat.st_mtim.tv_sec, 13);
  assert_ok(glfs_fsync(fd, NULL, NULL));
  assert_ok(glfs_fsetxattr(fd, "user.x", "abc", 3, 0));
  assert_int_equal(glfs_fgetxattr(fd, "user.x", value, sizeof value), 3);
  assert_ok(glfs_fremovexattr(fd, "user.x"));
  assert_ok(glfs_close(fd));
}

static void xattrs_are_kept(void **state) {
  char value[64] = {0};
  glfs_t *fs = *state;
  make_file(fs, "x", "");
  assert_ok(glfs_setxattr(fs, "x", "user.one", "1\0002", 3, 0));
  assert_errno(EEXIST, glfs_setxattr(fs, "x", "user.one", "z", 1, XATTR_CREATE));
  assert_errno(ENODATA, glfs_setxattr(fs, "x", "user.two", "z", 1, XATTR_REPLACE));
  assert_ok(glfs_setxattr(fs, "x", "user.empty", "", 0, 0));
  assert_int_equal(glfs_getxattr(fs, "x", "user.one", NULL, 0), 3);
  assert_errno(ERANGE, glfs_getxattr(fs, "x", "user.one", value, 2));
  assert_int_equal(glfs_getxattr(fs, "x", "user.one", value, sizeof value), 3);
  assert_memory_equal(value, "1\0002", 3);
  assert_int_equal(glfs_getxattr(fs, "x", "user.empty", value, sizeof value), 0);
  assert_int_equal(glfs_listxattr(fs, "x", value, sizeof value), 9 + 11);
  assert_errno(ENODATA, glfs_getxattr(fs, "x", "user.none", value, sizeof value));
  assert_errno(EINVAL, glfs_getxattr(fs, "x", "", value, sizeof value));
  assert_ok(glfs_removexattr(fs, "x", "user.one"));
  assert_errno(ENODATA, glfs_removexattr(fs, "x", "user.one"));
}

static void samba_finds_names_in_any_case(void **state) {
  char name[64];
  glfs_t *fs = *state;
  make_file(fs, "MiXeD", "");
  memset(name, 'x', sizeof name);
  assert_int_equal(glfs_getxattr(fs, ".", "glusterfs.get_real_filename:mixed", name, sizeof name), 6);
  assert_string_equal(name, "MiXeD");
  assert_errno(ENODATA, glfs_getxattr(fs, ".", "glusterfs.get_real_filename:other", name, sizeof name));
}

static void the_thread_says_who_it_is(void **state) {
  const gid_t groups[] = {77};
  struct stat stat;
  glfs_t *fs = *state;
  make_file(fs, "secret", "s");
  assert_ok(glfs_chown(fs, "secret", 0, 77));
  assert_ok(glfs_chmod(fs, "secret", 0640));
  assert_ok(glfs_setfsuid(1234));
  assert_ok(glfs_setfsgid(1234));
  assert_ok(glfs_setfsgroups(0, NULL));
  assert_null_errno(EACCES, glfs_open(fs, "secret", O_RDONLY));
  assert_errno(EACCES, glfs_access(fs, "secret", R_OK));
  assert_errno(EACCES, glfs_mkdir(fs, "no", 0755));
  assert_errno(EPERM, glfs_chmod(fs, "secret", 0666));
  assert_ok(glfs_setfsgroups(1, groups));
  assert_string_equal(text_of(fs, "secret"), "s");
  assert_ok(glfs_setfsuid(0));
  assert_ok(glfs_setfsgid(0));
  assert_ok(glfs_setfsgroups(0, NULL));
  assert_ok(glfs_stat(fs, "secret", &stat));
}

static void act_as(uid_t uid) {
  assert_ok(glfs_setfsuid(uid));
  assert_ok(glfs_setfsgid(uid));
  assert_ok(glfs_setfsgroups(0, NULL));
}

static mode_t mode_of(glfs_t *fs, const char *path) {
  struct stat stat;
  assert_ok(glfs_stat(fs, path, &stat));
  return stat.st_mode & 07777;
}

static void a_users_write_clears_set_id_bits(void **state) {
  glfs_t *fs = *state;
  make_file(fs, "program", "p");
  for (int as_user = 0; as_user < 2; ++as_user) {
    assert_ok(glfs_chmod(fs, "program", 06777));
    act_as(as_user ? 1234 : 0);
    glfs_fd_t *fd = glfs_open(fs, "program", O_WRONLY);
    assert_non_null(fd);
    assert_int_equal(glfs_write(fd, "q", 1, 0), 1);
    assert_ok(glfs_close(fd));
    act_as(0);
    assert_int_equal(mode_of(fs, "program"), as_user ? 0777 : 06777);
  }
}

static void bricks_check_what_no_kernel_has(void **state) {
  gid_t groups[500];
  glfs_t *fs = *state;
  assert_ok(glfs_mkdir(fs, "open", 0777));
  assert_ok(glfs_mkdir(fs, "closed", 0755));
  make_file(fs, "closed/file", "text");
  assert_ok(glfs_chown(fs, "closed/file", 0, 1499));
  assert_ok(glfs_chmod(fs, "closed/file", 02664));
  act_as(1234);
  assert_errno(EACCES, glfs_truncate(fs, "closed/file", 0));
  assert_errno(EPERM, glfs_link(fs, "closed/file", "open/link"));
  assert_int_equal(mode_of(fs, "closed/file"), 02664);
  for (gid_t i = 0; i < 500; ++i) groups[i] = 1000 + i;
  assert_ok(glfs_setfsgroups(500, groups));
  assert_ok(glfs_truncate(fs, "closed/file", 2));
  /* The new names hash to different subvolumes. */
  for (char name[] = "open/a"; name[5] < 'k'; ++name[5])
    assert_errno(EACCES, glfs_rename(fs, "closed/file", name));
  act_as(0);
  assert_string_equal(text_of(fs, "closed/file"), "te");
}

int attribute_tests(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(attributes_are_set),
      cmocka_unit_test(directories_have_descriptors),
      cmocka_unit_test(paths_start_at_an_open_directory),
      cmocka_unit_test(xattrs_are_kept),
      cmocka_unit_test(samba_finds_names_in_any_case),
      cmocka_unit_test(the_thread_says_who_it_is),
      cmocka_unit_test(a_users_write_clears_set_id_bits),
      cmocka_unit_test(bricks_check_what_no_kernel_has),
  };
  return cmocka_run_group_tests_name("attribute", tests, group_begins, group_ends);
}
