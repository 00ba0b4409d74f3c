// SPDX-License-Identifier: MPL-2.0
// A tenant fills the disk that holds the state, the audit log and all allocations of `serai up`. The disk is a small tmpfs
// in a mount namespace of its own.

import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { AllocListStub } from '@serai/api';
import { noContainers } from '../conformance/drivers/shell-tasks.ts';
import { endProcessesOf } from './stage/processes.ts';
import { eventually, runProgram, waitTimeoutMs } from './stage/program.ts';

/** Returns a command that uses up all free space at once. */
const fill = (file: string): string =>
  `fallocate -l $(($(stat -f -c %a /local) * 4096 - 65536)) ${file}; cat /dev/zero >>${file}`;

describe('disk pressure', { skip: noContainers }, () => {
  const tokens = new Map<string, string>();
  const address = `127.${randomInt(1, 255)}.${randomInt(0, 255)}.${randomInt(1, 255)}`;
  let directory = '';
  let data = '';
  let holder: ChildProcess;

  /** Runs a command in the mount namespace, as the tenant of a namespace or as the operator. */
  async function serai(args: readonly string[], namespace?: string): Promise<string> {
    const tenant = namespace ? { NOMAD_NAMESPACE: namespace, NOMAD_TOKEN: tokens.get(namespace) ?? '' } : {};
    const { code, stdout, stderr } = await runProgram(args, {
      env: { HOME: join(directory, 'home'), ...tenant },
      enter: ['nsenter', `--target=${holder.pid}`, '--mount', 'env', `--chdir=${directory}`],
    });
    assert.equal(code, 0, `serai ${args.join(' ')}:\n${stdout}${stderr}`);
    return stdout;
  }

  const allocPath = (id: string, path = ''): string =>
    join(`/proc/${holder.pid}/root`, data, 'alloc', id, path);

  async function run(name: string, namespace: string, script: string, type = 'service'): Promise<void> {
    const file = join(directory, 'job.hcl');
    writeFileSync(
      file,
      `job "${name}" {
        type = "${type}"
        group "g" {
          ephemeral_disk { size = 10 }
          reschedule {
            attempts  = 0
            unlimited = false
          }
          task "t" {
            driver         = "exec"
            shutdown_delay = "${namespace === 'dev' ? '1h' : '0s'}"
            config {
              command = "/bin/sh"
              args    = ["-c", ${JSON.stringify(script)}]
            }
            logs {
              max_files     = 1
              max_file_size = 1
            }
            resources {
              cpu    = 20
              memory = 256 # pages of a tmpfs count as memory
            }
          }
        }
      }`,
    );
    await eventually('the job is accepted', waitTimeoutMs, () =>
      serai(['job', 'run', '-detach', file], namespace),
    );
  }

  function alloc(name: string, namespace: string, status: string): Promise<AllocListStub> {
    return eventually(`${name} is ${status}`, waitTimeoutMs, async () => {
      const allocs = JSON.parse(await serai(['job', 'allocs', '-json', name], namespace)) as AllocListStub[];
      return allocs.find(({ ClientStatus }) => ClientStatus === status);
    });
  }

  async function assertEvicted(name: string): Promise<void> {
    const { ID, TaskStates } = await alloc(name, 'dev', 'failed');
    const event = TaskStates?.['t']?.Events?.find(({ Type }) => Type === 'Disk Resources Exceeded');
    assert.match(event?.DisplayMessage ?? '', /used \d+ MB, more than its ephemeral_disk size of 10 MB/);
    const isDeleted = () => !existsSync(allocPath(ID, 't')) || undefined;
    await eventually('its files are deleted', waitTimeoutMs, isDeleted);
    assert.ok(existsSync(allocPath(ID, 'alloc/logs/t.stdout.0')), 'its logs are kept');
  }

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'serai-disk-'));
    chmodSync(directory, 0o755);
    const disk = join(directory, 'disk');
    data = join(disk, 'data');
    for (const path of [disk, join(directory, 'home')]) mkdirSync(path);
    const script = 'mount -t tmpfs -o size=128m,mode=755 disk "$0" && echo mounted && exec cat';
    const child = spawn('unshare', ['--mount', 'sh', '-c', script, disk]);
    holder = child;
    assert.match(String(await Promise.race([once(child.stdout, 'data'), once(child, 'exit')])), /mounted/);
    await serai(['up', `-data-dir=${data}`, '-http-port=5646', `-bind=${address}`, '-raw-exec=false']);
    for (const name of ['dev', 'prod']) {
      const policy = join(directory, 'policy.hcl');
      writeFileSync(policy, `namespace "${name}" { capabilities = ["submit-job", "read-job", "list-jobs"] }`);
      await Promise.all([
        serai(['namespace', 'apply', name]),
        serai(['acl', 'policy', 'apply', name, policy]),
      ]);
      tokens.set(
        name,
        JSON.parse(await serai(['acl', 'token', 'create', `-policy=${name}`, '-json'])).SecretID,
      );
    }
    // The neighbor exceeds its size too, but is not the cause of the pressure.
    await run('neighbor', 'prod', 'fallocate -l 16M /local/data; exec sleep 1000');
    await alloc('neighbor', 'prod', 'running');
  });

  after(async () => {
    try {
      await serai(['down', `-data-dir=${data}`, '-stop-tasks']);
    } finally {
      holder.kill();
      await endProcessesOf(directory);
      rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
    }
  });

  test('the files that a batch job leaves on a full disk are deleted', async () => {
    await run('batch', 'dev', `${fill('/alloc/big')}; true`, 'batch');
    const { ID } = await eventually('the node records the eviction', waitTimeoutMs, async () => {
      const [own] = JSON.parse(await serai(['job', 'allocs', '-json', 'batch'], 'dev')) as AllocListStub[];
      return own && (await serai(['node', 'status', '-json', own.NodeID])).includes(own.ID) ? own : undefined;
    });
    assert.equal(existsSync(allocPath(ID, 'alloc/big')), false);
  });

  test('a task that fills the disk is evicted', async () => {
    await run('filler', 'dev', `trap '' INT TERM; ${fill('/local/big')}; exec sleep 1000`);
    await assertEvicted('filler');
  });

  test('a task that fills the disk with a deleted file is evicted', async () => {
    await run('hidden', 'dev', `exec 3>/local/big; rm /local/big; ${fill('/dev/fd/3')}; exec sleep 1000`);
    await assertEvicted('hidden');
  });

  test('the neighbor keeps running with its files, and a new job starts', async () => {
    await run('next', 'prod', 'exec sleep 1000');
    await alloc('next', 'prod', 'running');
    const { ID, TaskStates } = await alloc('neighbor', 'prod', 'running');
    assert.equal(TaskStates?.['t']?.Restarts, 0);
    assert.equal(statSync(allocPath(ID, 't/local/data')).size, 16 * 1024 * 1024);
  });
});
