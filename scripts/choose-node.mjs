// SPDX-License-Identifier: MPL-2.0
// Runs first in `npm ci`, on any Node: makes npm's scripts use the pinned Node, or else checks the user's own.

import { existsSync, symlinkSync } from 'node:fs';

const pinned = `node-linux-${process.arch}/bin/node`;
const link = 'node_modules/.bin/node';
/** The oldest Node that runs scripts/bundle.mjs. The CLI needs the newer one that the advice names. */
const oldest = '20.12';

if (existsSync(`node_modules/${pinned}`)) {
  // npm 9.2, which Debian and Ubuntu package, does not link the programs of bundled dependencies.
  if (!existsSync(link)) symlinkSync(`../${pinned}`, link);
} else if (process.versions.node.localeCompare(oldest, 'en', { numeric: true }) < 0) {
  const advice = 'install 22.18 or later from https://nodejs.org/en/download';
  console.error(`serai: Node.js ${process.versions.node} is too old: ${advice}`);
  process.exit(1);
}
