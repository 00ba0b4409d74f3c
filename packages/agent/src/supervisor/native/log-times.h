// SPDX-License-Identifier: MPL-2.0
/* The times at which output was written: one file of records for each log file. ../log-times.ts has the format. */
#ifndef SERAI_LOG_TIMES_H
#define SERAI_LOG_TIMES_H

#include "base.h"

struct timeRecord { u64 us, offset; };

static const struct stream *lastWritten;

/* Type, links and size of a name in a directory, or of an open file when the name is empty. */
static int isPlainFile(int fd, const char *name, u64 *size) {
  struct statx_ st;
  long r = C5(statx, fd, name, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH, STATX_TYPE_NLINK_SIZE, &st);
  if (r < 0) return r == -ENOENT_ ? -1 : 0;
  *size = st.size;
  return (st.mode & S_IFMT_) == S_IFREG_ && st.nlink == 1;
}

static char *timesFileName(const struct stream *s, u64 index) {
  putNumber(put(put(put(text, "times."), s->kind), "."), index);
  return text;
}

static void removeTimes(const struct stream *s, u64 index) { removeState(timesFileName(s, index)); }

/* Removes the records from an offset on, after the log file has lost those bytes. */
static void dropTimesFrom(struct stream *s, u64 offset) {
  struct timeRecord last = {0, 0};
  if (offset == 0) s->timesBytes = 0;
  for (; s->timesBytes > 0; s->timesBytes -= sizeof last) {
    long n = C4(pread64, s->times, &last, sizeof last, s->timesBytes - sizeof last);
    if (n == sizeof last && last.us > 0 && last.offset < offset) break;
  }
  C2(ftruncate, s->times, s->timesBytes);
  s->lastUs = 0;
  s->lastOffset = s->timesBytes > 0 ? last.offset : 0;
}

static void openTimes(struct stream *s) {
  if (s->times >= 0) C1(close, s->times);
  long fd = C4(openat, stateFd, timesFileName(s, s->index), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
  s->times = fd < 0 ? -1 : (int)fd;
  if (fd < 0) return;
  s->timesBytes = 0;
  isPlainFile(s->times, "", &s->timesBytes);
  s->timesBytes -= s->timesBytes % sizeof(struct timeRecord);
  dropTimesFrom(s, s->size);
}

/*
 * Microseconds for which further output shares the last record. Once the records take half the log's limit, it doubles
 * with each 64th of that limit, so they never outgrow it.
 */
static u64 sharedUs(const struct stream *s) {
  u64 half = spec.maxBytes / 2;
  if (s->timesBytes <= half) return lastWritten == s ? 1000 : 0;
  u64 doublings = (s->timesBytes - half) * 64 / spec.maxBytes;
  return 1000ul << (doublings < 50 ? doublings : 50);
}

/* Records the time of what is written next. A full or broken disk costs the record, never the output. */
static void recordTime(struct stream *s) {
  struct timespec_ now;
  C2(clock_gettime, CLOCK_REALTIME_, &now);
  struct timeRecord record = {(u64)now.seconds * 1000000 + (u64)now.nanoseconds / 1000, s->size};
  /* After the clock was set back, the difference wraps around and is large. */
  int isShared = record.us - s->lastUs < sharedUs(s);
  lastWritten = s;
  if (isShared || s->times < 0) return;
  /* Somebody may have truncated the log file, or appended to it. */
  isPlainFile(s->file, "", &record.offset);
  if (s->timesBytes > 0 && record.offset <= s->lastOffset) dropTimesFrom(s, record.offset);
  if (C4(pwrite64, s->times, &record, sizeof record, s->timesBytes) != sizeof record) return;
  s->timesBytes += sizeof record;
  s->lastUs = record.us;
  s->lastOffset = record.offset;
}

#endif
