// SPDX-License-Identifier: MPL-2.0
/*
 * A program that somebody looks at: with pipes or with a terminal of its own, for as long as the agent holds on to it.
 *
 * fd 0 brings the specification and then the program's input; fd 1 and 2 take its output; fd 3 is the agent's line:
 *   to the agent  "ok <pid> <start> <own pid> <own start>\n" or "error <step> <errno>\n", later "exit <status>\n"
 *   from it       'W' and four bytes: rows and columns, high byte first; its end, or any other byte: kill everything
 * Nothing outlives the session: what the program leaves behind is killed, too. One buffer per direction, so whoever
 * does not read holds up whoever writes.
 */
#ifndef SERAI_SESSION_H
#define SERAI_SESSION_H

#include "spec.h"
#include "task.h"
#include "watch.h"

enum {
  relayBytes = 32 << 10,
  controlLine = 3,
  graceRounds = 10, /* x 10 ms: for what the program left behind to end by itself, e.g. a tee */
  endOfInput = 4    /* Ctrl-D, as the terminal is set up at first */
};

struct relay {
  int from, to; /* -1: closed */
  u64 at, count; /* what was read and not yet written */
  char data[relayBytes];
};
struct terminalSize_ { unsigned short rows, columns, x, y; };

static struct relay input, output[2];
static int terminal = -1;
static u8 message[5];
static u64 messageBytes;
static int letGo; /* the agent is gone, or wants an end */

static void closeEnd(int *fd) {
  if (*fd >= 0) C1(close, *fd);
  *fd = -1;
}

static void unblock(int fd) { C3(fcntl, fd, F_SETFL, O_NONBLOCK); }

static void takeIn(struct relay *r) {
  long n = C3(read, r->from, r->data, relayBytes);
  if (n == -EAGAIN_) return;
  r->at = 0;
  r->count = n > 0 ? (u64)n : 0;
  if (n <= 0) closeEnd(&r->from);
}

static void giveOut(struct relay *r) {
  long n = C3(write, r->to, r->data + r->at, r->count);
  if (n == -EAGAIN_) return;
  if (n <= 0) {
    closeEnd(&r->to);
    closeEnd(&r->from);
    r->count = 0;
    return;
  }
  r->at += (u64)n;
  r->count -= (u64)n;
}

static struct pollfd_ interestOf(const struct relay *r) {
  struct pollfd_ fd = {r->count > 0 ? r->to : r->from, r->count > 0 ? POLLOUT_ : POLLIN_, 0};
  return fd;
}

static void relayStep(struct relay *r, short events) {
  if (!events) return;
  if (r->count > 0) giveOut(r);
  else if (r->from >= 0) takeIn(r);
}

/* Input has ended: a pipe is closed, a terminal gets the character that says so. */
static void endInput(void) {
  if (input.from >= 0 || input.to < 0 || input.count > 0) return;
  if (terminal >= 0) {
    char end = endOfInput;
    C3(write, input.to, &end, 1);
  }
  closeEnd(&input.to);
}

static void resize(u32 rows, u32 columns) {
  struct terminalSize_ size = {(unsigned short)rows, (unsigned short)columns, 0, 0};
  if (terminal >= 0 && rows && columns) C3(ioctl, terminal, TIOCSWINSZ_, &size);
}

static void hearAgent(void) {
  long n = C3(read, controlLine, message + messageBytes, sizeof message - messageBytes);
  if (n == -EAGAIN_) return;
  messageBytes += n > 0 ? (u64)n : 0;
  if (n <= 0 || message[0] != 'W') letGo = 1;
  if (messageBytes < sizeof message) return;
  messageBytes = 0;
  resize((u32)message[1] << 8 | message[2], (u32)message[3] << 8 | message[4]);
}

static void sessionPipe(int *reader, int *writer) {
  int ends[2];
  long r = C2(pipe2, ends, O_CLOEXEC);
  if (r < 0) fail("output", r);
  /* so that the program may open /dev/stdout by name, too */
  if (spec.hasIdentity) C3(fchown, ends[1], spec.uid, spec.gid);
  *reader = ends[0];
  *writer = ends[1];
}

/* The program's end of a new terminal; ours is `terminal`. */
static int openTerminal(void) {
  int locked = 0;
  long r = C3(openat, AT_FDCWD, "/dev/ptmx", O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
  if (r < 0) fail("terminal", r);
  terminal = (int)r;
  r = C3(ioctl, terminal, TIOCSPTLCK_, &locked);
  if (r >= 0) r = C3(ioctl, terminal, TIOCGPTPEER_, O_RDWR | O_NOCTTY | O_CLOEXEC);
  if (r < 0) fail("terminal", r);
  if (spec.hasIdentity) C3(fchown, r, spec.uid, spec.gid);
  resize((u32)spec.rows, (u32)spec.columns);
  return (int)r;
}

static void startSession(void) {
  int stdio[3] = {-1, -1, -1};
  if (spec.session == sessionTerminal) {
    stdio[0] = stdio[1] = stdio[2] = openTerminal();
    long copy = C3(fcntl, terminal, F_DUPFD_CLOEXEC_, 0);
    if (copy < 0) fail("terminal", copy);
    input.to = (int)copy;
    output[0].from = terminal;
    output[1].from = -1;
  } else {
    sessionPipe(&stdio[0], &input.to);
    sessionPipe(&output[0].from, &stdio[1]);
    sessionPipe(&output[1].from, &stdio[2]);
  }
  input.from = 0;
  output[0].to = 1;
  output[1].to = 2;
  forkTask(stdio);
  /* the program's end of a terminal stays open here: it may close its own, and must not be hung up for that */
  for (int i = 0; i < 3 && spec.session == sessionPipes; i++) C1(close, stdio[i]);
  for (int fd = 0; fd <= controlLine; fd++) unblock(fd);
  unblock(input.to);
  for (int i = 0; i < 2; i++)
    if (output[i].from >= 0) unblock(output[i].from);
}

/* What is left to be read, once nobody is there to write more. True when all of it is with the agent. */
static int drained(struct relay *r) {
  if (r->count == 0 && r->from >= 0) takeIn(r);
  /* another process may have been handed the pipe: it is not waited for */
  if (r->count == 0) closeEnd(&r->from);
  return r->from < 0 && r->count == 0;
}

static void endLeftovers(int *rounds, int idle) {
  *rounds += idle;
  if (letGo || *rounds >= graceRounds) killRest();
}

static void serveSession(void) {
  int rounds = 0, done = 0;
  while (!done && rounds < killRounds) {
    struct pollfd_ fds[5] = {{signalFd, POLLIN_, 0},
                             {letGo ? -1 : controlLine, POLLIN_, 0},
                             interestOf(&input),
                             interestOf(&output[0]),
                             interestOf(&output[1])};
    struct timespec_ tick = {0, 10000000};
    int leaving = (taskEnded || letGo) && !childrenGone;
    long ready = C5(ppoll, fds, 5, leaving ? &tick : 0, 0, 8);
    if (fds[0].revents) C3(read, signalFd, buffer, 128);
    if (fds[1].revents) hearAgent();
    relayStep(&input, fds[2].revents);
    relayStep(&output[0], fds[3].revents);
    relayStep(&output[1], fds[4].revents);
    endInput();
    reap();
    if ((taskEnded || letGo) && !childrenGone) endLeftovers(&rounds, ready == 0);
    if (taskEnded && childrenGone) done = letGo || (drained(&output[0]) & drained(&output[1]));
  }
  C1(close, 1);
  C1(close, 2);
  char *at = put(putNumber(put(text, "exit "), (u64)(u32)taskStatus), "\n");
  writeAll(controlLine, text, (u64)(at - text));
  /* until the agent has read that: a message of its own that nobody takes would break the line before it can */
  C2(shutdown, controlLine, SHUT_WR_);
  struct pollfd_ line = {controlLine, POLLIN_, 0};
  do C5(ppoll, &line, 1, 0, 0, 8);
  while (C3(read, controlLine, message, sizeof message) > 0);
}

/* Reports the start; the specification is forgotten, the agent's line is kept. */
static void runSession(void) {
  limitCalls();
  startSession();
  sayStarted(controlLine);
  forgetSpec();
  serveSession();
  leave(0);
}

#endif
