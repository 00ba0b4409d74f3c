// SPDX-License-Identifier: MPL-2.0
// `npm run conformance clients`: runs third-party API clients against a full agent. Each client is downloaded with its
// language's tools. If a tool or the network is unavailable, the test is skipped with a message.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { root } from '../../e2e/stage/program.ts';
import { Stage } from '../../e2e/stage/stage.ts';
import { buildOwnTests, nomadSuite, runOwnTests } from './own-tests.ts';

const run = promisify(execFile);
const here = fileURLToPath(new URL('.', import.meta.url));
/** Timeout for downloading and building a client, in milliseconds. */
const buildMs = 240_000;
/** Timeout for a client to run all of its steps, in milliseconds. */
const stepsMs = 300_000;

const config = 'enable_debug = true\nplugin "raw_exec" {\n  config {\n    enabled = true\n  }\n}';

/** Downloads a client. If it is unavailable, skips the test and returns false. */
async function fetched(t: TestContext, what: string, work: () => Promise<unknown>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    const { code, stderr = '' } = error as { code?: unknown; stderr?: string };
    const reason = code === 'ENOENT' ? 'its tool is not installed' : stderr.trim().split('\n').at(-1);
    t.skip(`${what} can't be fetched here: ${reason ?? String(error)}`);
    return false;
  }
}

/** Runs a client and asserts that every step succeeded. Each line of its output is one step. */
async function steps(stage: Stage, program: readonly [string, ...string[]], least: number): Promise<void> {
  const agent = await stage.agent({ hcl: config });
  await agent.ready();
  const [command, ...args] = program;
  const env = { ...process.env, NOMAD_ADDR: `http://${agent.address}:4646` };
  const { stdout } = await run(command, args, { cwd: stage.directory, env, timeout: stepsMs }).catch(
    (error: { stdout?: string; stderr?: string }) => ({ stdout: `${error.stdout}${error.stderr}` }),
  );
  const lines = stdout.trim().split('\n');
  assert.deepEqual(
    lines.filter((line) => !line.startsWith('ok ')),
    [],
  );
  assert.ok(lines.length >= least, `${lines.length} steps`);
}

test('the Go client', async (t) => {
  const stage = new Stage(t);
  const cwd = join(stage.directory, 'go');
  cpSync(join(here, 'go'), cwd, { recursive: true });
  const program = join(stage.directory, 'go-client');
  const build = () => run('go', ['build', '-o', program, '.'], { cwd, timeout: buildMs });
  if (await fetched(t, 'the Go client', build)) await steps(stage, [program], 39);
});

test("the Go client's own tests", async (t) => {
  const { directory } = new Stage(t);
  let program = '';
  const build = async (): Promise<void> => {
    program = await buildOwnTests(directory, nomadSuite);
  };
  if (await fetched(t, "the Go client's own tests", build))
    await runOwnTests(program, {
      directory,
      serai: `${root}serai`,
      tell: (line) => t.diagnostic(line),
      suite: nomadSuite,
    });
});

test('the Python client', async (t) => {
  const stage = new Stage(t);
  const venv = join(stage.directory, 'venv');
  const python = join(venv, 'bin', 'python');
  const build = async (): Promise<void> => {
    await run('python3', ['-m', 'venv', venv], { timeout: buildMs });
    const packages = join(here, 'python', 'requirements.txt');
    await run(python, ['-m', 'pip', 'install', '-q', '-r', packages], { timeout: buildMs });
  };
  if (await fetched(t, 'the Python client', build))
    await steps(stage, [python, join(here, 'python', 'main.py')], 16);
});
