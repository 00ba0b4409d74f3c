// SPDX-License-Identifier: MPL-2.0

/**
 * Returns how often a test repeats something (rounds, seeds, generated inputs): `quick` in `npm test`, and `full` with
 * SERAI_TEST_FULL=1, which `npm run nightly -- --weekly` sets. `quick` must be enough to reach every branch of the test.
 */
export function repetitions(counts: { readonly quick: number; readonly full: number }): number {
  return process.env['SERAI_TEST_FULL'] === '1' ? counts.full : counts.quick;
}

/** The `skip` option of a test that only `npm run nightly -- --weekly` runs, because quicker tests cover the same behavior. */
export function skipUnlessNightly(): string | false {
  return (
    process.env['SERAI_TEST_FULL'] !== '1' && 'runs with "npm run nightly -- --weekly" or SERAI_TEST_FULL=1'
  );
}
