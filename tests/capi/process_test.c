/* fork, exit, and what thousands of instances leave behind. */
#include <dirent.h>
#include <signal.h>
#include <sys/wait.h>

#include "capi.h"

static int lock_all(glfs_fd_t *fd) {
  struct flock range = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
  return glfs_posix_lock(fd, F_SETLK, &range);
}

/* Null unless the program runs under AddressSanitizer. */
extern void __asan_init(void) __attribute__((weak));

/* LeakSanitizer calls this at exit. In a child it would report the memory of the parent's threads. */
static int is_child;
__attribute__((visibility("default"))) int __lsan_is_turned_off(void) { return is_child; }

static void wait_well(pid_t child) {
  int status;
  assert_int_equal(waitpid(child, &status, 0), child);
  assert_true(WIFEXITED(status));
  assert_int_equal(WEXITSTATUS(status), 0);
}

static void a_child_goes_on_with_what_was_open(void **state) {
  glfs_t *fs = *state;
  make_file(fs, "shared", "parent");
  glfs_fd_t *fd = glfs_open(fs, "shared", O_RDWR);
  const pid_t child = fork();
  if (child == 0) {
    char text[8] = {0};
    int faults = glfs_pread(fd, text, 6, 0, 0, NULL) != 6 || strcmp(text, "parent") != 0;
    faults += glfs_pwrite(fd, "child!", 6, 0, 0, NULL, NULL) != 6;
    faults += glfs_close(fd) != 0;
    faults += glfs_fini(fs) != 0;
    _exit(faults);
  }
  wait_well(child);
  char text[8] = {0};
  /* Caches of the volume hide what another client has done for a second. */
  for (int i = 0; i < 300 && strcmp(text, "child!") != 0; ++i) {
    usleep(10000);
    assert_int_equal(glfs_pread(fd, text, 6, 0, 0, NULL), 6);
  }
  assert_string_equal(text, "child!");
  assert_ok(glfs_close(fd));
}

static void a_child_keeps_no_locks_of_its_parent(void **state) {
  int pipes[2];
  char path[PATH_MAX + 1];
  glfs_t *fs = *state, *holder = begin();
  assert_non_null(glfs_getcwd(fs, path, sizeof path));
  assert_ok(glfs_chdir(holder, path));
  make_file(fs, "held", "");
  glfs_fd_t *held = glfs_open(holder, "held", O_RDWR), *fd = glfs_open(fs, "held", O_RDWR);
  assert_ok(lock_all(held));
  assert_int_equal(pipe(pipes), 0);
  const pid_t child = fork();
  if (child == 0) {
    char end;
    close(pipes[1]);
    _exit(read(pipes[0], &end, 1) != 0);
  }
  close(pipes[0]);
  assert_errno(EAGAIN, lock_all(fd));
  assert_ok(glfs_fini(holder));
  for (int i = 0; i < 500 && lock_all(fd) != 0; ++i) usleep(10000);
  assert_ok(lock_all(fd));
  assert_int_equal(waitpid(child, NULL, WNOHANG), 0);
  close(pipes[1]);
  wait_well(child);
  assert_ok(glfs_close(fd));
}

static void what_was_answered_survives_exit(void **state) {
  char path[PATH_MAX + 1];
  glfs_t *fs = *state;
  assert_non_null(glfs_getcwd(fs, path, sizeof path));
  const pid_t child = fork();
  if (child == 0) {
    glfs_t *own = begin();
    if (glfs_chdir(own, path) != 0) _exit(2);
    make_file(own, "left", "written before exit");
    is_child = 1;
    exit(0);
  }
  wait_well(child);
  assert_string_equal(text_of(fs, "left"), "written before exit");
}

static void a_stable_write_survives_its_process(void **state) {
  glfs_t *fs = *state;
  make_file(fs, "stable", "");
  const pid_t child = fork();
  if (child == 0) {
    struct glfs_stat after = {0};
    glfs_fd_t *fd = glfs_open(fs, "stable", O_RDWR);
    int faults = glfs_write(fd, "ab", 2, O_DSYNC) != 2;
    faults += glfs_pwrite(fd, "cd", 2, 2, O_SYNC, NULL, &after) != 2;
    _exit(faults || after.glfs_st_size != 4); /* the reply to a buffered write has no attributes */
  }
  wait_well(child);
  assert_string_equal(text_of(fs, "stable"), "abcd");
}

static int count_entries(const char *path) {
  int count = 0;
  DIR *all = opendir(path);
  while (readdir(all)) ++count;
  closedir(all);
  return count;
}

static long resident_kib(void) {
  long pages = 0;
  FILE *file = fopen("/proc/self/statm", "r");
  assert_int_equal(fscanf(file, "%*d %ld", &pages), 1);
  fclose(file);
  return pages * 4;
}

/* Local ports in use, those included that a closed connection keeps for a minute; the bricks' are among them. */
static int count_ports(void) {
  int count = 0, byte;
  FILE *file = fopen("/proc/self/net/tcp", "r");
  while ((byte = fgetc(file)) != EOF) count += byte == '\n';
  fclose(file);
  return count;
}

static void instances_leave_nothing_behind(void **state) {
  const char *wanted = getenv("GFAPI_ROUNDS");
  const int rounds = wanted ? atoi(wanted) : 20, warm_up = rounds / 10 + 5;
  const int ports_max = 64;
  int descriptors = 0, threads = 0, ports = 0;
  long memory = 0;
  struct stat stat;
  (void)state;
  for (int i = 0; i < rounds + warm_up; ++i) {
    if (i == warm_up) {
      descriptors = count_entries("/proc/self/fd");
      threads = count_entries("/proc/self/task");
      ports = count_ports();
      memory = resident_kib();
    }
    glfs_t *fs = begin();
    assert_ok(glfs_stat(fs, "/", &stat));
    assert_ok(glfs_fini(fs));
    if (i % 1000 == 0) {
      printf("round %d: %ld KiB, %d ports\n", i, resident_kib(), count_ports());
      fflush(stdout);
    }
  }
  printf("%d rounds: %ld KiB more, ports %d, then %d\n", rounds, resident_kib() - memory, ports, count_ports());
  assert_int_equal(count_entries("/proc/self/fd"), descriptors);
  assert_int_equal(count_entries("/proc/self/task"), threads);
  assert_true(count_ports() <= ports + ports_max);
  /* AddressSanitizer holds freed memory back, and looks for leaks itself. */
  if (!__asan_init) assert_true(resident_kib() - memory < 4096 + rounds / 4);
}

int process_tests(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(a_child_goes_on_with_what_was_open),
      cmocka_unit_test(a_child_keeps_no_locks_of_its_parent),
      cmocka_unit_test(what_was_answered_survives_exit),
      cmocka_unit_test(a_stable_write_survives_its_process),
      cmocka_unit_test(instances_leave_nothing_behind),
  };
  return cmocka_run_group_tests_name("process", tests, group_begins, group_ends);
}
