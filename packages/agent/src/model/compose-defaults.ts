// SPDX-License-Identifier: MPL-2.0
// The defaults for Compose projects in which releases of Serai contradict each other. Pure.

import { AppError } from '#base';

/** How a project behaves unless its files or a flag say otherwise. */
export interface ComposeDefaults {
  /** Whether `up -d` waits for the release's result. */
  readonly detachWaits: boolean;
  /** Whether `run` reads piped input without `-interactive`. */
  readonly readsPipe: boolean;
  /** Whether a service without a `healthcheck` must pass its image's. */
  readonly checksImages: boolean;
  /** Whether a new writable mount of the project's files is a volume, rather than a read-only copy. */
  readonly seedsPaths: boolean;
  /** Whether a new volume with a `name` is the namespace's, rather than the project's. */
  readonly sharesNames: boolean;
}

const table = {
  '0.4.0': {
    detachWaits: false,
    readsPipe: false,
    checksImages: false,
    seedsPaths: false,
    sharesNames: false,
  },
  adopted: { detachWaits: false, readsPipe: false, checksImages: false, seedsPaths: true, sharesNames: true },
  '0.5.0': { detachWaits: true, readsPipe: true, checksImages: true, seedsPaths: true, sharesNames: true },
};

const isSelectable = (name: string | null | undefined): name is '0.4.0' | '0.5.0' =>
  name === '0.4.0' || name === '0.5.0';

/** The key of a job's metadata with the defaults that its release has selected. Scaling and rollbacks keep it. */
export const composeDefaultsKey = 'compose_defaults';

/** Returns the defaults of the selected release of Serai. Without one, they depend on which release created the project. */
export function composeDefaults(
  selected: string | null | undefined,
  project: { readonly IsAdopted?: boolean } | undefined,
): ComposeDefaults {
  if (isSelectable(selected)) return table[selected];
  return project?.IsAdopted ? table.adopted : table['0.5.0'];
}

/** @throws AppError `invalid` unless the value of a setting is empty or selects defaults */
export function checkComposeDefaults(setting: string, value: string): void {
  if (value !== '' && !isSelectable(value))
    throw new AppError('invalid', `${setting} must be 0.4.0, 0.5.0 or empty, not ${JSON.stringify(value)}`);
}
