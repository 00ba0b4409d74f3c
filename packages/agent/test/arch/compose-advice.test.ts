// SPDX-License-Identifier: MPL-2.0
// A message of the Compose commands that names a `serai` command needs a test that runs that command.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adviceByProject } from '../e2e/compose-advice/table.ts';
import { sources } from './sources.ts';

const places =
  /^(cli\/commands\/compose\/|compose\/(release|convert)\/|server\/projects\/|model\/project\/|server\/admission\/project-jobs|cli\/monitor\/task-problems)/;

/** Parts of the messages that have no row, by reason. */
const exemptions: Readonly<Record<string, readonly string[]>> = {
  'e2e/compose-migration.test.ts runs this command after a migration': ["'down -rollback'"],
  'e2e/compose-secrets.ts runs this command': [
    "'env list'",
    "'env export'",
    'env set ${name}=VALUE',
    'const up =',
  ],
  'e2e/git-compose.ts runs this command for a Git source': ['once with that file', 'To keep it out of Git'],
  'only "import compose" and the web UI print it': [
    "'serai var put'",
    'is pulled again only by',
    'left out of the build command',
    'in the directory of the project',
    'serai import compose',
    '&& serai image push',
    'Run it with:',
    'with memory oversubscription',
  ],
  'it names no step on this project': [
    "Message: 'serai compose scale'",
    'change scripts to',
    'serai ingress configure',
    'serai up -ingress',
    'scheduler set-config',
  ],
  'it needs a broken node or restore, and the command only reads': [
    'check its Docker driver',
    'Old instances are still running',
    'waits for its dump',
  ],
  'it needs a second machine, daemon or owner of the data': ['of another job or namespace'],
  'it needs Vault': ['its Vault policies'],
};

const rows = Object.values(adviceByProject).flat();
const exempt = Object.values(exemptions).flat();
const messages = sources()
  .filter(({ path, isTest }) => !isTest && places.test(path))
  .flatMap(({ path, code }) =>
    (code.match(/^.*(\bserai [a-z$]|\$\{(session\.)?(suggested|composeCommand)\().*$/gm) ?? []).map(
      (line) => ({ path, line: line.trim() }),
    ),
  );

test('each command that a Compose message suggests has a row in e2e/compose-advice', () => {
  const unfollowed = messages
    .filter(({ path, line }) => !rows.some(({ file, says }) => file === path && line.includes(says)))
    .filter(({ line }) => !exempt.some((part) => line.includes(part)));
  assert.deepEqual(unfollowed, []);
});

test('no row or exemption outlives its message', () => {
  const isInSource = (file: string, says: string): boolean =>
    sources().some(({ path, code }) => path === file && code.includes(says));
  assert.deepEqual(
    rows.filter(({ file, says }) => !isInSource(file, says)),
    [],
  );
  assert.deepEqual(
    exempt.filter((part) => !messages.some(({ line }) => line.includes(part))),
    [],
  );
});
