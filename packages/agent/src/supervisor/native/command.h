/* SPDX-License-Identifier: MPL-2.0 */
/* Finds and runs a command inside a container. */

#include "sys.h"

enum { maxPathBytes = 4096 };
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
