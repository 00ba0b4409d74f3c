// SPDX-License-Identifier: MPL-2.0
// `npm run conformance NAME` and `npm run scenario NAME`. Without a name, both list what they can run.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname } from 'node:path';
import { suites } from './test/suites.ts';

process.chdir(dirname(import.meta.dirname));

async function runNode(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<void> {
  const child = spawn(process.execPath, args, { stdio: 'inherit', env: { ...process.env, ...env } });
  process.on('SIGTERM', () => child.kill());
  const [status] = await once(child, 'exit');
  if (status !== 0) process.exit(status ?? 1);
}

const [kind, name = '--help', ...options] = process.argv.slice(2);
const choices = suites.filter((each) => each.kind === kind);
const suite = choices.find((each) => each.name === name);
if (!suite) {
  const width = Math.max(...choices.map((each) => each.name.length));
  const lines = choices.map((each) => `  ${each.name.padEnd(width)}  ${each.summary}`);
  const usage = `Usage: npm run ${kind} NAME [-- options]\n\n${lines.join('\n')}`;
  const asksForHelp = name === '--help' || name === '-h';
  if (asksForHelp) console.log(usage);
  else console.error(`Unknown name "${name}".\n\n${usage}`);
  process.exit(asksForHelp ? 0 : 1);
}

// Ctrl-C also reaches the suite. Wait until it has cleaned up.
process.on('SIGINT', () => undefined);
await runNode([suite.preparation ?? 'scripts/bundle.mjs']);
const file = `packages/agent/test/${suite.file}`;
await runNode(suite.usesTestRunner ? ['--test', ...options, file] : [file, ...options], suite.env);
