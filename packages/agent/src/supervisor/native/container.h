// SPDX-License-Identifier: MPL-2.0
/*
 * A task in a container, and programs beside it.
 *
 * An OCI runtime (fields `r`: its arguments) makes the container and starts this same program in it: with the user, the
 * rights and the root of the task. That one starts the task and is its parent: a container's first process gets no signal
 * that it does not handle, so it can't be the task. What the task is told goes there through a socket, never into a file.
 *
 * The socket is fd 0 of the first process. From it come "ok\n" or "error <step> <errno>\n" and at the end four bytes, the
 * task's status; to it go signals for the task, one byte each. Its end means: kill everything.
 */
#ifndef SERAI_CONTAINER_H
#define SERAI_CONTAINER_H

#include "session.h"

enum { answerBytes = 64 };

/* Fits what the runtime makes of its exit code into an answer; its words are in a file of its own. */
static __attribute__((noreturn)) void failRuntime(int status) { fail("runtime", -(long)(status >> 8 & 0xff)); }

/* Nothing we have started may stay: neither the runtime nor what it got done. */
static void endAll(void) {
  for (int rounds = 0; rounds < killRounds; rounds++) {
    struct timespec_ tick = {0, 10000000};
    int status;
    long pid;
    killRest();
    while ((pid = C4(wait4, -1, &status, WNOHANG_, 0)) > 0) {
    }
    if (pid == -ECHILD_) return;
    C5(ppoll, 0, 0, &tick, 0, 8);
  }
}

/* Waits for the container. An agent that gives up, or dies, closes its line: then there must be no task. */
static void awaitLine(short events) {
  struct pollfd_ fds[2] = {{line, events, 0}, {answerFd, POLLRDHUP_, 0}};
  C5(ppoll, fds, 2, 0, 0, 8);
  if (!fds[1].revents) return;
  endAll();
  fail("agent", -EPIPE_);
}

static void tell(const char *data, u64 count) {
  while (count > 0) {
    long n = C3(write, line, data, count);
    if (n == -EAGAIN_) {
      awaitLine(POLLOUT_);
      continue;
    }
    if (n <= 0) return; /* the answer says why */
    data += n;
    count -= (u64)n;
  }
}

/* What the first process says of the start; empty when it never ran. */
static u64 hear(char *answer) {
  u64 have = 0;
  while (have < answerBytes - 1 && (have == 0 || answer[have - 1] != '\n')) {
    long n = C3(read, line, answer + have, 1);
    if (n == -EAGAIN_) awaitLine(POLLIN_);
    else if (n <= 0) break;
    else have += (u64)n;
  }
  answer[have] = 0;
  return have;
}

/* Files from `closed` on are not the runtime's; those of `stdio` become its first ones unless there are none. */
static long forkRuntime(const int *stdio) {
  long pid = FORK();
  if (pid != 0) return pid;
  u64 none = 0, action[8] = {0};
  char *envp[1] = {0};
  for (int fd = 0; stdio && fd < 3; fd++) C3(dup3, stdio[fd], fd, 0);
  C2(prctl, PR_SET_PDEATHSIG_, SIGKILL_);
  for (int signal = 1; signal <= 64; signal++) C4(rt_sigaction, signal, action, 0, 8);
  C4(rt_sigprocmask, 2, &none, 0, 8);
  C3(execve, spec.runtime[0], spec.runtime, envp);
  leave(127);
}

static long containerPid(void) {
  char digits[24] = {0};
  long fd = C3(openat, stateFd, "init.pid", O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return 0;
  C3(read, fd, digits, sizeof digits - 1);
  C1(close, fd);
  return (long)number(digits, 0);
}

static void startContainer(const int *stdio) {
  char answer[answerBytes];
  int ends[2], status = 0;
  long r = C4(socketpair, AF_UNIX_, SOCK_STREAM_ | O_CLOEXEC, 0, ends);
  if (r < 0) fail("output", r);
  line = ends[0];
  C3(fcntl, line, F_SETFL, O_NONBLOCK);
  /* our own are the agent's */
  long null = C3(openat, AT_FDCWD, "/dev/null", O_RDWR | O_CLOEXEC);
  if (null < 0) fail("output", null);
  int files[3] = {ends[1], stdio[1] < 0 ? (int)null : stdio[1], stdio[2] < 0 ? (int)null : stdio[2]};
  long runtime = forkRuntime(files);
  if (runtime < 0) fail("fork", runtime);
  C1(close, ends[1]);
  C1(close, null);
  putNumber(text, 100000000 + specBytes + 2);
  tell(text + 1, 8);
  tell("I", 2);
  tell(specData, specBytes);
  u64 bytes = hear(answer);
  if (bytes == 0 || *answer == 'e') {
    /* what it writes is whole then */
    C4(wait4, runtime, &status, 0, 0);
    endAll();
    if (bytes == 0) failRuntime(status);
    writeAll(answerFd, answer, bytes);
    abandonState();
    leave(1);
  }
  C4(wait4, runtime, &status, 0, 0);
  taskPid = containerPid();
  if (status == 0 && taskPid > 1) return;
  endAll();
  failRuntime(status);
}

/* The first process of a container. */
static __attribute__((noreturn)) void runInit(void) {
  int stdio[3] = {-1, -1, -1};
  u8 signals[64];
  line = (int)C3(fcntl, 0, F_DUPFD_CLOEXEC_, 3);
  for (int fd = 1; fd < 3; fd++) stdio[fd] = (int)C3(fcntl, fd, F_DUPFD_CLOEXEC_, 3);
  answerFd = line;
  limitCalls();
  forkTask(stdio);
  writeAll(line, "ok\n", 3);
  forgetSpec();
  closeAgent();
  for (int fd = 1; fd < 3; fd++) C1(close, stdio[fd]);
  while (!taskEnded) {
    struct pollfd_ fds[2] = {{signalFd, POLLIN_, 0}, {line, POLLIN_, 0}};
    C5(ppoll, fds, 2, 0, 0, 8);
    if (fds[0].revents) C3(read, signalFd, buffer, 128);
    reap();
    if (!fds[1].revents || taskEnded) continue;
    long n = C3(read, line, signals, sizeof signals);
    for (long i = 0; i < n; i++) C2(kill, taskPid, signals[i]);
    if (n > 0) continue;
    endAll();
    leave(1);
  }
  writeAll(line, (const char *)&taskStatus, sizeof taskStatus);
  leave(0);
}

/*
 * A session in a container: the runtime starts this program there with our files, and it reads the session's own
 * specification, which comes next. We see to it that an end by force is told, too: that of the container.
 */
static __attribute__((noreturn)) void runBeside(void) {
  int status = 0, last = 0;
  long r = C3(fcntl, controlLine, F_GETFD_, 0);
  if (r < 0) fail("control", r);
  answerFd = controlLine;
  detach();
  long runtime = forkRuntime(0);
  if (runtime < 0) fail("fork", runtime);
  C4(wait4, runtime, &status, 0, 0);
  if (status != 0) {
    endAll();
    failRuntime(status);
  }
  for (int fd = 0; fd < 3; fd++) C1(close, fd);
  while (C4(wait4, -1, &status, 0, 0) > 0) last = status;
  if (last & 0x7f) {
    char *at = put(putNumber(put(text, "exit "), (u64)(last & 0x7f)), "\n");
    writeAll(controlLine, text, (u64)(at - text));
  }
  leave(0);
}

#endif
