// An Ethernet link between two network namespaces that delays frames. It needs no netem.
//
//   slow_link NAME NETNS NAME_THERE delay MICROSECONDS
//   slow_link NAME NETNS NAME_THERE count FILE
//
// The program creates the TAP device NAME in its own namespace (the servers' end) and NAME_THERE in
// the namespace NETNS (the client's end), prints "ready", and forwards frames until it is killed.
//
// delay  Each frame takes half of the given round-trip time.
// count  The link holds frames until every process of the PID namespace waits, and then delivers
//        those of one direction. It is thus slower than any computation, however loaded the machine
//        is. FILE holds the number of round trips that carried TCP data, as a 64-bit integer.

#include <dirent.h>
#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/virtio_net.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

static const int64_t second_ns = 1000000000;

struct frame {
  struct frame* next;
  int64_t due_ns;
  size_t size;
  unsigned char bytes[66000];  // a virtio header and up to 64 KiB of TCP segments
};

// The frames that travel in one direction, oldest first.
struct direction {
  int from, to;
  struct frame *first, *last;
};

static struct direction to_servers, to_client;
static struct frame* unused_frames;
static int own_pid;

static int64_t clock_ns(clockid_t clock) {
  struct timespec now = {0, 0};  // stays zero for a process that has just ended
  clock_gettime(clock, &now);
  return now.tv_sec * second_ns + now.tv_nsec;
}

// With segmentation and checksum offload, one system call moves 64 KiB whatever the MTU is.
static int create_device(const char* name) {
  struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR};
  snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
  int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (fd < 0 || ioctl(fd, TUNSETIFF, &request) || ioctl(fd, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4))
    err(1, "cannot create the TAP device %s", name);
  return fd;
}

static void receive(struct direction* way, int64_t delay_ns) {
  for (;;) {
    if (!unused_frames) {
      if (!(unused_frames = malloc(sizeof *unused_frames))) err(1, "cannot queue a frame");
      unused_frames->next = NULL;
    }
    struct frame* frame = unused_frames;
    ssize_t size = read(way->from, frame->bytes, sizeof frame->bytes);
    if (size <= 0) return;
    unused_frames = frame->next;
    frame->next = NULL;
    frame->size = (size_t)size;
    frame->due_ns = clock_ns(CLOCK_MONOTONIC) + delay_ns;
    *(way->first ? &way->last->next : &way->first) = frame;
    way->last = frame;
  }
}

static bool has_tcp_data(const struct frame* frame) {
  const unsigned char* ip = frame->bytes + sizeof(struct virtio_net_hdr) + ETH_HLEN;
  if ((ip[-2] << 8 | ip[-1]) != ETHERTYPE_IP || ip[9] != IPPROTO_TCP) return false;
  const unsigned char* tcp = ip + 4 * (ip[0] & 15);
  return tcp + 4 * (tcp[12] >> 4) < frame->bytes + frame->size;
}

static void deliver(struct direction* way) {
  int64_t now_ns = clock_ns(CLOCK_MONOTONIC);
  while (way->first && way->first->due_ns <= now_ns) {
    struct frame* frame = way->first;
    way->first = frame->next;
    ssize_t written = write(way->to, frame->bytes, frame->size);
    (void)written;  // a device that is down drops the frame, as a real one does
    frame->next = unused_frames;
    unused_frames = frame;
  }
}

static void forward_with_delay(int64_t delay_ns) {
  // Without these, a busy machine adds its scheduling latency to the delay.
  prctl(PR_SET_TIMERSLACK, 1);
  if (sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1}))
    warn("the link has no real-time priority, so its delay will vary with the load");
  struct direction* ways[] = {&to_servers, &to_client};
  struct pollfd ends[] = {{to_servers.from, POLLIN, 0}, {to_client.from, POLLIN, 0}};
  for (;;) {
    int64_t now_ns = clock_ns(CLOCK_MONOTONIC), wait_ns = second_ns - 1;
    for (int i = 0; i < 2; ++i)
      if (ways[i]->first && ways[i]->first->due_ns - now_ns < wait_ns)
        wait_ns = ways[i]->first->due_ns - now_ns;
    ppoll(ends, 2, &(struct timespec){0, wait_ns > 0 ? wait_ns : 0}, NULL);
    for (int i = 0; i < 2; ++i) {
      if (ends[i].revents) receive(ways[i], delay_ns);
      deliver(ways[i]);
    }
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

// Collects all that one end sends before it has to wait. Returns whether that includes TCP data.
static bool collect(struct direction* way, DIR* processes) {
  int64_t limit_ns = clock_ns(CLOCK_MONOTONIC) + 2 * second_ns;  // for a process that never waits
  for (unsigned pause_us = 300;; pause_us += pause_us < 3000 ? pause_us / 2 : 0) {
    usleep(pause_us);
    bool is_done = is_everyone_waiting(processes) || clock_ns(CLOCK_MONOTONIC) > limit_ns;
    receive(way, 0);
    if (is_done) break;
  }
  for (const struct frame* frame = way->first; frame; frame = frame->next)
    if (has_tcp_data(frame)) return true;
  return false;
}

static void forward_and_count(int counter) {
  own_pid = getpid();
  DIR* processes = opendir("/proc");
  if (!processes) err(1, "/proc");
  struct pollfd ends[] = {{to_servers.from, POLLIN, 0}, {to_client.from, POLLIN, 0}};
  for (uint64_t round_trips = 0;;) {
    poll(ends, 2, -1);
    bool has_data = collect(&to_servers, processes);
    deliver(&to_servers);
    has_data |= collect(&to_client, processes);
    round_trips += has_data;
    if (pwrite(counter, &round_trips, sizeof round_trips, 0) < 0) err(1, "cannot write the count");
    deliver(&to_client);
  }
}

int main(int argc, char** argv) {
  if (argc != 6 || (strcmp(argv[4], "delay") != 0 && strcmp(argv[4], "count") != 0))
    errx(2, "usage: slow_link NAME NETNS NAME_THERE (delay MICROSECONDS | count FILE)");
  to_client.from = to_servers.to = create_device(argv[1]);
  int there = open(argv[2], O_RDONLY);
  if (there < 0 || setns(there, CLONE_NEWNET)) err(1, "cannot enter %s", argv[2]);
  to_servers.from = to_client.to = create_device(argv[3]);
  puts("ready");
  fflush(stdout);
  if (strcmp(argv[4], "delay") == 0) forward_with_delay(atol(argv[5]) * 1000 / 2);
  int counter = open(argv[5], O_WRONLY | O_CREAT, 0644);
  if (counter < 0) err(1, "%s", argv[5]);
  forward_and_count(counter);
}
