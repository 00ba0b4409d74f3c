// SPDX-License-Identifier: MPL-2.0
/* Reads the specification from fd 0. ../spec.ts defines its format. */
#ifndef SERAI_SPEC_H
#define SERAI_SPEC_H

#include "base.h"

static u64 readFully(int fd, char *to, u64 count) {
  u64 have = 0;
  while (have < count) {
    long n = C3(read, fd, to + have, count - have);
    if (n <= 0) break;
    have += (u64)n;
  }
  return have;
}

static char *map(u64 bytes) {
  long at = call_mmap(bytes);
  if (at < 0 && at > -4096) fail("memory", at);
  return (char *)at;
}

/* Keeps a text that is needed after the specification is forgotten. */
static void keep(char *to, u64 room, const char *value) {
  if (length(value) >= room) fail("specification", -EPROTO_);
  memcpy(to, value, length(value) + 1);
}

struct counts { u64 arguments, variables, runtime; };

/* One field: its first character says what it is. */
static void takeField(char *field, struct counts *counts) {
  char *value = field + 1;
  switch (*field) {
    case 'S': spec.stateDir = value; break;
    case 'L': spec.logRoot = value; break;
    case 'l': spec.logPath = value; break;
    case 'N': spec.logName = value; break;
    case 'm': spec.maxBytes = number(value, 0); break;
    case 'n': spec.maxFiles = number(value, 0); break;
    /* several are next to each other */
    case 'c': if (spec.commands++ == 0) spec.command = value; break;
    case 'd': spec.cwd = value; break;
    case 'C': spec.cgroup = value; break;
    case 'b': spec.boot = value; break;
    case 'D': spec.socket = value; break;
    case 'F': spec.launcher = value; break;
    case 'M': spec.mount = value; break;
    case 'o': spec.mountOptions = value; break;
    case 'U': spec.unmount = value; break;
    case 'k': spec.stopSignal = number(value, 0); break;
    case 't': spec.stopMs = number(value, 0); break;
    case 'w': spec.network = value; break;
    case 'h': spec.passwd = value; break;
    case 'H': spec.group = value; break;
    case 'y': spec.closed = value; break;
    case 'Y': spec.kept = value; break;
    case 'I': spec.isInit = 1; break;
    case 'P': spec.isConfined = 1; break;
    case 'B': spec.callRules = value; break;
    case 'O': keep(memoryEvents, sizeof memoryEvents, value); break;
    case 'K':
      keep(limitDirs + limitBytes, sizeof limitDirs - limitBytes, value);
      limitBytes += length(value) + 1;
      break;
    case 'r': spec.runtime[counts->runtime++] = value; break;
    case 'u': spec.uid = number(value, 0); spec.hasIdentity = 1; break;
    case 'g': spec.gid = number(value, 0); break;
    case 'x': spec.session = *value == 't' ? sessionTerminal : sessionPipes; break;
    case 'R': spec.rows = number(value, 0); break;
    case 'W': spec.columns = number(value, 0); break;
    case 'G': spec.groups[spec.groupCount++] = (u32)number(value, 0); break;
    case 'a': spec.argv[counts->arguments++] = value; break;
    case 'e': spec.envp[counts->variables++] = value; break;
    default: fail("specification", -EPROTO_);
  }
}

/* "<8 digits: bytes that follow>" and that many bytes of NUL-terminated fields. */
static void readSpec(void) {
  char header[9] = {0};
  if (readFully(0, header, 8) != 8) fail("specification", -EPROTO_);
  u64 bytes = number(header, 0), fields = 0;
  if (bytes < 1 || bytes > maxSpecBytes) fail("specification", -EPROTO_);
  char *data = map(bytes);
  if (readFully(0, data, bytes) != bytes || data[bytes - 1] != 0) fail("specification", -EPROTO_);
  for (u64 i = 0; i < bytes; i++) fields += data[i] == 0;
  specData = data;
  specBytes = bytes;
  pointerBytes = (fields + 2) * 3 * sizeof(char *) + fields * sizeof(u32);
  spec.argv = (char **)map(pointerBytes);
  spec.envp = spec.argv + fields + 2;
  spec.runtime = spec.envp + fields + 2;
  spec.groups = (u32 *)(spec.runtime + fields + 2);
  struct counts counts = {0, 0, 0};
  for (u64 i = 0; i < bytes; i += length(data + i) + 1) takeField(data + i, &counts);
  if (spec.socket && length(spec.socket) >= maxSocketPath) fail("specification", -EPROTO_);
  if (spec.socket || spec.launcher || spec.mount || spec.unmount) return;
  if (counts.runtime == 0) spec.runtime = 0;
  if (spec.runtime && !spec.command && !spec.stateDir) return;
  if (!spec.command || !spec.cwd || counts.arguments == 0) fail("specification", -EPROTO_);
  if (!spec.session && (!spec.stateDir || !spec.boot)) fail("specification", -EPROTO_);
  if (spec.logRoot && (!spec.logPath || !spec.logName || !spec.maxBytes || !spec.maxFiles))
    fail("specification", -EPROTO_);
  if (spec.logName) keep(logName, sizeof logName, spec.logName);
  if (spec.isInit) {
    /* all that is done already, or is done outside */
    spec.hasIdentity = 0;
    spec.network = 0;
  } else if (spec.cgroup) keep(cgroupPath, sizeof cgroupPath, spec.cgroup);
}

/* Arguments and environment may be megabytes; after the start nobody needs them here. */
static void forgetSpec(void) {
  C2(munmap, spec.argv, pointerBytes);
  C2(munmap, specData, specBytes);
}

#endif
