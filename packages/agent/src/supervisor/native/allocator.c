// SPDX-License-Identifier: MPL-2.0
// An addon for Node with one function: `trim()` gives the free pages inside glibc's heaps back to the kernel. By itself glibc
// returns only what is free at their ends, and Node has no way to ask for more. With another C library it exports nothing.
// The few declarations of Node-API stand here, so that it builds without Node's headers.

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
  if (malloc_trim && napi_create_function(node, "trim", 4, trim, 0, &function) == 0)
    napi_set_named_property(node, exports, "trim", function);
  return exports;
}
