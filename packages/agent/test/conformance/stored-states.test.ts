// SPDX-License-Identifier: MPL-2.0
// The server state in every release's archives loads, and has the old forms that migrations are tested with.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '#base';
import { StateStore } from '#state';
import { releasedCommits } from '../released/old-program.ts';
import { archives, storedState } from '../released/stored/state.ts';

/** Patterns of a stored row's key and value, by archive. Making an archive again must not lose one. */
const oldForms: Readonly<Record<string, readonly RegExp[]>> = {
  '0.2.0/running.tar.gz': [/^catalogServices\/.*"files"/, /^catalogServices\/.*"printer"/],
  '0.3.0/running.tar.gz': [/^jobs\/.*"Name":"stack".*"Name":"worker"/],
  '0.4.0/running.tar.gz': [
    /^backupSources\/(?!.*"Generation").*"Pinned":true/,
    /^backupOperations\/.*"Kind":"restore".*"succeeded"/,
    /^jobs\/.*shop\/run-(?!.*"OneOff":true)/,
    /^jobs\/.*db__PASSWORD__v2/,
    /^jobs\/.*"RelativeDest":"local\/files"/,
  ],
  '0.6.0/adopted.tar.gz': [/^projects\/(?=.*"IsAdopted":true).*"Aliases":\["db__PASSWORD__v2"/],
  '0.6.0/running.tar.gz': [
    /^jobs\/.*"compose_defaults":"0.4.0"/,
    /^jobSubmissions\/.*first-sensitive-canary/,
    /^jobSubmissions\/.*second-sensitive-canary/,
  ],
};

test('every release has an archive', () => {
  assert.deepEqual([...new Set(archives.map((path) => path.split('/')[0]))], Object.keys(releasedCommits));
});

for (const archive of archives)
  test(`every job and allocation in ${archive} loads`, async () => {
    const { rows, engine } = await storedState(archive);
    const store = new StateStore({}, { clock: systemClock });
    await store.load(await engine.open());

    for (const table of ['jobs', 'jobVersions', 'allocs'] as const) {
      const count = rows.filter(({ key }) => key.startsWith(`${table}/`)).length;
      assert.ok(count > 0, table);
      assert.equal([...store.snapshot().list(table)].length, count, table);
    }
  });

for (const [archive, patterns] of Object.entries(oldForms))
  test(`${archive} has its old forms`, async () => {
    const { rows } = await storedState(archive);
    const texts = rows.map(({ key, value }) => `${key} ${Buffer.from(value)}`);
    assert.deepEqual(
      patterns.filter((pattern) => !texts.some((text) => pattern.test(text))),
      [],
    );
  });
