// SPDX-License-Identifier: MPL-2.0
// Options that say where the sealing key is stored.

import type { Clock, Logger, Random, Secret } from '#base';
import type { WrappingSource } from './key-wrapper.ts';
import { givenSealingKeys, sealingKeyFile } from './sealing-key.ts';
import { type TransitOptions, transitWrapping } from './transit-key.ts';

export type WrappingOptions =
  | { readonly kind: 'file'; readonly path: string }
  /** one or more keys in base64, on lines of their own or parted by commas */
  | { readonly kind: 'given'; readonly keys: Secret }
  /** `file`: sealing keys from the time before the vault; they still open what they sealed */
  | { readonly kind: 'transit'; readonly transit: TransitOptions; readonly file: string };

export function wrappingSource(
  options: WrappingOptions,
  dependencies: { readonly clock: Clock; readonly random: Random; readonly log: Logger },
): WrappingSource {
  const { random } = dependencies;
  switch (options.kind) {
    case 'file':
      return sealingKeyFile(options.path, random);
    case 'given':
      return givenSealingKeys(options.keys, random);
    case 'transit':
      return transitWrapping(options.transit, sealingKeyFile(options.file, random), dependencies);
  }
}
