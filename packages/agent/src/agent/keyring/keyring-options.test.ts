// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nullLogger, Secret, systemClock, systemRandom } from '#base';
import type { CompiledConfig } from '#config';
import { sealingKeyFile, sealingKeySource } from '#secrets';
import { keyringOptions } from './keyring-options.ts';

test("a systemd credential gives way to a restored server's own sealing key", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-credential-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const optionsWith = (server: object) =>
    keyringOptions({ server, keyring: {} } as CompiledConfig, directory, directory).wrapping;
  const keysInUse = async () => {
    const wrapping = optionsWith({});
    const source = sealingKeySource(wrapping, { clock: systemClock, random: systemRandom, log: nullLogger });
    return (await source.open({ mayMake: false })).exportKeys();
  };

  const leftover = `${Buffer.alloc(32, 1).toString('base64')}\n`;
  writeFileSync(join(directory, 'SERAI_SEALING_KEY'), leftover);
  assert.equal(await keysInUse(), leftover);
  assert.partialDeepStrictEqual(optionsWith({}), { isCredential: true });
  assert.partialDeepStrictEqual(optionsWith({ sealingKey: new Secret(leftover) }), { isCredential: false });

  const own = await sealingKeyFile(join(directory, 'server/pki/sealing.key'), systemRandom).open({
    mayMake: true,
  });
  assert.equal(await keysInUse(), own.exportKeys());
});
