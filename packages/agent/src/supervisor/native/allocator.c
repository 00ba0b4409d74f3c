// SPDX-License-Identifier: MPL-2.0
// A Node-API addon. `trim()` returns the free pages inside glibc's heaps to the kernel; by itself glibc only returns free
// memory at the end of a heap. With another C library, `trim` is not exported.
// The few Node-API declarations are repeated here so that the addon builds without Node's headers.

typedef struct env *env;
typedef struct value *value;
typedef value (*callback)(env, void *call);

int napi_create_function(env, const char *name, unsigned long length, callback, void *data, value *result);
int napi_set_named_property(env, value object, const char *name, value);
__attribute__((weak)) int malloc_trim(unsigned long kept);

static value trim(env node, void *call) {
  (void)node;
  (void)call;
  malloc_trim(0);
  return 0;
}

value napi_register_module_v1(env node, value exports) {
  value function;
  if (malloc_trim && napi_create_function(node, 0, 0, trim, 0, &function) == 0)
    napi_set_named_property(node, exports, "trim", function);
  return exports;
}
