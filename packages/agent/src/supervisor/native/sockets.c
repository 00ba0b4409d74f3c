// SPDX-License-Identifier: MPL-2.0
// A Node-API addon for workers of the socket keeper. `request(name)` returns the descriptor of that socket, or a negative
// errno. It blocks until the keeper replies, and the keeper never waits for the network. `exitWithKeeper()` has the
// kernel kill the worker when its keeper exits. A change of the user undoes that.
// The few declarations of Node-API and the C library are repeated here so that the addon builds without headers.

#include "socket-reply.h"

typedef struct env *env;
typedef struct value *value;
typedef value (*callback)(env, void *call);

int napi_create_function(env, const char *name, unsigned long length, callback, void *data, value *result);
int napi_set_named_property(env, value object, const char *name, value);
int napi_get_cb_info(env, void *call, unsigned long *count, value *arguments, value *self, void **data);
int napi_get_value_string_latin1(env, value, char *into, unsigned long room, unsigned long *length);
int napi_create_int32(env, int, value *result);
long send(int fd, const void *data, unsigned long bytes, int flags);
long recvmsg(int fd, struct msghdr_ *, int flags);
int *__errno_location(void);
int prctl(int option, ...);

enum { EINTR_ = 4, EINVAL_ = 22, EMFILE_ = 24, EPIPE_ = 32, MSG_CMSG_CLOEXEC_ = 0x40000000 };
enum { PR_SET_PDEATHSIG_ = 1, SIGKILL_ = 9 };

static int exchange(const char *name) {
  int error = 0;
  struct iovec_ part = {&error, sizeof error};
  struct rights_ rights = {0, 0, 0, 0, 0};
  struct msghdr_ reply = {0, 0, &part, 1, &rights, sizeof rights, 0};
  long bytes;
  do bytes = send(channelFd, name, nameBytes, MSG_NOSIGNAL_);
  while (bytes < 0 && *__errno_location() == EINTR_);
  if (bytes < 0) return -EPIPE_;
  do bytes = recvmsg(channelFd, &reply, MSG_CMSG_CLOEXEC_);
  while (bytes < 0 && *__errno_location() == EINTR_);
  if (bytes != sizeof error) return -EPIPE_;
  if (error) return error;
  // The kernel drops a descriptor for which this process has no room.
  return rights.bytes == rightsBytes ? rights.fd : -EMFILE_;
}

static value request(env node, void *call) {
  char name[nameBytes + 2];
  unsigned long count = 1, length = 0;
  value argument, result = 0;
  if (napi_get_cb_info(node, call, &count, &argument, 0, 0) == 0)
    napi_get_value_string_latin1(node, argument, name, sizeof name, &length);
  napi_create_int32(node, length == nameBytes ? exchange(name) : -EINVAL_, &result);
  return result;
}

static value exitWithKeeper(env node, void *call) {
  (void)node;
  (void)call;
  prctl(PR_SET_PDEATHSIG_, (unsigned long)SIGKILL_, 0UL, 0UL, 0UL);
  return 0;
}

value napi_register_module_v1(env node, value exports) {
  value function;
  if (napi_create_function(node, 0, 0, request, 0, &function) == 0)
    napi_set_named_property(node, exports, "request", function);
  if (napi_create_function(node, 0, 0, exitWithKeeper, 0, &function) == 0)
    napi_set_named_property(node, exports, "exitWithKeeper", function);
  return exports;
}
