/* SPDX-License-Identifier: MPL-2.0 */
/*
 * Runs its arguments as a command, with the variables in /.serai/environment added to its own. That file holds
 * NAME=value strings that each end with a zero byte. Exit code 127: the command does not exist; 126: it can't be run.
 */

#define SERAI_READS_ARGUMENTS
#include "sys.h"

/* More than the kernel accepts for arguments and environment together. Only the pages that are used take memory. */
enum { maxEnvironmentBytes = 8 * 1024 * 1024, maxPathBytes = 4096 };
enum { unknownFormat = -8 /* ENOEXEC */ };

static u64 length(const char *text) {
  u64 n = 0;
  while (text[n]) n++;
  return n;
}

static void say(const char *text) { C3(write, 2, text, length(text)); }

static __attribute__((noreturn)) void fail(const char *what, long error) {
  say("serai: ");
  say(what);
  say(error == -ENOENT_   ? ": not found in the container\n"
      : error == -EACCES_ ? ": permission denied\n"
                          : ": can't be run; is it a program for this architecture, or a script with a #! line?\n");
  for (;;) C1(exit_group, error == -ENOENT_ ? 127 : 126);
}

/* Returns the value that `variables` has for the name with which `entry` starts, or null. */
static const char *valueIn(char **variables, const char *entry) {
  for (; *variables; variables++)
    for (u64 i = 0; entry[i] && entry[i] == (*variables)[i]; i++)
      if (entry[i] == '=') return *variables + i + 1;
  return 0;
}

static char **environment(char **inherited) {
  const char *path = "/.serai/environment";
  long file = C3(openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
  long memory = call_mmap(maxEnvironmentBytes);
  if (file < 0 || memory < 0) fail(path, file < 0 ? file : memory);
  char *text = (char *)memory;
  u64 size = 0, count = 1;
  for (long n; (n = C3(read, file, text + size, maxEnvironmentBytes - 1 - size)) != 0; size += n)
    if (n < 0) fail(path, n);
  for (u64 at = 0; at < size; at += length(text + at) + 1) count++;
  for (char **each = inherited; *each; each++) count++;
  memory = call_mmap(count * sizeof(char *));
  if (memory < 0) fail(path, memory);
  char **all = (char **)memory, **end = all;
  for (u64 at = 0; at < size; at += length(text + at) + 1) *end++ = text + at;
  for (; *inherited; inherited++)
    if (!valueIn(all, *inherited)) *end++ = *inherited;
  return all;
}

/* Runs a file. As with execvp, one without a #! line goes to the shell, for which the entry before `command` is used. */
static long executeFile(const char *path, char **command, char **variables) {
  long error = C3(execve, path, command, variables);
  if (error != unknownFormat) return error;
  char first = 0;
  C3(read, C3(openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC), &first, 1);
  /* An ELF file for another architecture. */
  if (first == 0x7f) return error;
  command[-1] = "/bin/sh";
  command[0] = (char *)path;
  C3(execve, command[-1], command - 1, variables);
  return error;
}

/* Searches PATH as execvp does, and returns the error if no candidate runs. */
static long execute(char **command, char **variables) {
  const char *name = command[0], *directories = valueIn(variables, "PATH=");
  for (const char *c = name; *c; c++)
    if (*c == '/') return executeFile(name, command, variables);
  static char path[maxPathBytes];
  long result = -ENOENT_;
  for (const char *at = directories; at && *at; at += *at == ':') {
    u64 n = 0;
    for (; *at && *at != ':'; at++)
      if (n < maxPathBytes) path[n++] = *at;
    if (n == 0 || n + length(name) + 2 > maxPathBytes) continue;
    path[n++] = '/';
    for (const char *c = name; (path[n++] = *c); c++) {}
    long error = executeFile(path, command, variables);
    if (error == -EACCES_) result = error;
    else if (error != -ENOENT_ && error != -ENOTDIR_) return error;
  }
  return result;
}

void program_main(void) {
  u64 count = initial_stack[0];
  char **arguments = (char **)(initial_stack + 1);
  if (count < 2) fail("a command", -ENOENT_);
  fail(arguments[1], execute(arguments + 1, environment(arguments + count + 1)));
}
