// SPDX-License-Identifier: MPL-2.0
/* The state directory: the files in which an agent finds the task and its exit status. */
#ifndef SERAI_STATE_H
#define SERAI_STATE_H

#include "base.h"

/* Field 22 of /proc/<pid>/stat: with the pid it names a process for ever (until the next boot). */
static u64 startTime(long pid) {
  char stat[1024];
  putNumber(put(text, "/proc/"), (u64)pid);
  put(text + length(text), "/stat");
  long fd = C3(openat, AT_FDCWD, text, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return 0;
  long n = C3(read, fd, stat, sizeof stat - 1);
  C1(close, fd);
  if (n <= 0) return 0;
  stat[n] = 0;
  /* the name in parentheses may hold anything: fields are counted from the last ')' */
  long at = n;
  while (at > 0 && stat[at] != ')') at--;
  for (int spaces = 0; at < n && spaces < 20; at++) spaces += stat[at] == ' ';
  return number(stat + at, 0);
}

static int makeFifo(const char *name) {
  long r = C4(mknodat, stateFd, name, S_IFIFO_ | 0600, 0);
  if (r < 0) fail("state", r);
  r = C3(openat, stateFd, name, O_RDWR | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
  if (r < 0) fail("state", r);
  return (int)r;
}

static void openState(void) {
  long r = C3(openat, AT_FDCWD, spec.stateDir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (r < 0) fail("state", r);
  stateFd = (int)r;
  removeState("pid");
  removeState("exit");
  removeState("exit.tmp");
  removeState("pid.tmp");
  removeState("alive");
  removeState("ctl");
  r = C4(openat, stateFd, "exit.tmp", O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
  if (r < 0) fail("state", r);
  exitFd = (int)r;
  memset(buffer, '\n', reservedBytes);
  r = C3(write, exitFd, buffer, reservedBytes);
  if (r != reservedBytes) fail("state", r < 0 ? r : -28);
  controlFd = makeFifo("ctl");
  makeFifo("alive");
}

/* "ok <pid> <start> <own pid> <own start>" */
static void sayStarted(int fd) {
  u64 own = (u64)C0(getpid), ownStart = startTime((long)own), start = startTime(taskPid);
  char *at = putNumber(put(putNumber(put(text, "ok "), (u64)taskPid), " "), start);
  at = put(putNumber(put(putNumber(put(at, " "), own), " "), ownStart), "\n");
  writeAll(fd, text, (u64)(at - text));
}

/* `pid`: what another agent needs to find us again. Answers the agent that waits with the same facts. */
static void recordStart(void) {
  u64 own = (u64)C0(getpid), ownStart = startTime((long)own), start = startTime(taskPid);
  char *at = putNumber(put(text, "pid="), (u64)taskPid);
  at = putNumber(put(at, "\nstart="), start);
  at = putNumber(put(at, "\nsupervisor="), own);
  at = putNumber(put(at, "\nsupervisor_start="), ownStart);
  at = put(put(put(at, "\nboot="), spec.boot), "\n");
  if (*cgroupPath) at = put(put(put(at, "cgroup="), cgroupPath), "\n");
  long fd = C4(openat, stateFd, "pid.tmp", O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
  long wrote = fd < 0 ? fd : C3(write, fd, text, at - text);
  if (wrote == at - text) wrote = C4(renameat, stateFd, "pid.tmp", stateFd, "pid");
  if (wrote < 0) {
    C2(kill, taskPid, SIGKILL_);
    C4(wait4, taskPid, 0, 0, 0);
    fail("state", wrote);
  }
  C1(close, fd);
  sayStarted(answerFd);
}

/* Processes of the task that were killed for its memory limit: "oom_kill <n>" in a file of its cgroup's. */
static u64 countOomKills(void) {
  static const char key[] = "\noom_kill ";
  long fd = *memoryEvents ? C3(openat, AT_FDCWD, memoryEvents, O_RDONLY | O_CLOEXEC) : -1;
  if (fd < 0) return 0;
  long n = C3(read, fd, text, sizeof text - 1);
  C1(close, fd);
  text[n > 0 ? n : 0] = 0;
  for (const char *at = text; *at; at++) {
    u64 same = 0;
    while (key[same] && at[same] == key[same]) same++;
    if (!key[same]) return number(at + same, 0);
  }
  return 0;
}

/* Not synced to disk: when the machine goes down, the task went with it and its exit code means nothing. */
static void recordExit(int status, const struct rusage_ *usage) {
  u64 oomKills = countOomKills();
  char *at = putNumber(put(text, "status="), (u64)(u32)status);
  at = putNumber(put(at, "\nmaxrss_kb="), (u64)usage->maxrss_kb);
  at = putNumber(put(at, "\nuser_us="), (u64)(usage->user_s * 1000000 + usage->user_us));
  at = putNumber(put(at, "\nsystem_us="), (u64)(usage->system_s * 1000000 + usage->system_us));
  at = putNumber(put(at, "\noom_kills="), oomKills);
  at = put(putNumber(put(at, "\ndropped_log_bytes="), droppedBytes), "\n");
  C4(pwrite64, exitFd, text, at - text, 0);
  C2(ftruncate, exitFd, at - text);
  C4(renameat, stateFd, "exit.tmp", stateFd, "exit");
}

#endif
