// SPDX-License-Identifier: MPL-2.0
// Loaded before test files with property tests. It uses the same seed in every run, so that failures are deterministic.
// `SERAI_SEED=random npm test` searches for new failures, and a number repeats that run.

import fc from 'fast-check';

const wanted = process.env['SERAI_SEED'] ?? '20261122';
if (wanted !== 'random') fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: Number(wanted) });
