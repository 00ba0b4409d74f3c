// SPDX-License-Identifier: MPL-2.0
// Gives a tutorial's laptop the CLI's own package, on the oldest Node.js that it supports.

import assert from 'node:assert/strict';
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cliTree } from '../../../../../../scripts/package/plain.ts';
import { manifest } from '../../../../../../scripts/package/release.ts';
import { root } from '../../stage/program.ts';
import type { TutorialMachines } from './tutorial.ts';

/** `scripts/test-programs.ts` installs it. */
const node = join(root, `.cache/peers/oldest-node/node_modules/node-linux-${process.arch}/bin/node`);

/** Returns the reason to skip a test that needs the oldest Node.js, or false. */
export function skipWithoutOldestNode(): string | false {
  assert.ok(process.env['CI'] !== 'true' || existsSync(node), 'CI lacks the oldest Node.js');
  return !existsSync(node) && 'needs the oldest supported Node.js';
}

/** Edits a copy of a bundle so that it takes the branches that a Mac takes. */
function editForMac(dist: string): void {
  for (const file of globSync(join(dist, '**/*.mjs')))
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('process.platform', '"darwin"'));
}

/** Installs the package as the laptop's `serai`. */
export async function installLaptopCli(machines: TutorialMachines, { asMac = false } = {}): Promise<void> {
  const local = join(machines.visitor.home, '.local');
  cliTree(join(root, 'dist'), join(local, 'cli'), manifest().version);
  if (asMac) editForMac(join(local, 'cli/dist'));
  mkdirSync(join(local, 'bin'), { recursive: true });
  const script = `#!/bin/sh\nexec '${node}' '${local}/cli/serai' "$@"\n`;
  writeFileSync(join(local, 'bin/serai'), script, { mode: 0o755 });

  assert.match(await machines.shell('serai version', 'laptop'), /Installed as CLI package/);
}
