// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fixedDecimal, scientificDecimal } from './decimal.ts';

test('floats that are not ties round as they do in JavaScript', () => {
  for (const value of [0, 0.1, -0.2, 2.675, 9.996, 1234.5678, 1e-7, 1e20, 5e-324])
    for (const decimals of [0, 2, 6, 30]) {
      assert.equal(fixedDecimal(value, decimals), value.toFixed(decimals));
      const { mantissa, power } = scientificDecimal(value, decimals);
      assert.equal(`${mantissa}e${power < 0 ? '' : '+'}${power}`, value.toExponential(decimals));
    }
});
