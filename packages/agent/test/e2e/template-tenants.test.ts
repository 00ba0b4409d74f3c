// SPDX-License-Identifier: MPL-2.0
// Tenants with `submit-job` in their own namespaces of a `serai up` cluster: a template can fail its task and nothing else,
// reads nothing of another namespace, and leaks no secret through an error.

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { memoryHog } from '../fixtures/template/evaluator.ts';
import { unmountBelow } from './stage/mounts.ts';
import { endProcessesOf } from './stage/processes.ts';
import { eventually, runProgram, waitTimeoutMs } from './stage/program.ts';

const task = (name: string, data: string, command = '/bin/true'): string => `
  group "${name}" {
    restart { attempts = 0 }
    reschedule { attempts = 0 }
    task "t" {
      driver = "exec"
      config { command = "${command}" }
      resources {
        cpu    = 20
        memory = 32
      }
      template {
        data        = ${JSON.stringify(data)}
        destination = "secrets/env"
        env         = true
      }
    }
  }`;

const password = '(nomadVar "nomad/jobs/app").password';
const groups = {
  red: [
    task('memory', memoryHog),
    task('foreign', 'A={{ (nomadVar "nomad/jobs/app@blue").password }}'),
    task('command', `A={{ ${password} }}`, '/missing/${A}'),
    task('path', `{{ with ${password} }}{{ file (print "local/" .) }}{{ end }}`),
  ],
  blue: [task('plain', `A={{ ${password} }}`)],
};

const skip = process.getuid?.() !== 0 && 'the exec driver needs root';

test("a tenant's templates affect only its own tasks and leak no secrets", { skip }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-tenants-'));
  const data = join(directory, 'data');
  const home = join(directory, 'home');
  mkdirSync(home);
  const run = (line: string, env = {}) =>
    runProgram(line.split(' '), { env: { HOME: home, ...env }, cwd: directory });
  const ok = async (line: string, env = {}): Promise<string> => {
    const { code, stdout, stderr } = await run(line, env);
    assert.equal(code, 0, `serai ${line}:\n${stdout}${stderr}`);
    return stdout;
  };
  t.after(async () => {
    await run(`down -data-dir=${data} -stop-tasks`);
    await endProcessesOf(directory);
    unmountBelow(directory);
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });
  await ok(`up -data-dir=${data} -http-port=5646 -bind=127.${randomInt(1, 255)}.${randomInt(0, 255)}.1`);
  for (const [name, tasks] of Object.entries(groups)) {
    writeFileSync(join(directory, 'policy.hcl'), `namespace "${name}" { capabilities = ["submit-job"] }`);
    const job = `job "app" {\n  namespace = "${name}"\n  type = "batch"${tasks.join('')}\n}\n`;
    writeFileSync(join(directory, 'job.hcl'), job);
    await ok(`namespace apply ${name}`);
    await ok(`acl policy apply ${name} policy.hcl`);
    await ok(`var put -namespace=${name} nomad/jobs/app password=canary-of-${name}`);
    const token = await ok(`acl token create -policy=${name} -t {{.SecretID}}`);
    await ok('job run -detach job.hcl', { NOMAD_TOKEN: token.trim() });
  }

  const allocs = (name: string, ...expected: readonly RegExp[]): Promise<string> =>
    eventually(`allocations of ${name}: ${expected.join(' ')}`, waitTimeoutMs, async () => {
      const text = await ok(`job allocs -namespace=${name} -json app`);
      return expected.every((each) => each.test(text)) ? text : undefined;
    });
  await allocs('blue', /"ClientStatus": "complete"/);
  const red = await allocs(
    'red',
    // On a busy machine, the time limit may come first.
    /template: secrets\/env: rendering exceeded the (memory|time) limit/,
    /Missing: nomad.var.block\(nomad\/jobs\/app@blue.global\) \(Permission denied/,
    /\/missing\/\[redacted\]/,
    /Missing: file\(local\/\[redacted\]\)/,
  );
  assert.doesNotMatch(red, /canary/);
  const logs = globSync(join(data, '**/*.log')).map((file) => readFileSync(file, 'utf8'));
  assert.match(logs.join(), /\[redacted\]/);
  assert.doesNotMatch(logs.join(), /canary/);
});
