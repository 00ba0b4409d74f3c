// SPDX-License-Identifier: MPL-2.0
/*
 * Starts helpers for an agent, which need not fork for that: a fork copies the page tables of all its memory.
 *
 * fd 0 is the agent's line; its end is ours. A socket `launcher-<pid>` listens in the directory of field `F`, then fd 1
 * says "ok\n". The agent opens that name and removes it: after that nobody else can reach us. Each connection brings
 *   't' or 's', the path of a helper, NUL, a label, NUL
 * and becomes the helper's fd 0 and 1. For a session ('s') it becomes fd 3: another socket, `session-<pid>`, is
 * announced on it as "session <pid>\n" and takes three more connections, for fd 0, 1 and 2.
 * What the agent says to a helper is read by the helper alone: nothing of it is ever in our memory.
 */
#ifndef SERAI_LAUNCHER_H
#define SERAI_LAUNCHER_H

#include "session.h"

enum {
  backlog = 4096,       /* starts that wait for their fork; the kernel may allow fewer */
  maxHeaderBytes = 8192 /* of a helper's path and label */
};

static void handleSignals(u64 handler) {
  u64 action[8] = {handler}; /* 0: SIG_DFL, 1: SIG_IGN */
  C4(rt_sigaction, SIGCHLD_, action, 0, 8);
  C4(rt_sigaction, SIGPIPE_, action, 0, 8);
}

static int listenAs(const char *name) {
  struct unixAddress_ address = {AF_UNIX_, {0}};
  putNumber(put(text, name), (u64)C0(getpid));
  u64 bytes = length(text);
  memcpy(address.path, text, bytes);
  long fd = C3(socket, AF_UNIX_, SOCK_STREAM_ | O_CLOEXEC, 0);
  if (fd < 0) fail("socket", fd);
  C3(unlinkat, AT_FDCWD, text, 0);
  long r = C3(bind, fd, &address, sizeof address.family + bytes + 1);
  if (r >= 0) r = C2(listen, fd, backlog);
  if (r < 0) fail("socket", r);
  return (int)fd;
}

/* The three other connections of a session; its agent may have given up. */
static void takeStreams(int line) {
  int listener = listenAs("session-");
  put(putNumber(put(text, "session "), (u64)C0(getpid)), "\n");
  writeAll(line, text, length(text));
  for (int fd = 0; fd < 3; fd++) {
    struct pollfd_ fds[2] = {{listener, POLLIN_, 0}, {line, POLLIN_, 0}};
    C5(ppoll, fds, 2, 0, 0, 8);
    if (fds[1].revents) leave(1);
    long stream = C4(accept4, listener, 0, 0, O_CLOEXEC);
    if (stream < 0) fail("socket", stream);
    C3(dup3, stream, fd, 0);
  }
}

/* `line` is above 3: that is where we listen. */
static __attribute__((noreturn)) void becomeHelper(int line) {
  static char header[maxHeaderBytes];
  char *argv[3] = {"serai-supervisor", 0, 0}, *envp[1] = {0};
  answerFd = line;
  handleSignals(0);
  /* one by one: what follows is for the helper */
  for (u64 at = 0, ends = 0; ends < 2; at++) {
    if (at == maxHeaderBytes || C3(read, line, header + at, 1) != 1) leave(1);
    if (header[at]) continue;
    if (ends++ == 0) argv[1] = header + at + 1;
  }
  if (*header == 's') takeStreams(line);
  else for (int fd = 0; fd < 2; fd++) C3(dup3, line, fd, 0);
  if (*header == 's') C3(dup3, line, controlLine, 0);
  fail("helper", C3(execve, header + 1, argv, envp));
}

static __attribute__((noreturn)) void launch(void) {
  long r = C1(chdir, spec.launcher);
  if (r < 0) fail("directory", r);
  closeFrom(3);
  handleSignals(1);
  C1(umask, 077);
  int listener = listenAs("launcher-");
  writeAll(1, "ok\n", 3);
  for (;;) {
    struct pollfd_ fds[2] = {{0, POLLIN_, 0}, {listener, POLLIN_, 0}};
    struct timespec_ tick = {0, 10000000};
    C5(ppoll, fds, 2, 0, 0, 8);
    if (fds[0].revents) leave(0);
    if (!fds[1].revents) continue;
    long line = C4(accept4, listener, 0, 0, O_CLOEXEC);
    if (line < 0) { /* the machine is short of files: not for ever */
      C5(ppoll, 0, 0, &tick, 0, 8);
      continue;
    }
    long pid = FORK();
    if (pid == 0) becomeHelper((int)line);
    if (pid < 0) {
      put(putNumber(put(text, "error fork "), (u64)-pid), "\n");
      writeAll((int)line, text, length(text));
    }
    C1(close, line);
  }
}

#endif
