// SPDX-License-Identifier: MPL-2.0
// Two tenants, each with `submit-job` in its own namespace, on one node of `serai up -raw-exec=false`.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { noContainers } from '../conformance/drivers/shell-tasks.ts';
import { unmountBelow } from './stage/mounts.ts';
import { endProcessesOf } from './stage/processes.ts';
import { eventually, type Result, runProgram, waitTimeoutMs } from './stage/program.ts';

describe('tenants on one node', { skip: noContainers }, () => {
  const tokens = new Map<string, string>();
  const address = `127.${randomInt(1, 255)}.${randomInt(0, 255)}.${randomInt(1, 255)}`;
  let directory = '';
  let data = '';

  const up = (): Promise<string> => ok(['up', `-data-dir=${data}`, '-http-port=5646', `-bind=${address}`]);

  /** Runs as the tenant of a namespace, or as the operator. */
  function serai(args: readonly string[], namespace?: string): Promise<Result> {
    const tenant = namespace ? { NOMAD_NAMESPACE: namespace, NOMAD_TOKEN: tokens.get(namespace) ?? '' } : {};
    return runProgram(args, { env: { HOME: join(directory, 'home'), ...tenant }, cwd: directory });
  }

  async function ok(args: readonly string[], namespace?: string): Promise<string> {
    const { code, stdout, stderr } = await serai(args, namespace);
    assert.equal(code, 0, `serai ${args.join(' ')}:\n${stdout}${stderr}`);
    return stdout;
  }

  /** Writes a job with one exec task, and returns the arguments that submit it. */
  function job(
    name: string,
    parts: { script?: string; group?: string; task?: string; config?: string },
  ): string[] {
    const { script = 'true', group = '', task = '', config = '' } = parts;
    const text = `job "${name}" {
      group "g" {
        ${group}
        task "t" {
          driver = "exec"
          ${task}
          config {
            command = "/bin/sh"
            args    = ["-c", ${JSON.stringify(`exec >/local/part 2>&1; ${script}; mv /local/part /local/out; exec sleep 1000`)}]
            ${config}
          }
          resources {
            cpu    = 20
            memory = 32
          }
        }
      }
    }`;
    writeFileSync(join(directory, 'job.hcl'), text);
    return ['job', 'run', '-detach', 'job.hcl'];
  }

  /** Waits for the script of the job's task, and returns its output and its allocation directory. */
  async function outcome(name: string, namespace: string): Promise<{ output: string; allocDir: string }> {
    const id = await eventually('the job is placed', waitTimeoutMs, async () => {
      const allocs = JSON.parse(await ok(['job', 'allocs', '-json', name], namespace)) as { ID: string }[];
      return allocs[0]?.ID;
    });
    const allocDir = join(data, 'alloc', id);
    const file = join(allocDir, 't/local/out');
    await eventually('the script has run', waitTimeoutMs, () => existsSync(file) || undefined);
    return { output: readFileSync(file, 'utf8'), allocDir };
  }

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'serai-tenants-'));
    chmodSync(directory, 0o755);
    data = join(directory, 'data');
    mkdirSync(join(directory, 'home'));
    await up();
    for (const name of ['dev', 'prod']) {
      writeFileSync(
        join(directory, 'policy.hcl'),
        `namespace "${name}" { capabilities = ["submit-job", "read-job", "list-jobs"] }`,
      );
      await Promise.all([
        ok(['namespace', 'apply', name]),
        ok(['acl', 'policy', 'apply', name, 'policy.hcl']),
      ]);
      tokens.set(name, JSON.parse(await ok(['acl', 'token', 'create', `-policy=${name}`, '-json'])).SecretID);
    }
  });

  after(async () => {
    await serai(['down', `-data-dir=${data}`, '-stop-tasks']);
    await endProcessesOf(directory);
    unmountBelow(directory);
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });

  test("neither another tenant nor a local user can access a task's files", async () => {
    await ok(job('web', { script: 'echo canary | tee /secrets/s /local/s /alloc/s /dev/shm/s' }), 'prod');
    const { allocDir, output: written } = await outcome('web', 'prod');
    assert.equal(written, 'canary\n');
    const files = ['t/secrets/s', 't/local/s', 'alloc/s'].map((path) => join(allocDir, path));
    const script = `id -un; cat ${files.join(' ')} /dev/shm/s; ls ${data}`;
    await ok(job('web', { script }), 'dev');
    const { output } = await outcome('web', 'dev');
    assert.match(output, /^nobody\n/);
    assert.doesNotMatch(output, /canary/);
    assert.equal(output.match(/No such file/g)?.length, 5);
    const local = spawnSync('cat', files, {
      uid: 65_534,
      gid: 65_534,
      encoding: 'utf8',
      env: { PATH: '/usr/bin:/bin' },
    });
    assert.equal(local.stderr.match(/Permission denied/g)?.length, 3);

    // At startup, the agent tightens the permissions of allocation directories that earlier releases created.
    await ok(['down', `-data-dir=${data}`]);
    chmodSync(allocDir, 0o711);
    await up();
    await eventually(
      'it is closed',
      waitTimeoutMs,
      () => (statSync(allocDir).mode & 0o777) === 0o700 || undefined,
    );
    const [alloc] = JSON.parse(await ok(['job', 'allocs', '-json', 'web'], 'prod'));
    assert.deepEqual([alloc.TaskStates.t.State, alloc.TaskStates.t.Restarts], ['running', 0]);
  });

  test('root, other accounts and root-equivalent capabilities are rejected with the setting that allows them', async () => {
    for (const [parts, message] of [
      [{ task: 'user = "0"' }, /user = "0", which no client allows.*"user.denylist"/s],
      [{ task: 'user = "daemon"' }, /"user.allowlist" = "daemon"/],
      [{ config: 'cap_add = ["setuid"]' }, /root-equivalent cap_add = \["setuid"\].*"user.denylist"/s],
    ] as const) {
      const { code, stderr } = await serai(job('bad', parts), 'dev');
      assert.equal(code, 1);
      assert.match(stderr, message);
    }
  });

  test('the client denies what a job hides from the servers in a variable', async () => {
    for (const [name, parts, message] of [
      [
        'user',
        { task: 'user = "$' + '{NOMAD_META_x}"\nmeta { x = "daemon" }' },
        /user \\"daemon\\" is disallowed/,
      ],
      [
        'cap',
        { task: 'meta { x = "chown" }', config: 'cap_add = ["$' + '{NOMAD_META_x}"]' },
        /root-equivalent capabilities chown/,
      ],
    ] as const) {
      await ok(job(name, parts), 'dev');
      await eventually(
        'the task is denied',
        waitTimeoutMs,
        async () => message.exec(await ok(['job', 'allocs', '-json', name], 'dev')) ?? undefined,
      );
    }
  });

  test('a tenant can not revert a job to a version with a volume that it may not mount', async () => {
    const group = 'volume "v" {\ntype = "host"\nsource = "certs"\n}';
    await ok(job('old', { group }).toSpliced(2, 0, '-namespace=dev'));
    await ok(job('old', {}), 'dev');
    await ok(job('old', { script: 'false' }), 'dev');
    assert.match((await serai(['job', 'revert', '-detach', 'old', '0'], 'dev')).stderr, /Permission denied/);
    await ok(['job', 'revert', '-detach', 'old', '1'], 'dev');
  });
});
