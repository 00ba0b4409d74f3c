// SPDX-License-Identifier: MPL-2.0
// An addon for Node. `trim()` gives the free pages inside glibc's heaps back to the kernel: by itself glibc returns only what
// is free at their ends, and Node has no way to ask for more. With another C library that function is missing.
// `useBlocks()` is that of heap-pages.h. The few declarations of Node-API stand here, so that it builds without Node's headers.

#include "heap-pages.h"

typedef struct env *env;
typedef struct value *value;
typedef value (*callback)(env, void *call);

int napi_create_function(env, const char *name, unsigned long length, callback, void *data, value *result);
int napi_get_boolean(env, _Bool, value *result);
int napi_set_named_property(env, value object, const char *name, value);
__attribute__((weak)) int malloc_trim(unsigned long kept);

static value trim(env node, void *call) {
  (void)node;
  (void)call;
  malloc_trim(0);
  return 0;
}

static value blocks(env node, void *call) {
  (void)call;
  value result = 0;
  napi_get_boolean(node, use_blocks(), &result);
  return result;
}

static void offer(env node, value exports, const char *name, callback run) {
  value function;
  if (napi_create_function(node, 0, 0, run, 0, &function) == 0) napi_set_named_property(node, exports, name, function);
}

value napi_register_module_v1(env node, value exports) {
  if (malloc_trim) offer(node, exports, "trim", trim);
  offer(node, exports, "useBlocks", blocks);
  return exports;
}
