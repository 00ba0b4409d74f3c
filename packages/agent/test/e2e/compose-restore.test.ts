// SPDX-License-Identifier: MPL-2.0
// A project with a Docker volume is tied to its node. After `serai restore`, the advice of `attention` brings it back.
// The audit log returns too.

import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import { restic } from './stage/backup-targets.ts';
import { ComposeMachine } from './stage/compose-machine.ts';

const composeFile = `name: shop
services:
  db:
    image: shop/base:1
    command: [sleep, "3600"]
    stop_grace_period: 1s
    volumes: ["rows:/data"]
volumes: { rows: }
`;

if (isInDockerBox(import.meta.filename))
  test('a project that is tied to a lost node returns with its restored volume', {
    skip: restic === '' && 'needs restic',
  }, async (t) => {
    process.env['PATH'] = `${dirname(restic)}:${process.env['PATH']}`;
    const machine = await ComposeMachine.start();
    t.after(() => machine.stop());
    const { daemon, directory } = machine;
    daemon.import(daemon.imageRoot, 'shop/base:1');
    machine.file('compose.yaml', composeFile);
    await machine.ok('compose up -volumes=docker');
    await machine.ok('compose exec -T db touch /data/order-1');

    const target = join(directory, 'backups');
    mkdirSync(target);
    const printed = await machine.ok(`backup setup ${target}`);
    machine.file('recovery.key', /serai-recovery-\w+/.exec(printed)?.[0] ?? assert.fail(printed));
    await machine.ok('down');
    daemon.docker('rm', '-f', ...daemon.docker('ps', '-aq').split('\n'));
    daemon.docker('volume', 'rm', 'shop_rows');
    await machine.ok(`restore -yes -name=new -data-dir=${directory}/new -key-file=recovery.key ${target}`);

    const shells = await machine.serai('audit search -kind=shell');
    assert.match(shells.stdout, /alloc\.exec .*touch/, 'the audit log is in the backup');
    assert.match(shells.stderr, /restore/, 'the time since the backup is a gap');
    assert.equal(shells.code, 2);
    await machine.ok('audit verify');

    const advice = await machine.until('attention', /can't be placed/);
    assert.match(advice, /tied to a node that has left the cluster/);
    await machine.ok(/serai (compose .* up -hostname=new)$/m.exec(advice)?.[1] ?? assert.fail(advice));
    assert.equal(await machine.ok('compose exec -T db ls /data'), 'order-1\n');
  });
