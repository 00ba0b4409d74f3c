/* SPDX-License-Identifier: MPL-2.0 */
/*
 * Runs its arguments as a command, with the variables in /.serai/environment added to its own. That file holds
 * NAME=value strings that each end with a zero byte. Exit code 127: the command does not exist; 126: it can't be run.
 */

#define SERAI_READS_ARGUMENTS
#include "command.h"

/* More than the kernel accepts for arguments and environment together. Only the pages that are used take memory. */
enum { maxEnvironmentBytes = 8 * 1024 * 1024 };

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

void program_main(void) {
  u64 count = initial_stack[0];
  char **arguments = (char **)(initial_stack + 1);
  if (count < 2) fail("a command", -ENOENT_);
  fail(arguments[1], execute(arguments + 1, environment(arguments + count + 1)));
}
