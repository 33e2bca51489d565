// Holds back the packets of netfilter queue 0, to simulate a slow link without netem.
//
//   slow_link delay MICROSECONDS   holds each packet for that long
//   slow_link count FILE           holds all packets until every process of the PID namespace waits
//
// If the queue receives all packets that arrive at a host, each hold is one round trip of that
// host. With `count` the link is slower than any computation, however loaded the machine is, and
// FILE has the number of round trips as a 64-bit integer. The packets stay in the kernel and are
// not copied. The program prints "ready" and runs until it is killed.

#include <arpa/inet.h>
#include <dirent.h>
#include <err.h>
#include <fcntl.h>
#include <libnetfilter_queue/libnetfilter_queue.h>
#include <linux/netfilter.h>
#include <poll.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { packets_max = 1 << 15 };  // the kernel drops further packets
static const int64_t second_ns = 1000000000;

// A ring of the packets that are held, from `oldest` up to but not including `newest`.
static struct {
  uint32_t id;
  int64_t arrived_ns;
} held[packets_max];
static uint32_t oldest, newest;

static struct nfq_handle* netfilter;
static struct nfq_q_handle* queue;
static int own_pid;

static int64_t clock_ns(clockid_t clock) {
  struct timespec now = {0, 0};  // stays zero for a process that has just ended
  clock_gettime(clock, &now);
  return now.tv_sec * second_ns + now.tv_nsec;
}

static int hold(struct nfq_q_handle* from, struct nfgenmsg* header, struct nfq_data* packet,
                void* context) {
  (void)from, (void)header, (void)context;
  held[newest % packets_max].id = ntohl(nfq_get_msg_packet_hdr(packet)->packet_id);
  held[newest++ % packets_max].arrived_ns = clock_ns(CLOCK_MONOTONIC);
  return 0;
}

static void open_queue(void) {
  if (!(netfilter = nfq_open()) || !(queue = nfq_create_queue(netfilter, 0, hold, NULL)) ||
      nfq_set_mode(queue, NFQNL_COPY_META, 0) < 0 || nfq_set_queue_maxlen(queue, packets_max) < 0 ||
      nfq_set_queue_flags(queue, NFQA_CFG_F_GSO, NFQA_CFG_F_GSO) < 0)
    err(1, "cannot open a netfilter queue; the kernel needs nfnetlink_queue");
  nfnl_rcvbufsiz(nfq_nfnlh(netfilter), packets_max * 1024);
}

// Waits for a packet, at most for the given time, and takes in all that have arrived.
static void receive(int64_t wait_ns) {
  struct pollfd input = {nfq_fd(netfilter), POLLIN, 0};
  if (ppoll(&input, 1, &(struct timespec){wait_ns / second_ns, wait_ns % second_ns}, NULL) <= 0)
    return;
  char message[4096];
  for (ssize_t size; (size = recv(input.fd, message, sizeof message, MSG_DONTWAIT)) > 0;)
    nfq_handle_packet(netfilter, message, (int)size);
}

static void release_until(int64_t arrived_ns) {
  uint32_t first = oldest;
  while (oldest != newest && held[oldest % packets_max].arrived_ns <= arrived_ns) ++oldest;
  if (oldest != first &&
      nfq_set_verdict_batch(queue, held[(oldest - 1) % packets_max].id, NF_ACCEPT) < 0)
    err(1, "cannot release packets");
}

static void delay(int64_t delay_ns) {
  // Without these, a busy machine adds its scheduling latency to the delay.
  prctl(PR_SET_TIMERSLACK, 1);
  if (sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1}))
    warn("the link has no real-time priority, so its delay will vary with the load");
  for (;;) {
    int64_t due_ns = clock_ns(CLOCK_MONOTONIC) - delay_ns;
    release_until(due_ns);
    int64_t wait_ns = held[oldest % packets_max].arrived_ns + delay_ns - clock_ns(CLOCK_MONOTONIC);
    receive(oldest == newest ? second_ns : wait_ns > 0 ? wait_ns : 0);
  }
}

// Returns the next process or thread in a directory of /proc, other than this one; 0 at the end.
static int next_id(DIR* directory) {
  for (struct dirent* entry; directory && (entry = readdir(directory));) {
    int id = atoi(entry->d_name);
    if (id > 0 && id != own_pid) return id;
  }
  return 0;
}

// `stat` is a thread's file of that name. A brick in uninterruptible sleep waits for its disk;
// any other process in that state waits for the mount.
static bool is_thread_busy(int stat, bool* is_brick) {
  char text[64];
  ssize_t size = pread(stat, text, sizeof text - 1, 0);  // fails if the thread has ended
  text[size > 0 ? size : 0] = 0;
  const char* name_end = strrchr(text, ')');
  *is_brick |= strstr(text, "(glusterfsd)") != NULL;
  return name_end && (name_end[2] == 'R' || (name_end[2] == 'D' && *is_brick));
}

// Returns the open `stat` file of a busy thread of the process, or -1.
static int find_busy_thread(int pid, bool* is_brick) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/task", pid);
  DIR* threads = opendir(path);
  int found = -1;
  *is_brick = false;
  for (int thread; found < 0 && (thread = next_id(threads));) {
    snprintf(path, sizeof path, "%d/stat", thread);
    int stat = openat(dirfd(threads), path, O_RDONLY);
    if (is_thread_busy(stat, is_brick))
      found = stat;
    else
      close(stat);
  }
  if (threads) closedir(threads);
  return found;
}

static int64_t total_cpu_ns(DIR* processes) {
  int64_t total = 0;
  rewinddir(processes);
  clockid_t clock;
  for (int pid; (pid = next_id(processes));)
    if (clock_getcpuclockid(pid, &clock) == 0) total += clock_ns(clock);
  return total;
}

// The states are not read at one instant. They count only if no process ran in the meantime.
static bool is_everyone_waiting(DIR* processes) {
  static int busy = -1;  // the thread that was busy last time probably still is
  static bool is_brick;
  if (is_thread_busy(busy, &is_brick)) return false;
  close(busy);
  int64_t before_ns = total_cpu_ns(processes);
  rewinddir(processes);
  for (int pid; (pid = next_id(processes));)
    if ((busy = find_busy_thread(pid, &is_brick)) >= 0) return false;
  return total_cpu_ns(processes) == before_ns;
}

static void wait_for_everyone(DIR* processes) {
  int64_t limit_ns = clock_ns(CLOCK_MONOTONIC) + 2 * second_ns;  // for a process that never waits
  unsigned pause_us = 400;
  do {
    usleep(pause_us);
    if (pause_us < 3000) pause_us += pause_us / 2;
  } while (!is_everyone_waiting(processes) && clock_ns(CLOCK_MONOTONIC) < limit_ns);
}

static void count(const char* file) {
  own_pid = getpid();
  DIR* processes = opendir("/proc");
  int counter = open(file, O_WRONLY | O_CREAT, 0644);
  if (!processes || counter < 0) err(1, "cannot open /proc or %s", file);
  for (uint64_t round_trips = 1;; ++round_trips) {
    while (oldest == newest) receive(second_ns);
    wait_for_everyone(processes);
    receive(0);
    if (pwrite(counter, &round_trips, sizeof round_trips, 0) < 0) err(1, "cannot write %s", file);
    release_until(INT64_MAX);
  }
}

int main(int argc, char** argv) {
  if (argc != 3 || (strcmp(argv[1], "delay") != 0 && strcmp(argv[1], "count") != 0))
    errx(2, "usage: slow_link (delay MICROSECONDS | count FILE)");
  open_queue();
  puts("ready");
  fflush(stdout);
  if (strcmp(argv[1], "delay") == 0) delay(atol(argv[2]) * 1000);
  count(argv[2]);
}
