/* SPDX-License-Identifier: MPL-2.0 */
/*
 * The check repeater: runs its arguments as a command once for each byte of input, and writes one `reply` for each run.
 * It exits at the end of its input, and without a reply if it can't create the command's process.
 */

#define SERAI_READS_ARGUMENTS
#include "command.h"

enum { maxOutputBytes = 3 * 1024 };
/* A restart of the Docker daemon can leave the input open with nobody to write to it. */
enum { maxIdleMs = 10 * 60 * 1000 };
/* How often it looks whether a command has exited and left its output open in another process. */
enum { exitPollMs = 100 };
/* Like Docker, it reads such output for up to two seconds. PostgreSQL as PID 1 restarts if an orphan dies of SIGPIPE. */
enum { orphanPolls = 20 };

/* `client/checks/container/repeater.ts` reads this, also from the containers of earlier releases. */
static struct { u32 exitCode, outputBytes; char output[maxOutputBytes]; } reply;

static long must(long result) {
  if (result < 0) C1(exit_group, 1);
  return result;
}

static int isReadable(int file, long withinMs) {
  struct pollfd_ wanted = {file, POLLIN_, 0};
  struct timespec_ timeout = {withinMs / 1000, withinMs % 1000 * 1000000};
  return C3(ppoll, &wanted, 1, &timeout) > 0;
}

/* Moves the arguments out of the process list, where a check such as `pgrep -f worker` would always find them. */
static void hideArguments(char **arguments) {
  u64 size = 0;
  for (char **each = arguments; *each; each++) size += length(*each) + 1;
  char *copy = (char *)must(call_mmap(size));
  for (; *arguments; arguments++, copy++) {
    char *original = *arguments;
    for (*arguments = copy; *original; *original++ = 0) *copy++ = *original;
  }
}

/* Adds output to the reply, and discards what doesn't fit. Returns 0 at its end. */
static int readOutput(int file) {
  static char discarded[4096];
  u64 room = maxOutputBytes - reply.outputBytes;
  if (room == 0) return must(C3(read, file, discarded, sizeof discarded)) > 0;
  long count = must(C3(read, file, reply.output + reply.outputBytes, room));
  reply.outputBytes += count;
  return count > 0;
}

/* Collects a child's output until it exits, and returns its wait status. */
static int finish(long child, int output) {
  int status = 0, isOpen = 1;
  while (must(C3(wait4, child, &status, isOpen ? WNOHANG_ : 0)) == 0)
    if (isReadable(output, exitPollMs)) isOpen = readOutput(output);
  for (int polls = 0; isOpen && polls < orphanPolls; polls++)
    if (isReadable(output, exitPollMs)) isOpen = readOutput(output);
  return status;
}

static void run(char **command, char **variables, long noInput) {
  int output[2];
  must(C2(pipe2, output, O_CLOEXEC));
  long child = must(FORK());
  if (child == 0) {
    must(C0(setsid));
    must(C2(dup3, noInput, 0));
    must(C2(dup3, output[1], 1));
    must(C2(dup3, output[1], 2));
    fail(command[0], execute(command, variables));
  }
  C1(close, output[1]);
  reply.outputBytes = 0;
  int status = finish(child, output[0]), signal = status & 0x7f;
  reply.exitCode = signal ? 128 + signal : status >> 8;
  C1(close, output[0]);
}

void program_main(void) {
  u64 count = initial_stack[0];
  char **arguments = (char **)(initial_stack + 1);
  if (count < 2) fail("a command", -ENOENT_);
  hideArguments(arguments + 1);
  long noInput = must(C3(openat, AT_FDCWD, "/dev/null", O_RDONLY | O_CLOEXEC));
  static char directory[maxPathBytes];
  must(C2(getcwd, directory, sizeof directory));
  for (char request; isReadable(0, maxIdleMs) && C3(read, 0, &request, 1) == 1;) {
    /* The directory may have been replaced. */
    must(C1(chdir, directory));
    run(arguments + 1, arguments + count + 1, noInput);
    must(C3(write, 1, &reply, sizeof reply));
  }
  for (;;) C1(exit_group, 0);
}
