// SPDX-License-Identifier: MPL-2.0
// Runs the CLI package on Node.js for Windows under Wine, also against a real cluster. `npm run nightly` runs it.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root, runProgram, waitTimeoutMs } from '../e2e/stage/program.ts';
import { boxHome, isInDockerBox } from '../integration/docker/docker-box.ts';
import {
  checkLocalCommands,
  checkSavedContext,
  type InstalledCli,
  jobFile,
  ok,
  writeFiles,
} from './checks.ts';

/** Wine 8, which Debian 12 has, can't start Node.js 24. */
const nodeVersion = '22.24.0';
const cache = join(root, '.cache/wine');
const nodeArchive = join(cache, `node-win-x64-${nodeVersion}.tgz`);

function unpack(archive: string, to: string): void {
  mkdirSync(to);
  execFileSync('tar', ['xzf', archive, '--strip-components=1', '-C', to]);
}

/** Builds the package, and installs it with Node in a new Wine prefix. */
function install(home: string): InstalledCli {
  const release = join(home, 'release');
  const directory = join(home, 'work');
  execFileSync(process.execPath, [join(root, 'scripts/package.mjs'), '--only=cli', `--out=${release}`]);
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  unpack(join(release, `serai-cli-${version}.tgz`), join(home, 'cli'));
  unpack(nodeArchive, join(home, 'node'));
  mkdirSync(directory);
  const wine = {
    PATH: process.env['PATH'],
    HOME: home,
    WINEPREFIX: join(home, 'prefix'),
    WINEDEBUG: '-all',
    // Otherwise Wine offers to download .NET and a browser engine.
    WINEDLLOVERRIDES: 'mscoree,mshtml=',
  };
  execFileSync('wine', ['winecfg', '-v', 'win10'], { env: wine, stdio: 'ignore' });
  const run: InstalledCli['run'] = async (line, env) => {
    // Under Wine, Node can't write to a Unix pipe.
    const path = join(home, 'output');
    const output = openSync(path, 'w');
    const args = [join(home, 'node/bin/node.exe'), `Z:${join(home, 'cli/serai')}`, ...line.split(' ')];
    const child = spawn('wine', args, {
      cwd: directory,
      env: { ...wine, ...env },
      stdio: ['ignore', output, output],
      timeout: waitTimeoutMs,
    });
    closeSync(output);
    await once(child, 'exit');
    return { code: child.exitCode, output: readFileSync(path, 'utf8') };
  };
  return { directory, run };
}

async function checkCluster(cli: InstalledCli, home: string): Promise<void> {
  const operator = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await runProgram(line.split(' '), { cwd: home, env: { HOME: home } });
    assert.equal(code, 0, `serai ${line}:\n${stdout}${stderr}`);
    return stdout.trim();
  };
  await operator(`up -no-client -bind=127.0.0.1 -data-dir=${join(home, 'data')}`);
  try {
    await ok(cli, (await operator('context invite -management laptop')).replace(/^serai /, ''));
    assert.match(await ok(cli, 'acl token self'), /management/);
    writeFiles(cli, { 'site/jobs/web.nomad.hcl': jobFile, 'site/jobs/conf/sites/a.txt': 'a: read' });
    await ok(cli, 'job run -detach site\\jobs\\web.nomad.hcl');
    assert.match(await operator('job inspect web'), /"FILES": "conf\/sites\/a\.txt"/);
    assert.match(await ok(cli, 'image push -files=site site'), /sent 1 layer/);
    await ok(cli, 'operator snapshot save backup.snap');
    await ok(cli, 'operator snapshot inspect backup.snap');
  } finally {
    await operator('down');
  }
}

if (process.arch !== 'x64') test('the CLI under Wine', { skip: 'needs x64' }, () => {});
else {
  // This comes first, because the sandbox has no network.
  if (!existsSync(nodeArchive)) {
    mkdirSync(cache, { recursive: true });
    execFileSync('npm', ['pack', `node-win-x64@${nodeVersion}`, `--pack-destination=${cache}`], {
      stdio: 'ignore',
    });
  }
  if (isInDockerBox(import.meta.filename, ['wine'])) {
    const home = boxHome();
    const cli = install(home);
    test('commands that need no cluster work, and those that need Linux say so', () =>
      checkLocalCommands(cli));
    test('a saved context connects over mTLS', () => checkSavedContext(cli));
    test('an invited user runs a job, pushes files and saves a snapshot', () => checkCluster(cli, home));
  }
}
