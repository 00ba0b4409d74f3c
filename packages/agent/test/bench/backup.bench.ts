// SPDX-License-Identifier: MPL-2.0
// Measures the pauses of backups and moves, for 2 GB and for 200,000 files, and what those backups
// read. SCALE=0.1 takes a tenth.
// SIZES_GB=1,10 instead compares a first backup with restic alone, and measures the agent's peak memory, which takes 45 GB
// of disk. Needs root, restic, and a temporary directory on ext4, XFS or Btrfs.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BackupOverview } from '@serai/api';
import { lanOf } from '../e2e/machines/stage/lan.ts';
import type { MachineUser } from '../e2e/machines/stage/machine-user.ts';
import { restic } from '../e2e/stage/backup-targets.ts';
import { runProgram } from '../e2e/stage/program.ts';
import { bytesReadBy } from '../integration/backup/node.ts';
import { type Figure, recordFigure } from './figures.ts';

const sizesGb = process.env['SIZES_GB']?.split(',').map(Number) ?? [];
const scale = Number(process.env['SCALE'] ?? 1);
process.env['PATH'] = `${dirname(restic)}:${process.env['PATH']}`;

/** When it is stopped, the task changes every hundredth file, so a move can't copy those ahead. */
const jobOf = (name: string, path: string): string => `job "${name}" {
  group "db" {
    update { min_healthy_time = "0s" }
    volume "data" {
      type   = "host"
      source = "${name}"
    }
    task "db" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "set -- ${path}/*/*00; trap 'for f; do echo >>$f; done; kill $!; exit' INT TERM; sleep 36000 & wait"]
      }
      backup { max_pause = "1h" }
    }
  }
}
`;

function report(figure: Figure): void {
  const { what, value, unit, atMost = Number.POSITIVE_INFINITY } = figure;
  console.log(
    `${what}: ${value.toFixed(2)} ${unit}${value > atMost ? `, which misses the target of ${atMost}` : ''}`,
  );
  recordFigure(figure);
}

async function serai(on: MachineUser, line: string): Promise<string> {
  const options = { env: { HOME: on.home }, enter: on.machine.enter(), timeoutMs: 3_600_000 };
  const { code, stdout, stderr } = await runProgram(line.split(' '), options);
  assert.equal(code, 0, stderr);
  return stdout;
}

/** Runs a command that starts an operation. Returns how long it and its pause took, and the agent's peak memory and reads. */
async function measure(on: MachineUser, line: string) {
  const pid = Number.parseInt(readFileSync(join(on.data, 'serai.pid'), 'utf8'), 10);
  const agent = join(`/proc/${on.machine.pid}`, 'root', 'proc', String(pid));
  // Resets the peak.
  writeFileSync(`${agent}/clear_refs`, '5');
  const readBefore = bytesReadBy(agent);
  const startMs = performance.now();
  await serai(on, line);
  const seconds = (performance.now() - startMs) / 1000;
  const { Operations } = JSON.parse(await serai(on, 'backup list -json')) as BackupOverview;
  const agentMb = Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`${agent}/status`, 'utf8'))?.[1]) * 0.001024;
  const readMb = (bytesReadBy(agent) - readBefore) / 1e6;
  return { seconds, pause: (Operations?.[0]?.Pause ?? 0) / 1e9, agentMb, readMb };
}

/** Returns the seconds that restic takes for the calls of a volume's first backup. */
function directSeconds(volume: string, { home }: MachineUser): number {
  const directory = join(home, 'direct');
  const env = { RESTIC_PASSWORD: 'bench', RESTIC_CACHE_DIR: join(directory, 'cache') };
  const run = (repository: string, ...args: string[]): void =>
    void execFileSync(restic, ['-q', '-r', join(directory, repository), ...args], { env });
  run('state', 'init');
  const startMs = performance.now();
  run('state', 'snapshots');
  run('volume', 'init');
  run('volume', 'backup', '--force', volume);
  run('volume', 'backup', volume);
  run('state', 'backup', join(home, 'job.hcl'));
  const seconds = (performance.now() - startMs) / 1000;
  rmSync(directory, { recursive: true });
  return seconds;
}

/** Starts two machines. The first has a volume `data<N>` that each script has filled, with a task that may write to it. */
async function startCluster(t: TestContext, scripts: readonly string[]) {
  assert.ok(restic, 'needs restic');
  const { bootUser: boot } = await lanOf(t);
  const first = await boot('m1', '10.0.0.1');
  const second = await boot('m2', '10.0.0.2');
  const ok = (line: string): Promise<string> => serai(first, line);
  await ok(`up ${first.place().join(' ')}`);
  const target = join(first.home, 'target');
  mkdirSync(target);
  await ok(`backup setup -interval=0 ${target}`);
  const volumeFile = join(first.home, 'volume.hcl');
  const jobFile = join(first.home, 'job.hcl');
  const volumes: string[] = [];
  // Until the second machine joins, the volumes can only be on the first.
  for (const [at, script] of scripts.entries()) {
    writeFileSync(volumeFile, `type = "host"\nname = "data${at}"\nplugin_id = "mkdir"\n`);
    await ok(`volume create ${volumeFile}`);
    const { Sources } = JSON.parse(await ok(`backup list -json data${at}`)) as BackupOverview;
    const path = join(first.data, 'host_volumes', Sources?.[0]?.ID ?? '');
    execFileSync('sh', ['-ec', `${script}; sync -f .`], { cwd: path });
    writeFileSync(jobFile, jobOf(`data${at}`, path));
    await ok(`job run ${jobFile}`);
    volumes.push(path);
  }
  // Files count as changed for five seconds.
  const settled = sleep(5_000);
  const token = /serai-1-client-[^\s@]+/.exec(await ok('join-token create'))?.[0];
  await serai(second, `join ${second.place().join(' ')} -raw-exec ${token}@${first.address}`);
  await settled;
  return { first, volumes };
}

/** The large files are equal, which shortens the first upload but no pause. */
const shapes = {
  [`${2 * scale} GB`]: `mkdir d; head -c ${2e7 * scale} /dev/urandom >d/100; for n in $(seq 99); do cp d/100 d/$n; done`,
  [`${200_000 * scale} files`]: `for d in $(seq ${200 * scale}); do mkdir $d; head -c 1000K /dev/urandom | split -d -a 3 -b 1K - $d/; done`,
};

test('pauses and reads', { skip: sizesGb.length > 0 }, async (t) => {
  const { first, volumes } = await startCluster(t, Object.values(shapes));
  const reportPause = (what: string, { pause }: { readonly pause: number }): void =>
    report({ topic: 'pauses', what: `Pause of ${what}`, value: pause, unit: 's' });
  const reportReads = (what: string, { readMb }: { readonly readMb: number }): void =>
    report({ topic: 'reads', what: `Read by ${what}`, value: readMb, unit: 'MB' });
  for (const [at, shape] of Object.keys(shapes).entries()) {
    const backup = await measure(first, `backup run data${at}`);
    reportPause(`a backup of ${shape}, unchanged`, backup);
    reportReads(`the first backup of ${shape}`, backup);
    reportReads(`the next backup of ${shape}, unchanged`, await measure(first, `backup run data${at}`));
    const writer = setInterval(() => writeFileSync(join(volumes[at] ?? '', 'now'), 'now'), 500).unref();
    reportPause(`a backup of ${shape}, one file in use`, await measure(first, `backup run data${at}`));
    clearInterval(writer);
    reportPause(`a move of ${shape}, 1% changed`, await measure(first, `volume move data${at}`));
  }
});

test('large volumes', { skip: sizesGb.length === 0 }, async (t) => {
  const fill = (gigabytes: number): string =>
    `mkdir d; head -c ${Math.round(gigabytes * 1e9)} /dev/urandom | split -d -a 4 -b 10M - d/`;
  const { first, volumes } = await startCluster(t, sizesGb.map(fill));
  let smallestMb: number | undefined;
  for (const [at, gigabytes] of sizesGb.entries()) {
    const direct = directSeconds(volumes[at] ?? '', first);
    const backup = await measure(first, `backup run data${at}`);
    const move = await measure(first, `volume move data${at}`);
    const agentMb = Math.max(backup.agentMb, move.agentMb);
    smallestMb ??= agentMb;
    report({ what: `First backup of ${gigabytes} GB`, value: backup.seconds, unit: 's' });
    report({
      what: `The same, relative to restic alone (${gigabytes} GB)`,
      value: backup.seconds / direct,
      unit: '×',
      atMost: 1.2,
    });
    report({ what: `Pause of a backup of ${gigabytes} GB`, value: backup.pause, unit: 's' });
    report({ what: `Pause of a move of ${gigabytes} GB`, value: move.pause, unit: 's' });
    report({
      what: `Peak memory of the agent for ${gigabytes} GB`,
      value: agentMb,
      unit: 'MB',
      atMost: Math.round(1.2 * smallestMb),
    });
  }
});
