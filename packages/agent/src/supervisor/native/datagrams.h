// SPDX-License-Identifier: MPL-2.0
/*
 * Sends messages to a Unix datagram socket, which the agent's runtime can't: /dev/log is one.
 *
 * fd 0 brings the specification, then messages: four bytes with the length, high byte first, and the message.
 * fd 1 gets one byte for each of them, in order: 0, or the number of the error. Ends with its input.
 */
#ifndef SERAI_DATAGRAMS_H
#define SERAI_DATAGRAMS_H

#include "spec.h"

static long openSocket(void) {
  struct unixAddress_ address = {AF_UNIX_, {0}};
  u64 bytes = length(spec.socket);
  memcpy(address.path, spec.socket, bytes);
  long fd = C3(socket, AF_UNIX_, SOCK_DGRAM_ | O_CLOEXEC, 0);
  if (fd < 0) return fd;
  long r = C3(connect, fd, &address, sizeof address.family + bytes + 1);
  if (r >= 0) return fd;
  C1(close, fd);
  return r;
}

/* Whoever listens may have been started anew: then the second attempt reaches it. */
static long sendMessage(u64 bytes) {
  static long fd = -1;
  long r = -1;
  for (int attempt = 0; attempt < 2; attempt++) {
    if (fd < 0) fd = openSocket();
    if (fd < 0) return fd;
    r = C3(write, fd, buffer, bytes);
    if (r >= 0) return 0;
    C1(close, fd);
    fd = -1;
  }
  return r;
}

static __attribute__((noreturn)) void relayMessages(void) {
  u8 header[4];
  while (readFully(0, (char *)header, 4) == 4) {
    u64 bytes = (u64)header[0] << 24 | (u64)header[1] << 16 | (u64)header[2] << 8 | header[3];
    if (bytes > bufferBytes || readFully(0, buffer, bytes) != bytes) break;
    char answer = (char)-sendMessage(bytes);
    if (C3(write, 1, &answer, 1) != 1) break;
  }
  leave(0);
}

#endif
