// SPDX-License-Identifier: MPL-2.0
// Reruns a test file that starts real Nomad agents inside its own Linux namespaces, without outside network access.
// When it exits, the kernel kills everything that it started.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { removeCgroups } from '../../../integration/docker/docker-box.ts';
import { peerProgram } from '../../stage/peers.ts';

/** The environment variable that holds the test's directory. It is set only inside the namespaces. */
const boxVariable = 'SERAI_TAKEOVER_BOX';

/** The ports of the test's agents that lie in the kernel's ephemeral range. */
const agentPorts = '34646-34648,44646-44648,54646-54648';

/** Parent of the cgroups that the test's clients create. */
export const cgroupParent = `${basename(process.env[boxVariable] ?? '')}.slice`;

/** @param name the name of the skipped test that reports why nothing ran */
export async function apart(
  { file, name }: { readonly file: string; readonly name: string },
  run: (nomad: string, directory: string) => Promise<void>,
): Promise<void> {
  const box = process.env[boxVariable];
  const nomad = peerProgram('nomad');
  if (process.getuid?.() !== 0 || nomad === undefined) {
    const skip = nomad ? 'needs root' : 'needs Nomad: node scripts/test-programs.ts';
    test(name, { skip }, () => {});
  } else if (box === undefined) runAgain(file);
  else {
    // The agents' fixed ports must not be given to an outgoing connection first. This affects only the new namespace.
    writeFileSync('/proc/sys/net/ipv4/ip_local_reserved_ports', agentPorts);
    await run(nomad, box);
  }
}

function runAgain(file: string): void {
  const directory = mkdtempSync(join(tmpdir(), 'serai-takeover-'));
  const spaces = ['--mount', '--net', '--pid', '--fork', '--mount-proc', '--kill-child=KILL'];
  const again = [process.execPath, ...process.execArgv, file];
  const { status } = spawnSync('setpriv', ['--pdeathsig', 'KILL', 'unshare', ...spaces, ...again], {
    stdio: 'inherit',
    env: { ...process.env, [boxVariable]: directory },
  });
  // Nomad's executors create their cgroups under a fixed name.
  for (const name of [`${basename(directory)}.slice`, 'nomad']) removeCgroups(name);
  if (status === 0) rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  else console.error(`what the agents said is in ${directory}`);
  process.exitCode = status ?? 1;
}
