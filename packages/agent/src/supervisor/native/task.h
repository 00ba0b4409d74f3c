// SPDX-License-Identifier: MPL-2.0
/* Starts the task's process with its user, cgroup, network and restrictions. */
#ifndef SERAI_TASK_H
#define SERAI_TASK_H

#include "spec.h"

struct failure { long step, error; };
/* arrays, not pointers: so that the program needs no relocation */
static const char stepNames[][12] = {"cgroup", "network", "session", "output",    "terminal",
                                     "groups", "group",   "user",    "directory", "exec", "view"};
enum { stepCgroup, stepNetwork, stepSession, stepOutput, stepTerminal,
       stepGroups, stepGroup,   stepUser,    stepDirectory, stepExec, stepView };

static void must(int fd, long step, long result) {
  if (result >= 0) return;
  struct failure failure = {step, result};
  writeAll(fd, (const char *)&failure, sizeof failure);
  leave(127);
}

static void joinNetwork(int error) {
  long fd = C3(openat, AT_FDCWD, spec.network, O_RDONLY | O_CLOEXEC);
  must(error, stepNetwork, fd);
  must(error, stepNetwork, C2(setns, fd, CLONE_NEWNET_));
}

enum { CLONE_NEWNS_ = 0x20000, MS_BIND_ = 0x1000, MS_REC_ = 0x4000, MS_SLAVE_ = 0x80000 };

/* Covers a directory that the task's user can't enter with one that leads only to `spec.kept`. */
static void openPassage(int error) {
  long kept = C3(openat, AT_FDCWD, spec.kept, O_PATH | O_DIRECTORY | O_CLOEXEC);
  must(error, stepView, kept);
  must(error, stepView, C5(mount, "serai", spec.closed, "tmpfs", MS_NOSUID_ | MS_NODEV_, "size=64k,mode=0711"));
  long mask = C1(umask, 0);
  for (u64 i = length(spec.closed) + 1, end = length(spec.kept); i <= end; i++) {
    if (i < end && spec.kept[i] != '/') continue;
    spec.kept[i] = 0;
    must(error, stepView, C3(mkdirat, AT_FDCWD, spec.kept, 0711));
    if (i < end) spec.kept[i] = '/';
  }
  C1(umask, mask);
  putNumber(put(text, "/proc/self/fd/"), (u64)kept);
  must(error, stepView, C5(mount, text, spec.kept, 0, MS_BIND_ | MS_REC_, 0));
}

/* See FileView in ../spec.ts. It restricts nothing, so root in a container that may not mount goes on without it. */
static void enterView(int error) {
  if (C1(unshare, CLONE_NEWNS_) < 0 || C5(mount, 0, "/", 0, MS_SLAVE_ | MS_REC_, 0) < 0) return;
  if (spec.passwd && spec.group) {
    must(error, stepView, C5(mount, spec.passwd, "/etc/passwd", 0, MS_BIND_, 0));
    must(error, stepView, C5(mount, spec.group, "/etc/group", 0, MS_BIND_, 0));
  }
  if (spec.closed && spec.kept) openPassage(error);
}

/* The first of the candidates that there is, as execvp does it. */
static long execute(void) {
  long result = -ENOENT_;
  char *command = spec.command;
  for (u64 i = 0; i < spec.commands; i++) {
    long r = C3(execve, command, spec.argv, spec.envp);
    if (r != -ENOENT_ && r != -ENOTDIR_ && r != -EACCES_) return r;
    if (r == -EACCES_) result = r;
    command += length(command) + 2; /* its end, and the letter of the next one's field */
  }
  return result;
}

enum { PR_SET_KEEPCAPS_ = 8, PR_CAP_AMBIENT_ = 47, PR_CAP_AMBIENT_RAISE_ = 2, CAP_NET_BIND_SERVICE_ = 10 };

/* Keeps only the right to bind ports below 1024, which containers have too, if the agent has it. Exec drops the rest. */
static void confine(int error) {
  struct { u32 version, pid; } header = {0x20080522, 0};
  u32 bit = 1u << CAP_NET_BIND_SERVICE_;
  struct { u32 effective, permitted, inheritable; } sets[2] = {{bit, bit, bit}, {0, 0, 0}};
  if (C2(capset, &header, sets) == 0) C3(prctl, PR_CAP_AMBIENT_, PR_CAP_AMBIENT_RAISE_, CAP_NET_BIND_SERVICE_);
  must(error, stepUser, C5(prctl, PR_SET_NO_NEW_PRIVS_, 1, 0, 0, 0));
}

/* In the child, up to exec. `error` is the pipe that closes by itself when exec succeeds; -1 in `stdio`: nothing. */
static __attribute__((noreturn)) void becomeTask(int error, const int *stdio, int joinFd) {
  if (joinFd >= 0) must(error, stepCgroup, C3(write, joinFd, "0", 1));
  if (spec.network) joinNetwork(error);
  if (spec.passwd || spec.closed) enterView(error);
  must(error, stepSession, C0(setsid));
  long null = C3(openat, AT_FDCWD, "/dev/null", O_RDWR | O_CLOEXEC);
  must(error, stepOutput, null);
  for (int fd = 0; fd < 3; fd++) must(error, stepOutput, C3(dup3, stdio[fd] >= 0 ? stdio[fd] : null, fd, 0));
  if (spec.session == sessionTerminal) must(error, stepTerminal, C3(ioctl, 0, TIOCSCTTY_, 0));
  if (spec.hasIdentity) {
    must(error, stepGroups, C2(setgroups, spec.groupCount, spec.groups));
    must(error, stepGroup, C3(setresgid, spec.gid, spec.gid, spec.gid));
    if (spec.isConfined) C2(prctl, PR_SET_KEEPCAPS_, 1);
    must(error, stepUser, C3(setresuid, spec.uid, spec.uid, spec.uid));
    if (spec.isConfined) confine(error);
  }
  /* after the change of user, which clears it: the task does not outlive a supervisor that is killed */
  C2(prctl, PR_SET_PDEATHSIG_, SIGKILL_);
  must(error, stepDirectory, C1(chdir, spec.cwd));
  u64 none = 0, action[8] = {0}; /* all zero: SIG_DFL */
  for (int signal = 1; signal <= 64; signal++) C4(rt_sigaction, signal, action, 0, 8);
  C4(rt_sigprocmask, 2, &none, 0, 8);
  must(error, stepExec, execute());
  leave(127);
}

static void makePipe(struct stream *s, int *writer) {
  int ends[2];
  long r = C2(pipe2, ends, O_CLOEXEC);
  if (r < 0) fail("output", r);
  C3(fcntl, ends[0], F_SETFL, O_NONBLOCK);
  /* so that the task may open /dev/stdout by name, too */
  if (spec.hasIdentity) C3(fchown, ends[1], spec.uid, spec.gid);
  s->pipe = ends[0];
  *writer = ends[1];
}

static int openCgroup(const char *file) {
  if (!*cgroupPath) return -1;
  put(put(put(text, cgroupPath), "/"), file);
  long fd = C3(openat, AT_FDCWD, text, O_WRONLY | O_CLOEXEC);
  return fd < 0 ? -1 : (int)fd;
}

/* Starts the task with these files as its standard ones, in its cgroup. */
static void forkTask(const int *stdio) {
  int error[2];
  struct failure failure;
  int joinFd = openCgroup("cgroup.procs");
  if (*cgroupPath && joinFd < 0) fail("cgroup", -ENOENT_);
  long r = C2(pipe2, error, O_CLOEXEC);
  if (r < 0) fail("output", r);
  r = FORK();
  if (r < 0) fail("fork", r);
  if (r == 0) becomeTask(error[1], stdio, joinFd);
  taskPid = r;
  C1(close, error[1]);
  if (joinFd >= 0) C1(close, joinFd);
  /* an agent that gives up, or dies, closes its line: then there must be no task */
  struct pollfd_ fds[2] = {{error[0], POLLIN_, 0}, {answerFd, POLLRDHUP_, 0}};
  C5(ppoll, fds, 2, 0, 0, 8);
  if (fds[1].revents) {
    C2(kill, taskPid, SIGKILL_);
    fail("agent", -EPIPE_);
  }
  if (readFully(error[0], (char *)&failure, sizeof failure) == sizeof failure) {
    C4(wait4, taskPid, 0, 0, 0);
    fail(stepNames[failure.step], failure.error);
  }
  C1(close, error[0]);
}

static int digit(char c) { return c <= '9' ? c - '0' : c - 'a' + 10; }

/* For this process and all that it starts, for ever. The rules come as hex, 8 bytes each. */
static void limitCalls(void) {
  if (!spec.callRules) return;
  char *rules = spec.callRules;
  u64 bytes = length(rules) / 2;
  for (u64 i = 0; i < bytes; i++) rules[i] = (char)(digit(rules[2 * i]) << 4 | digit(rules[2 * i + 1]));
  struct { unsigned short count; char *rules; } program = {(unsigned short)(bytes / 8), rules};
  long r = C3(seccomp, SECCOMP_SET_MODE_FILTER_, 0, &program);
  if (r < 0) fail("system calls", r);
}

#endif
