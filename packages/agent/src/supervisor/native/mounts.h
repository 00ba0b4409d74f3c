// SPDX-License-Identifier: MPL-2.0
/*
 * Mounts a tmpfs (field `M`: the directory, field `o`: its options) or unmounts (field `U`), and answers "ok\n".
 *
 * A task can replace the last name of such a path, so no link is followed there. The host's `mount` can't promise that:
 * since util-linux 2.39 it rejects an open directory as its target.
 */
#ifndef SERAI_MOUNTS_H
#define SERAI_MOUNTS_H

#include "base.h"

static __attribute__((noreturn)) void changeMount(void) {
  long r;
  if (spec.unmount) r = C2(umount2, spec.unmount, MNT_DETACH_ | UMOUNT_NOFOLLOW_);
  else if ((r = C3(openat, AT_FDCWD, spec.mount, O_PATH | O_DIRECTORY | O_NOFOLLOW)) >= 0) {
    putNumber(put(text, "/proc/self/fd/"), (u64)r);
    r = C5(mount, "secrets", text, "tmpfs", MS_NOSUID_ | MS_NODEV_ | MS_NOEXEC_, spec.mountOptions);
  }
  if (r < 0) fail("mount", r);
  writeAll(answerFd, "ok\n", 3);
  leave(0);
}

#endif
