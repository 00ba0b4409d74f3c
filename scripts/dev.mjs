// SPDX-License-Identifier: MPL-2.0
// `npm run dev`: runs a -dev agent from the sources, and restarts it when a source file changes. It serves a web UI with
// source maps, which is rebuilt on a change. That build is outside dist/, so no package contains it.

import { spawn } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { context } from 'esbuild';
import { uiBuildOptions } from './bundle-ui.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const ui = join(root, '.cache/dev-ui');

rmSync(ui, { recursive: true, force: true });
const builder = await context({ ...uiBuildOptions(ui), sourcemap: true, logLevel: 'info' });
// The agent serves the UI only if its directory exists at the start.
mkdirSync(ui, { recursive: true });
await builder.watch();

const main = join(root, 'packages/agent/src/cli/main.ts');
const args = process.argv.length > 2 ? process.argv.slice(2) : ['agent', '-dev'];
const child = spawn(process.execPath, ['--watch', '--watch-preserve-output', main, ...args], {
  stdio: 'inherit',
  env: { ...process.env, SERAI_DEV_UI: ui },
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill(signal));
child.on('exit', (code) => process.exit(code ?? 1));
