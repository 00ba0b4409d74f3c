// SPDX-License-Identifier: MPL-2.0
// Loads the X.509 library on first use, because it takes 70 ms that other commands should not pay.

import { webcrypto } from 'node:crypto';

/** The exports of `@peculiar/x509`. */
export type X509Library = typeof import('@peculiar/x509');

let loading: Promise<X509Library> | undefined;

/** Loads `@peculiar/x509` on first use. */
export function x509Library(): Promise<X509Library> {
  loading ??= load();
  return loading;
}

async function load(): Promise<X509Library> {
  // The library's own container needs this polyfill before it.
  await import('reflect-metadata');
  const loaded: X509Library & { readonly default?: X509Library } = await import('@peculiar/x509');
  // Bundled, a CommonJS package comes as the default export alone.
  const library = loaded.default ?? loaded;
  library.cryptoProvider.set(webcrypto as unknown as Parameters<typeof library.cryptoProvider.set>[0]);
  return library;
}
