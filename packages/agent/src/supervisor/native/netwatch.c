/* SPDX-License-Identifier: MPL-2.0 */
/*
 * Reports changes of the network namespace's nftables rules, links, and IPv4 addresses, routes and routing rules.
 *
 * It prints an empty line once it has subscribed, and another after changes, at most one per second. It never parses the
 * kernel's messages. It exits when its standard input is closed. Exit code 1: it could not subscribe, or lost a socket.
 */

#include "sys.h"

enum { AF_NETLINK_ = 16, SOCK_RAW_ = 3, NETLINK_ROUTE_ = 0, NETLINK_NETFILTER_ = 12, ENOBUFS_ = 105 };
enum { RTMGRP_LINK_ = 0x1, RTMGRP_IPV4_IFADDR_ = 0x10, RTMGRP_IPV4_ROUTE_ = 0x40, RTMGRP_IPV4_RULE_ = 0x80 };
enum { NFNLGRP_NFTABLES_ = 7, CAPABILITY_VERSION_3 = 0x20080522 };
/* Maximum number of messages discarded per socket and report, so that a flood can't delay the report. */
enum { MAX_MESSAGES = 4096 };

__attribute__((noreturn)) static void quit(int code) {
  for (;;) C1(exit_group, code);
}

static int subscribe(int protocol, u32 groups) {
  struct { unsigned short family, pad; u32 port, groups; } address = {AF_NETLINK_, 0, 0, groups};
  long fd = C3(socket, AF_NETLINK_, SOCK_RAW_ | O_NONBLOCK, protocol);
  if (fd < 0 || C3(bind, fd, &address, sizeof address) != 0) quit(1);
  return (int)fd;
}

static void drop_capabilities(void) {
  struct { unsigned version; int pid; } header = {CAPABILITY_VERSION_3, 0};
  static const struct { unsigned effective, permitted, inheritable; } none[2];
  if (C2(capset, &header, none) != 0) quit(1);
}

/* A short read discards the rest of a message. An overflow of the queue is a change like any other. */
static void discard_messages(int fd) {
  for (int i = 0; i < MAX_MESSAGES; i++) {
    u8 byte;
    long result = C3(read, fd, &byte, 1);
    if (result == -EAGAIN_) return;
    if (result < 0 && result != -ENOBUFS_) quit(1);
  }
}

void program_main(void) {
  int routing = subscribe(NETLINK_ROUTE_, RTMGRP_LINK_ | RTMGRP_IPV4_IFADDR_ | RTMGRP_IPV4_ROUTE_ | RTMGRP_IPV4_RULE_);
  int filter = subscribe(NETLINK_NETFILTER_, 1 << (NFNLGRP_NFTABLES_ - 1));
  drop_capabilities();
  struct pollfd_ fds[] = {{0, POLLIN_, 0}, {routing, POLLIN_, 0}, {filter, POLLIN_, 0}};
  for (;;) {
    if (C3(write, 1, "\n", 1) != 1) quit(0);
    struct timespec_ pause = {1, 0};
    if (C3(ppoll, fds, 1, &pause) < 0 || C3(ppoll, fds, 3, 0) < 0) quit(1);
    if (fds[0].revents) quit(0);
    discard_messages(routing);
    discard_messages(filter);
  }
}
