// SPDX-License-Identifier: MPL-2.0
// `node run-target.ts TARGET SEED INPUTS`: checks one target's property. Exits with an error on a counterexample.

import type fc from 'fast-check';

type Options = Pick<fc.Parameters, 'seed' | 'numRuns' | 'endOnFailure' | 'unbiased'>;

const targets: Readonly<Record<string, () => Promise<{ check(options: Options): Promise<void> }>>> = {
  sentinel: () => import('./sentinel.ts'),
  compose: () => import('./compose.ts'),
  dns: () => import('./dns.ts'),
};

const [name = '', seed, inputs] = process.argv.slice(2);
const target = await targets[name]?.();
if (!target) throw new Error(`unknown fuzz target "${name}": use ${Object.keys(targets).join(', ')}`);
await target.check({ seed: Number(seed), numRuns: Number(inputs), endOnFailure: true, unbiased: true });
process.stdout.write(`${inputs} inputs passed\n`);
