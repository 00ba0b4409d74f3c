// SPDX-License-Identifier: MPL-2.0
// Loaded into every test process. Node resolves each import statement separately, with several system calls, and that is
// half the cost of loading the sources. These shortcuts give the same results.

import { type ResolveFnOutput, registerHooks } from 'node:module';

/** Results for `#module`, `node:` and package specifiers, by workspace package, conditions and specifier. */
const resolved = new Map<string, ResolveFnOutput>();

registerHooks({
  resolve(specifier, context, next) {
    const { parentURL = '', conditions } = context;
    const workspace = /^(.*\/packages\/[^/]+)\/.*\.ts$/.exec(parentURL)?.[1];
    if (workspace === undefined) return next(specifier, context);
    if (/^\.\.?\/.*\.ts$/.test(specifier))
      return { url: new URL(specifier, parentURL).href, format: 'module-typescript', shortCircuit: true };
    if (specifier.startsWith('.')) return next(specifier, context);
    const key = `${workspace} ${conditions} ${specifier}`;
    const result = resolved.get(key) ?? { ...next(specifier, context), shortCircuit: true };
    resolved.set(key, result);
    return result;
  },
});
