// SPDX-License-Identifier: MPL-2.0
// OpenTofu keeps its state in the catalog, holds the lock for a long run, and locks out a second one.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { GuideCluster, guideBlocks } from './guide-cluster.ts';
import type { Part } from './part.ts';
import { condaProgram } from './programs.ts';

/** The state exceeds the 512 KiB of one value, so it is stored in chunks. The run lasts until the file `go` exists. */
const configuration = `
resource "terraform_data" "large" {
  input = sensitive(format("%0400000d", 7))
  provisioner "local-exec" {
    command = "echo holding the lock; until [ -e go ]; do sleep 0.2; done"
  }
}`;

/** A session that is not renewed expires within twice its TTL of 15 seconds. */
const sessionLifeMs = 31_000;

export const openTofu: Part = {
  name: 'OpenTofu stores a large state and holds its lock',
  id: 'tofu',
  limitMs: 15 * 60_000,
  run: async (context) => {
    const cluster = await GuideCluster.up(context, await condaProgram('tofu', 'opentofu=1.11.5'));
    const [setup, apply] = guideBlocks('OpenTofu');
    await cluster.run(setup);
    cluster.write('main.tf', configuration);
    const first = cluster.start(apply, { env: { TF_CLI_ARGS_apply: '-auto-approve -no-color' } });
    await first.until(/\(local-exec\): holding the lock/);
    await sleep(sessionLifeMs);
    const env = { CONSUL_HTTP_TOKEN: cluster.read('tofu.token').trim() };
    const second = await cluster.start('tofu plan -no-color', { env }).ended;
    assert.match(second.stderr, /Error acquiring the state lock[\s\S]*OperationTypeApply/);
    cluster.write('go', '');
    const { code, stderr } = await first.ended;
    assert.deepEqual([code, stderr], [0, '']);

    const keys = await cluster.catalog<string[]>('kv/tofu/?keys');
    assert.ok(keys.length > 2 && !keys.some((key) => key.includes('.lock')), keys.join());
    assert.match(await cluster.run('tofu plan -no-color', { env }), /No changes/);
    assert.match(await cluster.run('tofu workspace new staging; tofu workspace list', { env }), /\* staging/);
    await cluster.assertDenied('tofu.token', 'GET kv/tofu/other', 'PUT kv/tofu/shopping');
  },
};
