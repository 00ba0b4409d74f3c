// SPDX-License-Identifier: MPL-2.0
/* Watches a started task: commands, signals, output, its exit and what it leaves behind. */
#ifndef SERAI_WATCH_H
#define SERAI_WATCH_H

#include "logs.h"
#include "state.h"

/* Everything the task started is a child of ours once its parent is dead: so killing children, again and again. */
static void killRest(void) {
  if (killFd >= 0) C3(write, killFd, "1", 1);
  putNumber(put(text, "/proc/self/task/"), (u64)C0(getpid));
  put(text + length(text), "/children");
  long fd = C3(openat, AT_FDCWD, text, O_RDONLY | O_CLOEXEC);
  if (fd < 0) {
    C2(kill, -taskPid, SIGKILL_);
    return;
  }
  long n = C3(read, fd, buffer, bufferBytes - 1);
  C1(close, fd);
  if (n <= 0) return;
  buffer[n] = 0;
  for (const char *at = buffer; *at;) {
    u64 pid = number(at, &at);
    /* the last number of a full buffer may be cut; killing that would hit someone else */
    if (pid > 1 && *at == ' ') C2(kill, pid, SIGKILL_);
    while (*at && (*at < '0' || *at > '9')) at++;
  }
}

/* What the first process has said of the task's end; its own end counts when it was killed. */
static int containerStatus(int status) {
  int told;
  return C3(read, line, &told, sizeof told) == sizeof told ? told : status;
}

static void reap(void) {
  struct rusage_ usage;
  int status;
  long pid;
  while ((pid = C4(wait4, -1, &status, WNOHANG_, &usage)) > 0)
    if (pid == taskPid && !taskEnded) {
      taskEnded = 1;
      taskStatus = line >= 0 && exitFd >= 0 ? containerStatus(status) : status;
      if (exitFd >= 0 && !killAtMs) recordExit(taskStatus, &usage);
    }
  childrenGone = pid == -ECHILD_;
}

static void signalTask(u8 signal) {
  if (line >= 0) C3(write, line, &signal, 1);
  else C2(kill, taskPid, signal);
}

static u64 monotonicMs(void) {
  struct timespec_ now;
  C2(clock_gettime, CLOCK_MONOTONIC_, &now);
  return (u64)now.seconds * 1000 + (u64)now.nanoseconds / 1000000;
}

/* Any other sender's SIGTERM is ignored: tasks outlive a `pkill serai`. */
static void takeSignals(void) {
  struct signalInfo_ info;
  while (C3(read, signalFd, &info, sizeof info) == sizeof info) {
    if (info.signal != SIGTERM_ || info.pid != 1 || !spec.stopSignal || taskEnded || killAtMs) continue;
    killAtMs = monotonicMs() + spec.stopMs;
    signalTask((u8)spec.stopSignal);
  }
}

static void obey(void) {
  u8 commands[64];
  long n = C3(read, controlFd, commands, sizeof commands);
  for (long i = 0; i < n; i++) {
    if (commands[i] == commandKillAll) killRest();
    else if (taskEnded) return;
    else signalTask(commands[i]);
  }
}

/* Sessions of the agent's may be in it, which are no children of ours. */
static void removeCgroup(const char *path) {
  for (int rounds = 0; *path && rounds < removeRounds; rounds++) {
    struct timespec_ tick = {0, 10000000};
    if (killFd >= 0) C3(write, killFd, "1", 1);
    if (C3(unlinkat, AT_FDCWD, path, AT_REMOVEDIR_) != -EBUSY_) return;
    C5(ppoll, 0, 0, &tick, 0, 8);
  }
}

static void removeCgroups(void) {
  removeCgroup(cgroupPath);
  for (u64 at = 0; at < limitBytes; at += length(limitDirs + at) + 1) removeCgroup(limitDirs + at);
}

/* Somebody removed the agent's data: no agent can find the task any more, so nobody could ever stop it. */
static int isDisowned(void) {
  struct statx_ st;
  return C5(statx, stateFd, "", AT_EMPTY_PATH, STATX_TYPE_NLINK_SIZE, &st) >= 0 && st.nlink == 0;
}

static void serve(void) {
  for (int rounds = 0; !(taskEnded && childrenGone) && rounds < killRounds;) {
    struct pollfd_ fds[4] = {{signalFd, POLLIN_, 0},
                             {controlFd, POLLIN_, 0},
                             {streams[0].pipe, POLLIN_, 0},
                             {streams[1].pipe, POLLIN_, 0}};
    struct timespec_ tick = {0, 10000000}, look = {lookSeconds, 0};
    long ready = C5(ppoll, fds, 4, taskEnded || killAtMs ? &tick : &look, 0, 8);
    /* also between two lines: one that writes all the time never lets the wait run out */
    if (!taskEnded && (isDisowned() || (killAtMs && monotonicMs() >= killAtMs))) killRest();
    if (fds[0].revents) takeSignals();
    if (fds[1].revents) obey();
    if (fds[2].revents) pump(&streams[0]);
    if (fds[3].revents) pump(&streams[1]);
    reap();
    if (taskEnded && !childrenGone) {
      killRest();
      rounds += ready == 0;
    }
  }
  removeCgroups();
  /* bounded: a process that is not ours may have been handed the pipe and go on writing */
  for (int i = 0; i < lastPumps && (pump(&streams[0]) | pump(&streams[1])); i++) {
  }
}

static void closeFrom(int first) {
  if (C3(close_range, first, ~0u, 0) < 0)
    for (int fd = first; fd < 4096; fd++) C1(close, fd);
}

/* Free of what the agent was: its session, signals, directory and open files. */
static void detach(void) {
  C0(setsid);
  C1(umask, 022);
  C1(chdir, "/");
  int first = answerFd == 3 ? 4 : 3; /* 3: the agent's line to a session */
  closeFrom(first);
  C2(prctl, PR_SET_CHILD_SUBREAPER_, 1);
  u64 all = ~0ul, handled = 1ul << (SIGCHLD_ - 1) | 1ul << (SIGTERM_ - 1);
  C4(rt_sigprocmask, 2, &all, 0, 8);
  long r = C4(signalfd4, -1, &handled, 8, O_NONBLOCK | O_CLOEXEC);
  if (r < 0) fail("signals", r);
  signalFd = (int)r;
}

/* The agent's pipes are let go: it must not notice our end by them, nor we its. */
static void closeAgent(void) {
  long null = C3(openat, AT_FDCWD, "/dev/null", O_RDWR | O_CLOEXEC);
  for (int fd = 0; null >= 0 && fd < 3; fd++) C3(dup3, null, fd, 0);
  C1(close, null);
}

#endif
