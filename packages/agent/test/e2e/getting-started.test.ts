// SPDX-License-Identifier: MPL-2.0
// Follows docs/guides/getting-started.md on one machine with Docker.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { isInDockerBox } from '../integration/docker/docker-box.ts';
import { firstTutorial } from './machines/stage/tutorial.ts';
import { restic } from './stage/backup-targets.ts';
import { ComposeMachine } from './stage/compose-machine.ts';
import { root, waitTimeoutMs } from './stage/program.ts';

const run = promisify(execFile);

if (isInDockerBox(import.meta.filename))
  test('the first tutorial works as written', { skip: restic === '' && 'needs restic' }, async (t) => {
    process.env['PATH'] = `${dirname(restic)}:${process.env['PATH']}`;
    const machine = await ComposeMachine.start({ isDefault: true });
    t.after(() => machine.stop());
    const { daemon, directory } = machine;
    // There is no registry, so the image is made from the host's BusyBox.
    for (const name of ['httpd', 'rm', 'tee']) symlinkSync('busybox', join(daemon.imageRoot, 'bin', name));
    daemon.import(daemon.imageRoot, 'busybox:1');
    machine.file('compose.yaml', firstTutorial.file);

    const steps = firstTutorial.steps.filter(({ section }) => section !== 'Install Serai');
    assert.ok(steps.some(({ output }) => output !== ''));
    const env = { PATH: `${root}:${process.env['PATH']}`, HOME: directory, DOCKER_HOST: daemon.endpoint };
    for (const { command, output } of steps) {
      const line = `exec </dev/null; ${command.replaceAll('/var/backups', join(directory, 'backups'))}`;
      const { stdout } = await run('sh', ['-c', line], { cwd: directory, env, timeout: 3 * waitTimeoutMs });
      if (output !== '') assert.equal(stdout, `${output}\n`, command);
    }
  });
