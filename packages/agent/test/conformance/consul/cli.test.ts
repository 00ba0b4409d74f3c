// SPDX-License-Identifier: MPL-2.0
// Serai's `consul` commands print the same output as Consul's own CLI against a real Consul 1.7.3. UPDATE_GOLDEN=1
// records that CLI's output again.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ConsulProgram } from '../../e2e/stage/consul-program.ts';
import { peerProgram } from '../../e2e/stage/peers.ts';
import { files, lines } from './lines.ts';
import { byProgram, byUs, type Said } from './run-lines.ts';

const golden = new URL('../../fixtures/consul/cli.txt', import.meta.url);
const program = peerProgram('consul');
const shown = ({ line, out, code }: Said): string => `$ consul ${line}\n${out}\n[exit ${code}]\n`;

test('the CLI works against a real Consul', {
  skip: program === undefined && 'Consul is not installed here',
}, async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'serai-consul-lines-'));
  t.after(() => rmSync(cwd, { recursive: true, force: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const consul = await ConsulProgram.start(t, program ?? '', { acl: true });
  const options = { cwd, env: { CONSUL_HTTP_ADDR: consul.address, CONSUL_HTTP_TOKEN: consul.token } };
  if (process.env['UPDATE_GOLDEN']) {
    const said = [];
    for (const line of lines) said.push(shown(await byProgram(program ?? '', line, options)));
    writeFileSync(golden, said.join('\n'));
    return;
  }
  const expected = readFileSync(golden, 'utf8').split(/\n(?=\$ consul )/);
  for (const [i, line] of lines.entries()) {
    const said = await byUs(line, options);
    assert.equal(shown(said).trim(), expected[i]?.trim(), said.err);
    // A failed command must print the reason.
    if (said.code === 1) assert.notEqual(said.err, '', line);
  }
});
