/* SPDX-License-Identifier: MPL-2.0 */
/*
 * The only process of the container that holds a group's network namespace for the docker driver.
 *
 * If a namespace is mounted at /network, it joins that namespace and drops all capabilities. Otherwise it stays in the
 * one that the engine made. It then sleeps until it is killed. Exit code 1: it could not join or drop its capabilities.
 */

#include "sys.h"

enum { CAPABILITY_VERSION_3 = 0x20080522 };

/* Empties the effective, permitted and inheritable sets. Returns 0 or a negative errno. */
static long drop_capabilities(void) {
  struct { unsigned version; int pid; } header = {CAPABILITY_VERSION_3, 0};
  static const struct { unsigned effective, permitted, inheritable; } none[2];
  return C2(capset, &header, none);
}

void program_main(void) {
  long network = C3(openat, AT_FDCWD, "/network", O_RDONLY);
  if (network != -ENOENT_ && (network < 0 || C2(setns, network, CLONE_NEWNET_) != 0 || drop_capabilities() != 0))
    C1(exit_group, 1);
  for (;;) C0(ppoll);
}
