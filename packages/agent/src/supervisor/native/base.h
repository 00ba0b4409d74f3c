// SPDX-License-Identifier: MPL-2.0
/* The supervisor's limits and variables, text formatting, and the reply to a failed start. */
#ifndef SERAI_BASE_H
#define SERAI_BASE_H

#include "sys.h"

enum {
  maxSpecBytes = 4 << 20,  /* of arguments and environment; the kernel takes no more either */
  bufferBytes = 64 << 10,  /* what a pipe holds */
  reservedBytes = 256,     /* of the exit file, so that a full disk can't swallow the exit code */
  killRounds = 500,        /* x 10 ms: how long to wait for processes that don't die of SIGKILL */
  maxSocketPath = 108,     /* with its end, as the kernel takes it */
  maxLogIndex = 999999999, /* of a log file's name that is believed */
  wholeLineBytes = 16384,  /* up to this length no line is spread over two log files */
  maxSkips = 16,           /* log names in a row that something unusable stands in for */
  lastPumps = 1024,        /* reads of what is left in the pipes at the end, of 64 KiB each */
  commandKillAll = 255,    /* in `ctl`; any other byte is the number of a signal for the task */
  lookSeconds = 5,         /* between two looks at the state directory */
  removeRounds = 50,       /* x 10 ms: attempts to remove a cgroup whose last processes are on their way out */
  limitDirBytes = 8192     /* of the cgroups of version 1 that a task may have, one for each controller */
};

enum { sessionNone, sessionPipes, sessionTerminal };

struct unixAddress_ { unsigned short family; char path[maxSocketPath]; };

struct stream {
  char kind[8];    /* "stdout" or "stderr" */
  int pipe;        /* reading end, -1: closed */
  int file;        /* current log file, -1: none */
  u64 index, size; /* of the current log file */
  int midLine;     /* what was written last is no whole line */
  int times;       /* time records of the current log file, -1: none */
  u64 timesBytes;  /* their size */
  u64 lastUs;      /* time of the last one */
  u64 lastOffset;  /* and its offset */
};

static struct {
  char *stateDir, *logRoot, *logPath, *logName, *command, *cwd, *cgroup, *boot, *socket, *launcher, *network, *callRules;
  char *mount, *mountOptions, *unmount, *passwd, *group, *closed, *kept;
  char **argv, **envp, **runtime;
  u32 *groups;
  u64 commands, groupCount, uid, gid, maxBytes, maxFiles, rows, columns, stopSignal, stopMs;
  int hasIdentity, session, isConfined, isInit;
} spec;

static char buffer[bufferBytes];
static char text[1024];
static int stateFd = -1, logFd = -1, exitFd = -1, controlFd = -1, signalFd = -1, killFd = -1;
static struct stream streams[2] = {{.kind = "stdout", .pipe = -1, .file = -1, .times = -1},
                                   {.kind = "stderr", .pipe = -1, .file = -1, .times = -1}};
static long taskPid;
static char logName[256], cgroupPath[512], memoryEvents[512];
static char limitDirs[limitDirBytes]; /* one after the other, each with its end */
static u64 limitBytes;
static char *specData;
static u64 specBytes, pointerBytes;
static u64 droppedBytes;
static int taskEnded, taskStatus, childrenGone;
static u64 killAtMs; /* not 0 once the machine shuts down */
static int answerFd = 1;
static int line = -1; /* between us and the first process of the task's container */

/* gcc calls these for plain C code, too */
void *memset(void *to, int byte, u64 count) {
  for (u64 i = 0; i < count; i++) ((volatile char *)to)[i] = (char)byte;
  return to;
}
void *memcpy(void *to, const void *from, u64 count) {
  for (u64 i = 0; i < count; i++) ((volatile char *)to)[i] = ((const char *)from)[i];
  return to;
}

static u64 length(const char *s) {
  u64 n = 0;
  while (s[n]) n++;
  return n;
}

/* --- text in `text` --- */

static char *put(char *at, const char *s) {
  while (*s && at < text + sizeof text - 1) *at++ = *s++;
  *at = 0;
  return at;
}

static char *putNumber(char *at, u64 value) {
  char digits[24];
  int n = 0;
  do digits[n++] = (char)('0' + value % 10);
  while (value /= 10);
  while (n > 0 && at < text + sizeof text - 1) *at++ = digits[--n];
  *at = 0;
  return at;
}

/* Number at `s`, and where it ends. */
static u64 number(const char *s, const char **end) {
  u64 value = 0;
  while (*s >= '0' && *s <= '9') value = value * 10 + (u64)(*s++ - '0');
  if (end) *end = s;
  return value;
}

static void writeAll(int fd, const char *data, u64 count) {
  while (count > 0) {
    long n = C3(write, fd, data, count);
    if (n <= 0) return;
    data += n;
    count -= (u64)n;
  }
}

static __attribute__((noreturn)) void leave(int code) {
  for (;;) C1(exit_group, code);
}

static void removeState(const char *name) { C3(unlinkat, stateFd, name, 0); }

static void abandonState(void) {
  if (stateFd < 0) return;
  removeState("alive");
  removeState("ctl");
  removeState("exit.tmp");
  removeState("pid.tmp");
}

/* Tells the agent why nothing was started. */
static __attribute__((noreturn)) void fail(const char *step, long error) {
  abandonState();
  char *at = put(text, "error ");
  at = put(put(at, step), " ");
  at = put(putNumber(at, (u64)-error), "\n");
  writeAll(answerFd, text, (u64)(at - text));
  leave(1);
}

#endif
