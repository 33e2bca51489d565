/* Leases of two instances, which stand for two programs; the volume has features.leases on. */
#include <pthread.h>
#include <semaphore.h>
#include <time.h>
#include <unistd.h>

#include "capi.h"

static char one_id[] = "the first owner", two_id[] = "the other owner"; /* 16 bytes with the null */
static sem_t recall_came;
static unsigned char recalled_handle[GFAPI_HANDLE_LENGTH];

static int lease(glfs_fd_t *fd, glfs_lease_cmds_t command, glfs_lease_types_t type, const char *id) {
  glfs_lease_t asked = {.cmd = command, .lease_type = type};
  memcpy(asked.lease_id, id, sizeof asked.lease_id);
  const int status = glfs_lease(fd, &asked, NULL, NULL);
  return status == 0 && command == GLFS_GET_LEASE ? (int)asked.lease_type : status;
}

/* Bricks hear a moment later that a file of another instance is closed. */
static int soon(glfs_fd_t *fd, glfs_lease_cmds_t command, glfs_lease_types_t type, const char *id, int expected) {
  for (int i = 0; i < 1000; ++i) {
    if (lease(fd, command, type, id) == expected) return 1;
    usleep(10000);
  }
  return 0;
}

static glfs_fd_t *open_as(glfs_t *fs, const char *path, int flags, char *id) {
  assert_ok(glfs_setfsleaseid(id));
  glfs_fd_t *fd = glfs_open(fs, path, flags);
  const int error = errno;
  assert_ok(glfs_setfsleaseid(NULL));
  errno = error;
  return fd;
}

static glfs_t *begin_beside(glfs_t *fs) {
  char path[PATH_MAX + 1];
  glfs_t *other = begin();
  assert_non_null(glfs_getcwd(fs, path, sizeof path));
  assert_ok(glfs_chdir(other, path));
  return other;
}

static glfs_object_t *object_of(glfs_t *fs, const char *name) {
  char path[PATH_MAX + 1];
  struct stat stat;
  assert_non_null(glfs_getcwd(fs, path, sizeof path));
  glfs_object_t *object = glfs_h_lookupat(fs, NULL, strcat(strcat(path, "/"), name), &stat, 0);
  assert_non_null(object);
  return object;
}

static void hear_recall(glfs_upcall_t *upcall, void *data) {
  assert_ptr_equal(data, &recall_came);
  if (glfs_upcall_get_reason(upcall) == GLFS_UPCALL_RECALL_LEASE) {
    glfs_upcall_lease_t *event = glfs_upcall_get_event(upcall);
    glfs_h_extract_handle(glfs_upcall_lease_get_object(event), recalled_handle, sizeof recalled_handle);
    sem_post(&recall_came);
  }
  glfs_free(upcall);
}

/* A new file with a lease, whose recall will be heard. */
static glfs_fd_t *keep(glfs_t *fs, const char *name) {
  sem_init(&recall_came, 0, 0);
  assert_int_equal(glfs_upcall_register(fs, GLFS_EVENT_RECALL_LEASE, hear_recall, &recall_came), GLFS_EVENT_RECALL_LEASE);
  make_file(fs, name, "old");
  glfs_fd_t *fd = open_as(fs, name, O_RDWR, one_id);
  assert_ok(lease(fd, GLFS_SET_LEASE, GLFS_RW_LEASE, one_id));
  return fd;
}

static void await_recall(void) {
  struct timespec limit;
  clock_gettime(CLOCK_REALTIME, &limit);
  limit.tv_sec += 20;
  assert_ok(sem_timedwait(&recall_came, &limit));
}

static void what_makes_no_sense_is_refused(void **state) {
  const char none[GLFS_LEASE_ID_SIZE] = "";
  glfs_t *fs = *state;
  make_file(fs, "refused", "");
  glfs_fd_t *reader = glfs_open(fs, "refused", O_RDONLY);
  assert_errno(EINVAL, lease(reader, GLFS_SET_LEASE, GLFS_RD_LEASE, none));
  assert_errno(EINVAL, lease(reader, GLFS_SET_LEASE, GLFS_RW_LEASE, one_id));
  assert_errno(EINVAL, lease(reader, GLFS_SET_LEASE, GLFS_LEASE_NONE, one_id));
  assert_errno(EINVAL, glfs_lease(reader, NULL, NULL, NULL));
  glfs_fd_t *writer = glfs_open(fs, "refused", O_WRONLY);
  assert_errno(EINVAL, lease(writer, GLFS_SET_LEASE, GLFS_RD_LEASE, one_id));
  assert_ok(glfs_close(reader));
  assert_ok(glfs_close(writer));
}

static void leases_are_taken_and_given_back(void **state) {
  glfs_t *fs = *state, *other = begin_beside(fs);
  make_file(fs, "shared", "");
  glfs_fd_t *a = open_as(fs, "shared", O_RDWR, one_id);
  assert_int_equal(lease(a, GLFS_GET_LEASE, 0, one_id), GLFS_LEASE_NONE);
  assert_ok(lease(a, GLFS_SET_LEASE, GLFS_RW_LEASE, one_id));
  assert_int_equal(lease(a, GLFS_GET_LEASE, 0, two_id), GLFS_RW_LEASE);
  assert_ok(lease(a, GLFS_UNLK_LEASE, GLFS_RW_LEASE, one_id));
  assert_int_equal(lease(a, GLFS_GET_LEASE, 0, one_id), GLFS_LEASE_NONE);
  assert_ok(glfs_close(a));

  a = open_as(fs, "shared", O_RDONLY, one_id);
  glfs_fd_t *b = open_as(other, "shared", O_RDWR, two_id);
  assert_errno(EPERM, lease(a, GLFS_SET_LEASE, GLFS_RD_LEASE, one_id));
  assert_ok(glfs_close(b));
  b = open_as(other, "shared", O_RDONLY, two_id);
  assert_true(soon(a, GLFS_SET_LEASE, GLFS_RD_LEASE, one_id, 0));
  assert_ok(lease(b, GLFS_SET_LEASE, GLFS_RD_LEASE, two_id));
  assert_ok(glfs_close(b)); /* gives its lease back */
  assert_int_equal(lease(a, GLFS_GET_LEASE, 0, one_id), GLFS_RD_LEASE);
  assert_ok(lease(a, GLFS_UNLK_LEASE, GLFS_RD_LEASE, one_id));
  assert_true(soon(a, GLFS_GET_LEASE, 0, one_id, GLFS_LEASE_NONE));
  assert_ok(glfs_close(a));
  assert_ok(glfs_fini(other));
}

static void *read_file(void *other) { return strdup(text_of(other, "wanted")); }

static void who_wants_the_file_waits_for_its_return(void **state) {
  unsigned char expected[GFAPI_HANDLE_LENGTH];
  pthread_t reader;
  void *text;
  glfs_t *fs = *state, *other = begin_beside(fs);
  glfs_fd_t *fd = keep(fs, "wanted");
  glfs_object_t *object = object_of(fs, "wanted");
  assert_int_equal(glfs_h_extract_handle(object, expected, sizeof expected), sizeof expected);
  assert_null_errno(EAGAIN, open_as(other, "wanted", O_RDWR | O_NONBLOCK, two_id));
  assert_int_equal(pthread_create(&reader, NULL, read_file, other), 0);
  await_recall();
  assert_memory_equal(recalled_handle, expected, sizeof expected);
  assert_errno(EPERM, lease(fd, GLFS_SET_LEASE, GLFS_RW_LEASE, one_id));
  assert_int_equal(pthread_tryjoin_np(reader, &text), EBUSY);
  assert_int_equal(glfs_pwrite(fd, "new", 3, 0, 0, NULL, NULL), 3); /* what it had kept to itself */
  assert_ok(glfs_fsync(fd, NULL, NULL));
  assert_ok(lease(fd, GLFS_UNLK_LEASE, GLFS_RW_LEASE, one_id));
  assert_int_equal(pthread_join(reader, &text), 0);
  assert_string_equal(text, "new");
  free(text);
  assert_int_equal(glfs_upcall_unregister(fs, GLFS_EVENT_RECALL_LEASE), GLFS_EVENT_RECALL_LEASE);
  glfs_h_close(object);
  assert_ok(glfs_close(fd));
  assert_ok(glfs_fini(other));
}

static void *truncate_file(void *other) { return (void *)(intptr_t)glfs_truncate(other, "cut", 1); }

/* Whoever changes the file holds no locks of it while it waits: the owner of the lease can write back. */
static void who_gives_a_lease_back_may_write_before(void **state) {
  pthread_t changer;
  void *status;
  glfs_t *fs = *state, *other = begin_beside(fs);
  glfs_fd_t *fd = keep(fs, "cut");
  assert_int_equal(pthread_create(&changer, NULL, truncate_file, other), 0);
  await_recall();
  assert_int_equal(glfs_pwrite(fd, "new", 3, 0, 0, NULL, NULL), 3);
  assert_ok(glfs_fsync(fd, NULL, NULL));
  assert_int_equal(lease(fd, GLFS_GET_LEASE, 0, one_id), GLFS_RW_LEASE);
  assert_ok(lease(fd, GLFS_UNLK_LEASE, GLFS_RW_LEASE, one_id));
  assert_int_equal(pthread_join(changer, &status), 0);
  assert_null(status);
  assert_ok(glfs_close(fd));
  assert_string_equal(text_of(other, "cut"), "n");
  assert_int_equal(glfs_upcall_unregister(fs, GLFS_EVENT_RECALL_LEASE), GLFS_EVENT_RECALL_LEASE);
  assert_ok(glfs_fini(other));
}

static void *truncate_as_second_owner(void *fs) {
  glfs_setfsleaseid(two_id);
  return (void *)(intptr_t)glfs_truncate(fs, "shared", 1);
}

static void *empty_as_second_owner(void *fs) {
  glfs_fd_t *fd = open_as(fs, "shared", O_WRONLY | O_TRUNC, two_id);
  return (void *)(intptr_t)(fd ? glfs_close(fd) : -1);
}

static void *write_as_second_owner(void *fs) {
  glfs_object_t *object = object_of(fs, "shared");
  glfs_setfsleaseid(two_id);
  const ssize_t written = glfs_h_anonymous_write(fs, object, "f", 1, 0);
  glfs_h_close(object);
  return (void *)(intptr_t)(written - 1);
}

static void *rename_as_second_owner(void *fs) {
  glfs_setfsleaseid(two_id);
  return (void *)(intptr_t)(glfs_rename(fs, "shared", "away") || glfs_rename(fs, "away", "shared"));
}

static void write_back_before(glfs_t *fs, void *(*change)(void *), const char *expected) {
  pthread_t changer;
  void *status;
  glfs_fd_t *fd = keep(fs, "shared");
  assert_int_equal(pthread_create(&changer, NULL, change, fs), 0);
  await_recall();
  assert_int_equal(glfs_pwrite(fd, "new", 3, 0, 0, NULL, NULL), 3);
  assert_ok(glfs_fsync(fd, NULL, NULL));
  assert_int_equal(lease(fd, GLFS_GET_LEASE, 0, one_id), GLFS_RW_LEASE);
  assert_ok(lease(fd, GLFS_UNLK_LEASE, GLFS_RW_LEASE, one_id));
  assert_int_equal(pthread_join(changer, &status), 0);
  assert_null(status);
  assert_ok(glfs_close(fd));
  assert_string_equal(text_of(fs, "shared"), expected);
  assert_ok(glfs_unlink(fs, "shared"));
  assert_int_equal(glfs_upcall_unregister(fs, GLFS_EVENT_RECALL_LEASE), GLFS_EVENT_RECALL_LEASE);
}

static void the_holder_writes_back_before_another_owner_in_its_instance(void **state) {
  write_back_before(*state, truncate_as_second_owner, "n");
  write_back_before(*state, empty_as_second_owner, "");
  write_back_before(*state, write_as_second_owner, "few");
  write_back_before(*state, rename_as_second_owner, "new");
}

static void changes_wait_too(void **state) {
  struct timespec began, ended;
  glfs_t *fs = *state, *other = begin_beside(fs);
  make_file(fs, "kept", "text");
  glfs_fd_t *fd = open_as(fs, "kept", O_RDONLY, one_id);
  for (int i = 0; i < 3; ++i) {
    assert_ok(lease(fd, GLFS_SET_LEASE, GLFS_RD_LEASE, one_id));
    clock_gettime(CLOCK_MONOTONIC, &began);
    if (i == 0) assert_ok(glfs_truncate(other, "kept", 2));
    if (i == 1) assert_ok(glfs_rename(other, "kept", "renamed"));
    if (i == 2) assert_ok(glfs_unlink(other, "renamed"));
    clock_gettime(CLOCK_MONOTONIC, &ended);
    assert_true(ended.tv_sec - began.tv_sec >= 3); /* features.lease-lock-recall-timeout is 4 */
    assert_int_equal(lease(fd, GLFS_GET_LEASE, 0, one_id), GLFS_LEASE_NONE);
  }
  assert_ok(glfs_close(fd));
  assert_ok(glfs_fini(other));
}

static void objects_have_leases(void **state) {
  glfs_lease_t asked = {.cmd = GLFS_SET_LEASE, .lease_type = GLFS_RD_LEASE};
  glfs_t *fs = *state;
  memcpy(asked.lease_id, one_id, sizeof asked.lease_id);
  make_file(fs, "object", "");
  glfs_object_t *object = object_of(fs, "object");
  assert_ok(glfs_h_lease(fs, object, &asked));
  asked.cmd = GLFS_GET_LEASE;
  assert_ok(glfs_h_lease(fs, object, &asked));
  assert_int_equal(asked.lease_type, GLFS_RD_LEASE);
  asked.cmd = GLFS_UNLK_LEASE;
  assert_ok(glfs_h_lease(fs, object, &asked));
  glfs_h_close(object);
}

static void a_read_beside_another_owner_keeps_the_own_lease(void **state) {
  glfs_lease_t one = {.cmd = GLFS_SET_LEASE, .lease_type = GLFS_RD_LEASE}, two = one;
  glfs_t *fs = *state;
  char byte = 0;
  memcpy(one.lease_id, one_id, sizeof one.lease_id);
  memcpy(two.lease_id, two_id, sizeof two.lease_id);
  assert_ok(glfs_mknod(fs, "both", S_IFREG | 0644, 0));
  glfs_object_t *object = object_of(fs, "both");
  assert_ok(glfs_h_lease(fs, object, &one));
  assert_ok(glfs_h_lease(fs, object, &two));
  assert_ok(glfs_setfsleaseid(two_id));
  assert_int_equal(glfs_h_anonymous_read(fs, object, &byte, 1, 0), 0);
  assert_ok(glfs_setfsleaseid(NULL));
  usleep(300000); /* a release would reach the bricks */
  one.cmd = GLFS_UNLK_LEASE;
  assert_ok(glfs_h_lease(fs, object, &one));
  two.cmd = GLFS_GET_LEASE;
  assert_ok(glfs_h_lease(fs, object, &two));
  assert_int_equal(two.lease_type, GLFS_RD_LEASE);
  glfs_h_close(object);
}

int lease_tests(void) {
  const struct CMUnitTest tests[] = {
      cmocka_unit_test(what_makes_no_sense_is_refused),
      cmocka_unit_test(leases_are_taken_and_given_back),
      cmocka_unit_test(who_wants_the_file_waits_for_its_return),
      cmocka_unit_test(who_gives_a_lease_back_may_write_before),
      cmocka_unit_test(the_holder_writes_back_before_another_owner_in_its_instance),
      cmocka_unit_test(changes_wait_too),
      cmocka_unit_test(objects_have_leases),
      cmocka_unit_test(a_read_beside_another_owner_keeps_the_own_lease),
  };
  return cmocka_run_group_tests_name("lease", tests, group_begins, group_ends);
}
