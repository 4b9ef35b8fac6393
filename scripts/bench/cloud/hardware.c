// Emulates three network disks and the network between four hosts, for emulated-cloud.ts.
//
// The disks are the files 0, 1 and 2 of a FUSE mount at the folder in the first argument, and are
// kept in memory. Each request waits for its share of the IOPS and the bandwidth, and then for the
// latency. Requests overlap, as on a real volume.
//
// The network is the TUN devices far0 to far3. A packet goes to the device that the last byte of its
// address names, counted from 1. Packets are delayed, so TCP's handshake and slow start are real.
//
// The input has one command a line: "delay DISK_MS ROUND_TRIP_MS" or "pause DISK MS". Each line is
// answered with the most, in ms, by which this program has been late since the line before.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { DISKS = 3, HOSTS = 4 };
enum { DISK_BYTES = 1 << 30, IO_MAX_BYTES = 256 << 10, IOPS = 3000, BYTES_PER_MS = 125000, BURST_MS = 100 };
// FUSE numbers the root 1. Older headers lack the flag.
enum { FIRST_DISK_NODE = 2, PARALLEL_DIRECT_WRITES = 1 << 6 };
enum { VNET_HEADER_BYTES = 10, DESTINATION_LAST_BYTE = VNET_HEADER_BYTES + 19 };

// A disk's reply or a packet, which is written to `fd` when it is due.
struct delivery {
  struct delivery *next;
  double dueMs;
  int fd;
  uint64_t request;
  size_t size;
  char data[];
};

// One for each disk, and the last for the network.
static struct queue { struct delivery *head, *tail; } queues[DISKS + 1];
static struct disk { char *bytes; double iosUntilMs, transferUntilMs, pausedUntilMs; } disks[DISKS];
static double diskMs, roundTripMs, lateMs;
static int fuse, tuns[HOSTS];
static char buffer[IO_MAX_BYTES + 8192] __attribute__((aligned(8)));

static int must(int result, const char *what) {
  if (result >= 0) return result;
  perror(what);
  exit(1);
}

static double nowMs(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1e3 + time.tv_nsec / 1e6;
}

static void reply(uint64_t request, int error, void *data, size_t size) {
  struct fuse_out_header header = { sizeof header + size, -error, request };
  (void)!writev(fuse, (struct iovec[]){ { &header, sizeof header }, { data, size } }, 2);
}
#define REPLY(type, ...) reply(in->unique, 0, &(struct type){ __VA_ARGS__ }, sizeof(struct type))

static void enqueue(struct queue *queue, double dueMs, int fd, uint64_t request, void *data, size_t size) {
  struct delivery *added = malloc(sizeof *added + size);
  *added = (struct delivery){ NULL, queue->head ? MAX(dueMs, queue->tail->dueMs) : dueMs, fd, request, size };
  memcpy(added->data, data, size);
  if (queue->head) queue->tail->next = added;
  else queue->head = added;
  queue->tail = added;
}

// Returns when the next delivery is due.
static double deliver(void) {
  double nextMs = nowMs() + 500;
  for (struct queue *queue = queues; queue <= queues + DISKS; queue++) {
    // Sleeping for less than 30 µs would take longer than that.
    for (struct delivery *due; (due = queue->head) && due->dueMs <= nowMs() + 0.03; free(due)) {
      lateMs = MAX(lateMs, nowMs() - due->dueMs);
      if (due->fd == fuse) reply(due->request, 0, due->data, due->size);
      else (void)!write(due->fd, due->data, due->size);
      queue->head = due->next;
    }
    if (queue->head) nextMs = MIN(nextMs, queue->head->dueMs);
  }
  return nextMs;
}

static void transfer(struct fuse_in_header *in) {
  struct fuse_write_in *io = (void *)(in + 1); // A read begins with the same fields.
  if (io->offset + io->size > DISK_BYTES) return reply(in->unique, EIO, NULL, 0);
  struct disk *disk = &disks[in->nodeid - FIRST_DISK_NODE];
  struct queue *queue = &queues[in->nodeid - FIRST_DISK_NODE];
  double startMs = MAX(nowMs(), disk->pausedUntilMs);
  disk->iosUntilMs = MAX(disk->iosUntilMs, startMs - BURST_MS) + 1e3 / IOPS;
  disk->transferUntilMs = MAX(disk->transferUntilMs, startMs - BURST_MS) + (double)io->size / BYTES_PER_MS;
  double dueMs = MAX(startMs, MAX(disk->iosUntilMs, disk->transferUntilMs)) + diskMs;
  if (in->opcode == FUSE_READ) return enqueue(queue, dueMs, fuse, in->unique, disk->bytes + io->offset, io->size);
  memcpy(disk->bytes + io->offset, io + 1, io->size);
  enqueue(queue, dueMs, fuse, in->unique, &(struct fuse_write_out){ io->size }, sizeof(struct fuse_write_out));
}

static struct fuse_attr attributes(uint64_t node) {
  int mode = node == FUSE_ROOT_ID ? 040700 : 0100600;
  return (struct fuse_attr){ .ino = node, .size = DISK_BYTES, .mode = mode, .nlink = 1, .blksize = 4096 };
}

static void serveDisks(void) {
  if (read(fuse, buffer, sizeof buffer) < 0) {
    if (errno == ENODEV) exit(0);
    return;
  }
  struct fuse_in_header *in = (void *)buffer;
  switch (in->opcode) {
  case FUSE_INIT:
    return REPLY(fuse_init_out, 7, 38, .flags = FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES,
      .max_background = 1024, .congestion_threshold = 1024, .max_write = IO_MAX_BYTES, .max_pages = 256);
  case FUSE_LOOKUP: {
    unsigned disk = *(char *)(in + 1) - '0', node = FIRST_DISK_NODE + disk;
    if (disk >= DISKS) return reply(in->unique, ENOENT, NULL, 0);
    return REPLY(fuse_entry_out, node, .entry_valid = 1e6, .attr_valid = 1e6, .attr = attributes(node));
  }
  case FUSE_GETATTR: return REPLY(fuse_attr_out, 1e6, .attr = attributes(in->nodeid));
  case FUSE_OPEN: return REPLY(fuse_open_out, .open_flags = FOPEN_DIRECT_IO | PARALLEL_DIRECT_WRITES);
  case FUSE_READ: case FUSE_WRITE: return transfer(in);
  case FUSE_FORGET: case FUSE_BATCH_FORGET: case FUSE_INTERRUPT: return;
  default: return reply(in->unique, ENOSYS, NULL, 0);
  }
}

static void routePacket(int from) {
  ssize_t size = read(from, buffer, sizeof buffer);
  unsigned to = buffer[DESTINATION_LAST_BYTE] - 1, ipVersion = buffer[VNET_HEADER_BYTES] >> 4;
  if (size <= 0 || ipVersion != 4 || to >= HOSTS) return;
  enqueue(&queues[DISKS], nowMs() + roundTripMs / 2, tuns[to], 0, buffer, size);
}

static void readCommand(void) {
  unsigned disk;
  double ms;
  if (!fgets(buffer, 200, stdin)) exit(0);
  sscanf(buffer, "delay %lf %lf", &diskMs, &roundTripMs);
  if (sscanf(buffer, "pause %u %lf", &disk, &ms) == 2 && disk < DISKS) disks[disk].pausedUntilMs = nowMs() + ms;
  dprintf(STDOUT_FILENO, "%.1f\n", lateMs);
  lateMs = 0;
}

static void createDisks(const char *folder) {
  for (struct disk *disk = disks; disk < disks + DISKS; disk++) {
    disk->bytes = mmap(NULL, DISK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    must(disk->bytes == MAP_FAILED ? -1 : 0, "memory for a disk");
    madvise(disk->bytes, DISK_BYTES, MADV_HUGEPAGE);
    // In a virtual machine, the first use of a page can take long.
    for (size_t at = 0; at < DISK_BYTES; at += 4096) disk->bytes[at] = 0;
  }
  fuse = must(open("/dev/fuse", O_RDWR | O_NONBLOCK), "/dev/fuse");
  sprintf(buffer, "fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other", fuse);
  must(mount("disks", folder, "fuse", 0, buffer), "mount");
  // The last process of a namespace unmounts its file systems. This one would wait for itself.
  must(unshare(CLONE_NEWNS), "unshare");
}

static int createTun(int host) {
  struct ifreq request = { .ifr_name = { 'f', 'a', 'r', '0' + host }, .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR };
  int tun = must(open("/dev/net/tun", O_RDWR | O_NONBLOCK), "/dev/net/tun");
  must(ioctl(tun, TUNSETIFF, &request), "TUNSETIFF");
  must(ioctl(tun, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4), "TUNSETOFFLOAD");
  return tun;
}

int main(int count, char **args) {
  if (count != 2) return fputs("usage: cloud-hardware FOLDER\n", stderr), 2;
  setvbuf(stdin, NULL, _IONBF, 0);
  createDisks(args[1]);
  struct pollfd polled[HOSTS + 2] = { [HOSTS] = { fuse, POLLIN }, { STDIN_FILENO, POLLIN } };
  for (int host = 0; host < HOSTS; host++) polled[host] = (struct pollfd){ tuns[host] = createTun(host), POLLIN };
  if (sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){ 1 }) < 0) {
    perror("no real-time priority, so delays will be less exact");
  }
  for (;;) {
    double nextMs = deliver();
    long waitNs = 1e6 * (nextMs - nowMs());
    if (ppoll(polled, HOSTS + 2, &(struct timespec){ 0, MAX(0, waitNs) }, NULL) <= 0) continue;
    for (int host = 0; host < HOSTS; host++) {
      if (polled[host].revents & POLLERR) exit(1);
      if (polled[host].revents) routePacket(tuns[host]);
    }
    if (polled[HOSTS].revents) serveDisks();
    if (polled[HOSTS + 1].revents) readCommand();
  }
}
