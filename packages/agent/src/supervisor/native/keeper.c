// SPDX-License-Identifier: MPL-2.0
/*
 * The socket keeper: runs one worker process, restarts it, and opens sockets for it. It holds a copy of every listener,
 * so that connections queue while no worker runs. It parses no network data. Its working directory belongs to the agent:
 *
 *   command          the worker's arguments, each ending in NUL; without this file the keeper exits
 *   sockets/<name>   a socket that the worker may request (struct grant); there are no others
 *   ctl              a FIFO for one-byte commands: s (close revoked listeners), r (start a newer worker), q (exit)
 *   worker.log       the newest worker's output; worker.log.1 is that of the one before
 *
 * Running keepers outlive upgrades, so these formats must stay compatible.
 */
#include "sys.h"
#include "socket-reply.h"

enum { maxListeners = 16384, maxWorkers = 8, maxArguments = 32, restartMs = 1000, backlog = 4096 };
enum { SOCK_SEQPACKET_ = 5, SO_REUSEADDR_ = 2, MSG_DONTWAIT_ = 0x40 };
enum { EINVAL_ = 22, EMFILE_ = 24, EINPROGRESS_ = 115 };

/* `kind` is L (listen), U (bind for UDP) or C (connect). An empty `netns` is the keeper's own network namespace. */
static struct grant { u8 kind, addressBytes; unsigned short family; u8 address[124]; char netns[1024]; } grant;
static struct { char name[nameBytes]; int fd; } listeners[maxListeners];
static int listenerCount;
/* Index 0 is `ctl`; the others are the workers' channels, oldest first. */
static struct pollfd_ polled[1 + maxWorkers];
static long pids[1 + maxWorkers];
static int workerCount;
static long newestPid, startedMs = -restartMs, homeNetns;

static long nowMs(void) {
  struct timespec_ now;
  C2(clock_gettime, CLOCK_MONOTONIC_, &now);
  return now.seconds * 1000 + now.nanoseconds / 1000000;
}

static long readFile(const char *path, void *into, u64 room) {
  long fd = C3(openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
  if (fd < 0) return fd;
  long bytes = C3(read, fd, into, room);
  C1(close, fd);
  return bytes;
}

/* Reads sockets/<name> into `grant`. The name comes from the worker, so only hex digits are accepted. */
static long readGrant(const char *name) {
  static char path[8 + nameBytes + 1] = "sockets/";
  for (int i = 0; i < nameBytes; i++) {
    if (!((name[i] >= '0' && name[i] <= '9') || (name[i] >= 'a' && name[i] <= 'f'))) return -EINVAL_;
    path[8 + i] = name[i];
  }
  long bytes = readFile(path, &grant, sizeof grant - 1);
  if (bytes < 0) return bytes == -ENOENT_ ? -EACCES_ : bytes;
  if (bytes < 128 || grant.addressBytes > 126) return -EINVAL_;
  grant.netns[bytes - 128] = 0;
  return 0;
}

static void removeWorker(int at) {
  C1(close, polled[at].fd);
  C2(kill, pids[at], SIGKILL_);
  C4(wait4, pids[at], 0, 0, 0);
  if (pids[at] == newestPid) newestPid = 0;
  for (; at < workerCount; at++) polled[at] = polled[at + 1], pids[at] = pids[at + 1];
  workerCount--;
}

static __attribute__((noreturn)) void leave(int code) {
  while (workerCount > 0) removeWorker(1);
  while (listenerCount > 0) C1(close, listeners[--listenerCount].fd);
  for (;;) C1(exit_group, code);
}

/* A socket stays in the network namespace in which it was created. */
static long createSocket(void) {
  if (grant.netns[0]) {
    long netns = C3(openat, AT_FDCWD, grant.netns, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (netns < 0) return netns;
    long entered = C2(setns, netns, CLONE_NEWNET_);
    C1(close, netns);
    if (entered < 0) return entered;
  }
  long fd = C3(socket, grant.family, (grant.kind == 'U' ? SOCK_DGRAM_ : SOCK_STREAM_) | O_CLOEXEC | O_NONBLOCK, 0);
  if (grant.netns[0] && C2(setns, homeNetns, CLONE_NEWNET_) < 0) leave(1);
  return fd;
}

static long openGranted(void) {
  long fd = createSocket(), result;
  if (fd < 0) return fd;
  if (grant.kind == 'L') {
    int on = 1;
    C5(setsockopt, fd, SOL_SOCKET_, SO_REUSEADDR_, &on, sizeof on);
    result = C3(bind, fd, &grant.family, grant.addressBytes);
    if (result == 0) result = C2(listen, fd, backlog);
  } else if (grant.kind == 'U') result = C3(bind, fd, &grant.family, grant.addressBytes);
  else result = C3(connect, fd, &grant.family, grant.addressBytes);
  if (result == 0 || result == -EINPROGRESS_) return fd;
  C1(close, fd);
  return result;
}

static long keptListener(const char *name) {
  for (int at = 0; at < listenerCount; at++) {
    int same = 0;
    while (same < nameBytes && listeners[at].name[same] == name[same]) same++;
    if (same == nameBytes) return listeners[at].fd;
  }
  if (listenerCount == maxListeners) return -EMFILE_;
  long fd = openGranted();
  if (fd < 0) return fd;
  for (int i = 0; i < nameBytes; i++) listeners[listenerCount].name[i] = name[i];
  return listeners[listenerCount++].fd = (int)fd;
}

static void closeRevoked(void) {
  for (int at = listenerCount - 1; at >= 0; at--) {
    if (readGrant(listeners[at].name) != -EACCES_) continue;
    C1(close, listeners[at].fd);
    listeners[at] = listeners[--listenerCount];
  }
}

/* Serves one request. Returns 0 if the worker has exited or has broken the protocol. */
static int serve(int channel) {
  char name[nameBytes];
  if (C3(read, channel, name, nameBytes) != nameBytes) return 0;
  long fd = readGrant(name);
  if (fd == 0) fd = grant.kind != 'C' ? keptListener(name) : openGranted();
  int error = fd < 0 ? (int)fd : 0;
  struct iovec_ part = {&error, sizeof error};
  struct rights_ rights = {rightsBytes, SOL_SOCKET_, SCM_RIGHTS_, (int)fd, 0};
  struct msghdr_ reply = {0, 0, &part, 1, fd < 0 ? 0 : &rights, fd < 0 ? 0 : sizeof rights, 0};
  long sent = C3(sendmsg, channel, &reply, MSG_DONTWAIT_ | MSG_NOSIGNAL_);
  if (fd >= 0 && grant.kind == 'C') C1(close, fd);
  return sent > 0;
}

static __attribute__((noreturn)) void becomeWorker(int channel) {
  static char command[8192], *arguments[maxArguments + 1];
  long bytes = readFile("command", command, sizeof command - 1);
  int count = 0;
  for (long at = 0; at < bytes && count < maxArguments; at++)
    if (at == 0 || command[at - 1] == 0) arguments[count++] = command + at;
  C4(renameat, AT_FDCWD, "worker.log", AT_FDCWD, "worker.log.1");
  long log = C4(openat, AT_FDCWD, "worker.log", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  C3(dup3, log, 1, 0);
  C3(dup3, log, 2, 0);
  /* `ctl` has that number in the keeper, so `channel` has another. */
  C3(dup3, channel, channelFd, 0);
  C2(prctl, PR_SET_NO_NEW_PRIVS_, 1);
  C3(execve, arguments[0], arguments, arguments + count);
  static const char message[] = "the worker's command could not be executed\n";
  C3(write, 2, message, sizeof message - 1);
  for (;;) C1(exit_group, 127);
}

static void startWorker(void) {
  int pair[2];
  startedMs = nowMs();
  if (workerCount == maxWorkers) removeWorker(1);
  if (C4(socketpair, AF_UNIX_, SOCK_SEQPACKET_ | O_CLOEXEC, 0, pair) < 0) return;
  long pid = FORK();
  if (pid == 0) becomeWorker(pair[1]);
  C1(close, pair[1]);
  if (pid < 0) return (void)C1(close, pair[0]);
  polled[++workerCount] = (struct pollfd_){pair[0], POLLIN_, 0};
  pids[workerCount] = newestPid = pid;
}

void program_main(void) {
  char command;
  C4(mknodat, AT_FDCWD, "ctl", S_IFIFO_ | 0600, 0);
  polled[0] = (struct pollfd_){(int)C3(openat, AT_FDCWD, "ctl", O_RDWR | O_NONBLOCK | O_CLOEXEC), POLLIN_, 0};
  homeNetns = C3(openat, AT_FDCWD, "/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
  if (polled[0].fd < 0 || homeNetns < 0) leave(1);
  for (;;) {
    if (!newestPid && nowMs() - startedMs >= restartMs) startWorker();
    struct timespec_ timeout = {newestPid ? 2 : 0, 50000000};
    C4(ppoll, polled, 1 + workerCount, &timeout, 0);
    /* Not only after a timeout: a worker without its agent sends a request more often than that. */
    if (readFile("command", &command, 1) == -ENOENT_) leave(0);
    /* Commands come first: a revoked listener must free its port before the worker requests its successor. */
    while (C3(read, polled[0].fd, &command, 1) == 1) {
      if (command == 'q') leave(0);
      if (command == 'r') newestPid = 0;
      if (command == 's') closeRevoked();
    }
    for (int at = workerCount; at > 0; at--)
      if (polled[at].revents && !serve(polled[at].fd)) removeWorker(at);
  }
}
