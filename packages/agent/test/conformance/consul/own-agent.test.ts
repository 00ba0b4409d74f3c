// SPDX-License-Identifier: MPL-2.0
// Runs the same command lines against a Serai agent. The output must match what was recorded from a real Consul.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { catalogAgent } from '../catalog/catalog-agent.ts';
import { files, lines } from './lines.ts';
import { byUs } from './run-lines.ts';

const secret = 'aaaaaaaa-0000-0000-0000-000000000001';

test('the CLI works against a Serai agent', async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'serai-consul-own-'));
  t.after(() => rmSync(cwd, { recursive: true, force: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const { url } = await catalogAgent(t, secret);
  const env = { CONSUL_HTTP_ADDR: url, CONSUL_HTTP_TOKEN: secret };
  const golden = readFileSync(new URL('../../fixtures/consul/cli.txt', import.meta.url), 'utf8');
  const expected = golden.split(/\n(?=\$ consul )/);
  const wrong: string[] = [];
  for (const [i, line] of lines.entries()) {
    const { out, code, err } = await byUs(line, { cwd, env });
    const said = `$ consul ${line}\n${out}\n[exit ${code}]`;
    const should = expected[i]?.trim();
    if (said !== should) wrong.push(`${said}\n${err}\n--- instead of\n${should}\n`);
  }
  assert.equal(wrong.join('\n'), '');
});
