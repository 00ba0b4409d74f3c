// SPDX-License-Identifier: MPL-2.0
// Tests completion in a real bash, and its installation in shell startup files.

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { completionCandidates } from '../../../src/cli/completion/complete.ts';
import { installCompletion, uninstallCompletion } from '../../../src/cli/completion/install.ts';
import { completionScript, shells } from '../../../src/cli/completion/script.ts';

const main = fileURLToPath(new URL('../../../src/cli/main.ts', import.meta.url));
const hasShell = (shell: string): boolean => spawnSync(shell, ['-c', 'exit 0']).status === 0;

function folder(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'serai-completion-'));
  t.after(() => rmSync(path, { recursive: true, force: true, maxRetries: 10 }));
  return path;
}

/**
 * Starts a fake agent that returns two jobs for every search. Resolves with its address and the requests it received.
 */
async function agent(t: TestContext): Promise<{ readonly address: string; readonly asked: string[] }> {
  const asked: string[] = [];
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (piece: Buffer) => {
      body += piece.toString();
    });
    request.on('end', () => {
      asked.push(`${request.method} ${request.url} ${body}`);
      response.setHeader('content-type', 'application/json');
      const namespaces = [{ Name: 'default' }, { Name: 'dev' }];
      const matches = { Matches: { jobs: ['web', 'web-2', 'other'] }, Truncations: {} };
      response.end(JSON.stringify(request.url?.startsWith('/v1/namespaces') ? namespaces : matches));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  return { address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, asked };
}

function program(t: TestContext): string {
  const path = join(folder(t), 'serai');
  writeFileSync(path, `#!/bin/sh\nexec "${process.execPath}" "${main}" "$@"\n`, { mode: 0o755 });
  return path;
}

/** Returns the completions that bash offers for a line, with the words split as bash splits them. */
function inBash(of: { script: string; line: string; word: string; address: string }): Promise<string[]> {
  const code = `${of.script}
COMP_LINE=$1; COMP_POINT=\${#1}; _serai_complete serai "$2" x; printf '%s\\n' "\${COMPREPLY[@]}"`;
  return new Promise((resolve, reject) => {
    const child = spawn('bash', ['--norc', '-c', code, 'bash', of.line, of.word], {
      env: {
        PATH: process.env['PATH'],
        NOMAD_ADDR: of.address,
        NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
      },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let out = '';
    child.stdout.on('data', (piece: Buffer) => {
      out += piece.toString();
    });
    child.once('error', reject);
    child.once('close', () => resolve(out.trim().split('\n')));
  });
}

test("bash completes commands, flags and the agent's jobs", { skip: !hasShell('bash') }, async (t) => {
  const { address, asked } = await agent(t);
  const script = completionScript('bash', program(t));
  assert.deepEqual(await inBash({ script, line: 'serai job pl', word: 'pl', address }), [
    'placement',
    'plan',
  ]);
  assert.deepEqual(await inBash({ script, line: 'serai job stop -pu', word: '-pu', address }), ['-purge']);
  assert.deepEqual(await inBash({ script, line: 'serai job stop w', word: 'w', address }), ['web', 'web-2']);
  assert.deepEqual(asked, ['PUT /v1/search {"Prefix":"w","Context":"jobs"}']);
  // Bash treats "-namespace" and "=" as separate words.
  const value = await inBash({ script, line: 'serai job stop -namespace=de', word: 'de', address });
  assert.deepEqual(value, ['default', 'dev']);
  assert.deepEqual(await inBash({ script, line: 'serai job run x', word: 'x', address }), ['']);
});

test('a shell that does not split words at "=" gets whole -flag=value candidates', async (t) => {
  const { address } = await agent(t);
  const env = { COMP_LINE: 'serai eval list -job=we', NOMAD_ADDR: address };
  assert.deepEqual(await completionCandidates({ env, argv: [] }), ['-job=web', '-job=web-2']);
  assert.deepEqual(await completionCandidates({ env, argv: ['serai', 'we', '='] }), ['web', 'web-2']);
});

test('an unreachable agent or a denied request yields no candidates', async (t) => {
  const server = createServer((_, response) => response.writeHead(403).end('Permission denied'));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close());
  const refusing = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const NOMAD_ADDR of ['http://127.0.0.1:1', 'nonsense://x', refusing])
    assert.deepEqual(
      await completionCandidates({ env: { COMP_LINE: 'serai job stop w', NOMAD_ADDR }, argv: [] }),
      [],
    );
});

test('each completion script is accepted by its shell', (t) => {
  const directory = folder(t);
  for (const shell of shells) {
    const script = completionScript(shell, '/opt/a "b" $c/serai');
    assert.match(script, /\/opt\/a \\"b\\" \\\$c\/serai/);
    assert.ok(script.includes('COMP_LINE') && script.endsWith('\n'));
    if (!hasShell(shell)) continue;
    const path = join(directory, shell);
    writeFileSync(path, script);
    const { status, stderr } = spawnSync(shell, ['-n', path], { encoding: 'utf8' });
    assert.equal(status, 0, stderr);
  }
});

test('installing is idempotent, and uninstalling restores the original content', async (t) => {
  const home = folder(t);
  const configHome = join(home, '.config');
  mkdirSync(join(configHome, 'fish'), { recursive: true });
  const bashrc = join(home, '.bashrc');
  const zshrc = join(home, '.zshrc');
  writeFileSync(bashrc, 'alias ll="ls -l" # no line feed at the end');
  writeFileSync(zshrc, 'export A=1\n');
  chmodSync(bashrc, 0o600);
  const options = { home, configHome, program: '/opt/serai' };
  const first = await installCompletion(options);
  assert.deepEqual(
    first.map(({ shell, changed }) => [shell, changed]),
    [
      ['bash', true],
      ['zsh', true],
      ['fish', true],
    ],
  );
  const text = readFileSync(bashrc, 'utf8');
  assert.ok(text.startsWith('alias ll="ls -l" # no line feed at the end\n# serai completion: begin\n'));
  assert.equal(statSync(bashrc).mode & 0o777, 0o600);
  assert.ok((await installCompletion(options)).every(({ changed }) => !changed));
  assert.equal(readFileSync(bashrc, 'utf8'), text);
  // Lines after the completion block are preserved, and installing with another path replaces the old block.
  writeFileSync(bashrc, `${text}export B=2\n`);
  await installCompletion({ ...options, program: '/usr/bin/serai' });
  const moved = readFileSync(bashrc, 'utf8');
  assert.equal(moved.split('serai completion: begin').length, 2);
  assert.ok(
    moved.includes('export B=2') && moved.includes('/usr/bin/serai') && !moved.includes('/opt/serai'),
  );
  await uninstallCompletion(options);
  assert.equal(readFileSync(bashrc, 'utf8'), 'alias ll="ls -l" # no line feed at the end\nexport B=2\n');
  assert.equal(readFileSync(zshrc, 'utf8'), 'export A=1\n');
  assert.throws(() => statSync(join(configHome, 'fish/completions/serai.fish')));
  assert.deepEqual(await uninstallCompletion(options), []);
});

test('a startup file that is a symlink stays a symlink', async (t) => {
  const home = folder(t);
  writeFileSync(join(home, 'dotfile'), 'x=1\n');
  symlinkSync(join(home, 'dotfile'), join(home, '.bashrc'));
  await installCompletion({ home, configHome: join(home, '.config'), program: 'serai' });
  assert.match(readFileSync(join(home, 'dotfile'), 'utf8'), /^x=1\n# serai completion: begin/);
});

test('a block without its end marker is left unchanged', async (t) => {
  const home = folder(t);
  writeFileSync(join(home, '.bashrc'), 'a\n# serai completion: begin\nmine now\n');
  await uninstallCompletion({ home, configHome: join(home, '.config') });
  assert.equal(readFileSync(join(home, '.bashrc'), 'utf8'), 'a\n# serai completion: begin\nmine now\n');
});

test('nothing is written when there is no startup file', async (t) => {
  const home = folder(t);
  assert.deepEqual(
    await installCompletion({ home, configHome: join(home, '.config'), program: 'serai' }),
    [],
  );
});

test('-autocomplete-install and -uninstall work from the command line', async (t) => {
  const home = folder(t);
  writeFileSync(join(home, '.bashrc'), '');
  const run = (flag: string) =>
    spawnSync(process.execPath, [main, flag], {
      encoding: 'utf8',
      env: { HOME: home, PATH: process.env['PATH'], NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] },
    });
  assert.match(run('-autocomplete-install').stdout, /^bash: completion installed \(.*\.bashrc\)\n$/);
  assert.match(run('-autocomplete-install').stdout, /^bash: completion is already installed/);
  assert.match(
    readFileSync(join(home, '.bashrc'), 'utf8'),
    /complete -o bashdefault -o default -F _serai_complete serai/,
  );
  assert.match(run('--autocomplete-uninstall').stdout, /^bash: completion removed/);
  assert.match(run('-autocomplete-uninstall').stdout, /^No completion was installed/);
  assert.equal(readFileSync(join(home, '.bashrc'), 'utf8'), '');
});
