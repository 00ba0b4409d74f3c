// SPDX-License-Identifier: MPL-2.0
// Gives a tutorial's laptop the CLI's own package, on the oldest Node.js that it supports.

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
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

/** Installs the package as the laptop's `serai`. It takes the system for macOS, so it runs the code that a Mac does. */
export async function installLaptopCli(machines: TutorialMachines): Promise<void> {
  const local = join(machines.visitor.home, '.local');
  cliTree(join(root, 'dist'), join(local, 'cli'), manifest().version);
  writeFileSync(join(local, 'mac.cjs'), "Object.defineProperty(process, 'platform', { value: 'darwin' });");
  mkdirSync(join(local, 'bin'), { recursive: true });
  const script = `#!/bin/sh\nexec '${node}' --require '${local}/mac.cjs' '${local}/cli/serai' "$@"\n`;
  writeFileSync(join(local, 'bin/serai'), script, { mode: 0o755 });

  assert.match(await machines.shell('serai version', 'laptop'), /Installed as CLI package/);
}
