// SPDX-License-Identifier: MPL-2.0
// Records what the last release does: node packages/agent/test/released/replay/record.ts (root, Linux).

import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { lastRelease, oldProgram } from '../old-program.ts';
import { documentSteps } from './documents.ts';
import { play } from './play.ts';
import { asLines, recordingPath } from './recording.ts';
import { commandSteps } from './script.ts';

const checkout = dirname(oldProgram(lastRelease));
const read = (...globs: string[]): { path: string; text: string }[] =>
  globSync(globs, { cwd: checkout })
    .sort()
    .map((path) => ({ path, text: readFileSync(join(checkout, path), 'utf8') }));
const reference = read('docs/reference/cli.md', 'docs/reference/cli/*.md').map(({ text }) => text);

const steps = [
  ...commandSteps(reference.join('\n')),
  ...documentSteps(read('README.md', 'docs/**/*.md'), read('examples/**/*.{hcl,json}')),
];
const outcomes = await play(checkout, steps);
writeFileSync(
  recordingPath,
  asLines(steps.map((step, at) => ({ ...step, ...outcomes[at], error: outcomes[at]?.error?.slice(0, 160) }))),
);
