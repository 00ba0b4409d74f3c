// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';
import { isVolumeRefusal, volumeRefusal } from './volume-refusal.ts';

test('volume refusals keep the texts that stored evaluations have, and each has one code', () => {
  const stored = [
    ['held', 'volume db is being moved or restored'],
    ['elsewhere', 'volume db is on another node'],
    ['has-writer', 'volume db has a writer'],
    ['replica-waiting', 'volume db waits for the data of another member'],
  ] as const;
  for (const [code, text] of stored) {
    assert.equal(volumeRefusal('db', code), text);
    for (const [other] of stored) assert.equal(isVolumeRefusal(text, other), other === code);
  }
});
