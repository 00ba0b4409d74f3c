// SPDX-License-Identifier: MPL-2.0
/* Log files, named <name>.<kind>.<index>. The one with the highest index is written to. */
#ifndef SERAI_LOGS_H
#define SERAI_LOGS_H

#include "base.h"
#include "log-times.h"

static char *logFileName(const struct stream *s, u64 index) {
  char *at = put(put(text, logName), ".");
  putNumber(put(put(at, s->kind), "."), index);
  return text;
}

/* Index of a directory entry that is one of the stream's files; -1 for any other. */
static long logIndexOf(const struct stream *s, const char *name) {
  const char *end, *a = logName, *b = s->kind;
  for (; *a; a++)
    if (*name++ != *a) return -1;
  if (*name++ != '.') return -1;
  for (; *b; b++)
    if (*name++ != *b) return -1;
  if (*name++ != '.' || *name < '0' || *name > '9' || length(name) > 9) return -1;
  u64 index = number(name, &end);
  return *end || index > maxLogIndex ? -1 : (long)index;
}

/* Highest index there is, or -1. Removes files that are too old when `keepFrom` >= 0. */
static long scanLogs(const struct stream *s, long keepFrom) {
  long highest = -1, count;
  long fd = C3(openat, logFd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return -1;
  while ((count = C3(getdents64, fd, buffer, bufferBytes)) > 0)
    for (long at = 0; at < count;) {
      struct dirent64_ *entry = (struct dirent64_ *)(buffer + at);
      long index = logIndexOf(s, entry->name);
      if (index > highest) highest = index;
      if (index >= 0 && index < keepFrom) {
        C3(unlinkat, logFd, entry->name, 0);
        removeTimes(s, (u64)index);
      }
      at += entry->length;
    }
  C1(close, fd);
  return highest;
}

/*
 * Opens the file of an index for appending. A task may write to the directory: whatever is no plain file with one name
 * (a link to somewhere, a FIFO nobody reads) is removed or passed over, never written to.
 */
static int openLog(struct stream *s, u64 index) {
  char *name = logFileName(s, index);
  u64 size = 0;
  if (isPlainFile(logFd, name, &size) == 0) C3(unlinkat, logFd, name, 0);
  long fd = C4(openat, logFd, name, O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0644);
  if (fd < 0) return (int)fd;
  if (isPlainFile((int)fd, "", &size) != 1) {
    C1(close, fd);
    return -ELOOP_;
  }
  s->file = (int)fd;
  s->index = index;
  s->size = size;
  openTimes(s);
  return 0;
}

/* Goes to the first index from `index` on that can be written to and has room; makes room for it first. */
static int nextLog(struct stream *s, u64 index) {
  if (s->file >= 0) C1(close, s->file);
  s->file = -1;
  for (int skips = 0; skips < maxSkips; index++) {
    if (index >= spec.maxFiles) {
      C3(unlinkat, logFd, logFileName(s, index - spec.maxFiles), 0);
      removeTimes(s, index - spec.maxFiles);
    }
    int r = openLog(s, index);
    if (r == -EISDIR_ || r == -ELOOP_) {
      skips++;
      continue;
    }
    if (r < 0) break;
    if (s->size < spec.maxBytes) return 1;
    C1(close, s->file);
    s->file = -1;
    skips++;
  }
  s->index = index;
  return 0;
}

static void firstLog(struct stream *s) {
  long highest = scanLogs(s, -1);
  if (highest < 0) highest = 0;
  scanLogs(s, highest - (long)spec.maxFiles + 1);
  nextLog(s, (u64)highest);
}

/*
 * How much of the data goes into the current file; the rest goes into the next one. A read may end anywhere in a line:
 * near the end of the file a line begins only when it is whole, so that its rest never meets a full file. Lines longer
 * than `wholeLineBytes` may be cut.
 */
static u64 portion(const struct stream *s, const char *data, u64 count) {
  u64 room = spec.maxBytes - s->size, fits = count < room ? count : room;
  if (count + wholeLineBytes <= room) return count;
  for (u64 i = fits; i > 0; i--)
    if (data[i - 1] == '\n') return i;
  return s->midLine || s->size == 0 ? fits : 0;
}

/* A full or broken disk costs output, never the task's progress. */
static void writeLog(struct stream *s, const char *data, u64 count) {
  while (count > 0) {
    int usable = s->file < 0 ? nextLog(s, s->index) : s->size < spec.maxBytes || nextLog(s, s->index + 1);
    if (!usable) {
      droppedBytes += count;
      return;
    }
    u64 part = portion(s, data, count);
    if (part > 0) recordTime(s);
    long wrote = C3(write, s->file, data, part);
    if (wrote < 0 || (wrote == 0 && part > 0)) {
      droppedBytes += count;
      return;
    }
    if (wrote > 0) s->midLine = data[wrote - 1] != '\n';
    data += wrote;
    count -= (u64)wrote;
    s->size += (u64)wrote;
    /* the rest did not fit: the cut is after a line's end where there is one */
    if (count > 0 && (u64)wrote == part) nextLog(s, s->index + 1);
  }
}

/* Opens the log directory name by name below a root that tasks can't change: no link is followed on the way. */
static void openLogs(void) {
  if (!spec.logRoot) return;
  long fd = C3(openat, AT_FDCWD, spec.logRoot, O_PATH | O_DIRECTORY | O_CLOEXEC);
  for (char *name = spec.logPath; fd >= 0 && *name;) {
    char *end = name;
    while (*end && *end != '/') end++;
    int last = *end == 0;
    *end = 0;
    long next = C3(openat, fd, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    C1(close, fd);
    fd = next;
    if (!last) *end = '/';
    name = last ? end : end + 1;
  }
  if (fd < 0) fail("log directory", fd);
  logFd = (int)fd;
  firstLog(&streams[0]);
  firstLog(&streams[1]);
}

/* Moves what is in a pipe now. True when there was something. */
static int pump(struct stream *s) {
  if (s->pipe < 0) return 0;
  long n = C3(read, s->pipe, buffer, bufferBytes);
  if (n == -EAGAIN_) return 0;
  if (n <= 0) {
    C1(close, s->pipe);
    s->pipe = -1;
    return 0;
  }
  writeLog(s, buffer, (u64)n);
  return 1;
}

#endif
