// SPDX-License-Identifier: MPL-2.0
// A year's certificate operations. The commands are from docs/guides/trust.md. Certificates are valid for minutes
// instead of days.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Region } from './region.ts';
import type { Step } from './step.ts';

/** Agents switch to a new root within a twentieth of this lifetime, and no certificate expires in the meantime. */
const moveTtl = '5m';
const leafTtl = '60s';
/** Longer than `leafTtl`, in milliseconds. */
const pastExpiryMs = 70_000;

async function rotate(region: Region): Promise<void> {
  const before = region.pids();
  await region.type('s1', 'serai ca rotate');
  await region.until('nobody needs the old root', async () => {
    const place = await region.place('s1');
    return (await place.sh('serai ca rotate -finish')).code === 0;
  });
  await region.type('s1', 'serai ca status');
  await region.untouched(before);
}

async function force(region: Region): Promise<void> {
  await region.type('c3', 'serai down');
  await region.type('s1', 'serai ca rotate');
  const refused = await region.try('s1', 'serai ca rotate -finish');
  assert.notEqual(refused.code, 0);
  region.says(refused.text, /.*-force.*/);
  await region.until('only c3 needs the old root', async () =>
    (await region.look('s1', 'serai ca rotate -finish')).includes(
      '(1 still have certificates of an old root: c3 ',
    ),
  );
  await region.type('s1', 'serai ca rotate -finish -force');
  region.says((await region.try('c3', 'serai up')).text, /the CA was replaced; rejoin with.*/);
  await region.try('c3', 'serai down');
  await region.join('c3');
}

async function expire(region: Region): Promise<void> {
  const all = [...region.servers, ...region.clients];
  const places = await Promise.all(all.map((name) => region.place(name)));
  await Promise.all(places.map((place) => place.switchOff()));
  region.note(`all machines are off for ${pastExpiryMs / 1_000} s; their certificates lived ${leafTtl}`);
  await sleep(pastExpiryMs);
  await Promise.all(places.map((place) => place.switchOn()));
  await Promise.all(all.map((name) => region.type(name, 'serai up')));
}

export const trustSteps: readonly Step[] = [
  { name: 'ca', what: 'The CA gets a new root', leafTtl: moveTtl, run: rotate },
  {
    name: 'force',
    what: 'The same while a client is away, which then comes back',
    leafTtl: moveTtl,
    run: force,
  },
  {
    name: 'expire',
    what: 'All machines are off for longer than their certificates live',
    leafTtl,
    run: expire,
  },
];
