// SPDX-License-Identifier: MPL-2.0
// Builds the binary of a released commit from this repository's history.

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../e2e/stage/program.ts';

/** Released commits, by the version that they reported. */
export const releasedCommits = {
  '0.1.0': '3f67de8377972d5f9d3673dfc7630ed5a968e294',
  '0.2.0': '22ae7d283e1e4b9a8c802354b137a3c9c9d053e9',
  '0.3.0': 'e7cedd84fd0d1ec786b1ae5294fcdb5499af3393',
  '0.4.0': 'c67ffe77052b4e4f8f923183dc98752dab11ad39',
  '0.5.0': '7061800a2b107bb399ce515769de8556d790ebdf',
  '0.6.0': '5e324695230fc70a84c641b3ad034023fb15f8b5',
} as const;

export type ReleasedVersion = keyof typeof releasedCommits;

/** The only release whose agents and CLI run beside today's. Of the earlier ones, only the stored data is tested. */
export const lastRelease = '0.6.0' satisfies ReleasedVersion;

function run(command: string, args: readonly string[], cwd: string = root): void {
  const { status, stderr } = spawnSync(command, args, { cwd, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${command} ${args.join(' ')}: ${stderr}`);
}

/**
 * Builds a released version once and caches it. @returns the path of its `serai` @throws with instructions if the
 * history lacks the commit
 */
export function oldProgram(version: ReleasedVersion): string {
  const commit = releasedCommits[version];
  const cache = join(root, '.cache/released');
  const kept = join(cache, commit);
  if (existsSync(kept)) return join(kept, 'serai');
  if (spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root }).status !== 0) {
    throw new Error(
      `the program of ${version} can't be built: this clone's history lacks ${commit}. Get it: git fetch --unshallow`,
    );
  }
  mkdirSync(cache, { recursive: true });
  const fresh = mkdtempSync(join(cache, 'build-'));
  try {
    run('git', ['archive', '-o', join(fresh, 'sources.tar'), commit]);
    run('tar', ['xf', 'sources.tar'], fresh);
    rmSync(join(fresh, 'sources.tar'));
    // Installs that commit's dependencies, which also builds it.
    run('npm', ['ci', '--no-audit', '--no-fund'], fresh);
    renameSync(fresh, kept);
  } catch (error) {
    rmSync(fresh, { recursive: true, force: true });
    // Another test process may have finished the same build first.
    if (!existsSync(kept)) throw error;
  }
  return join(kept, 'serai');
}
