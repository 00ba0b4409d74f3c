// SPDX-License-Identifier: MPL-2.0
// A year's maintenance and failures of servers. The commands are from docs/guides/high-availability.md, recovery.md,
// gossip.md and operating.md.

import assert from 'node:assert/strict';
import type { Region } from './region.ts';
import { leader, outlast, type Step } from './step.ts';

/** Simulates the permanent loss of a server's machine and all of its data. */
async function lose(region: Region, name: string): Promise<void> {
  const place = await region.place(name);
  await place.switchOff();
  place.loseDisk();
  region.note(`${name} is off, and its disk is lost`);
}

async function restart(region: Region): Promise<void> {
  const before = region.pids();
  for (const name of [...region.servers, ...region.clients]) {
    await region.type(name, 'serai down');
    await region.type(name, 'serai up');
    if (name.startsWith('s')) await region.untilHealthy();
  }
  await region.untouched(before);
}

async function loseFollower(region: Region): Promise<void> {
  const before = region.pids();
  const leads = await leader(region);
  const name = leads === 's2' ? 's3' : 's2';
  const place = await region.place(name);
  place.pullCable();
  region.note(`${name}, a follower, loses its cable`);
  await region.type('s1', 'serai namespace apply without-a-cable');
  await outlast(region);
  place.plugCable();
  await region.untouched(before);
  await region.untilHealthy();
  await place.switchOff();
  region.note(`${name} loses its power`);
  await region.type('s1', 'serai namespace apply without-power');
  await outlast(region);
  assert.doesNotMatch(await region.type('s1', 'serai node status'), / down\s*$/m);
  await region.untouched(before);
  await place.switchOn();
  await region.type(name, 'serai up');
}

/** s3 has the small disk. */
async function fillDisk(region: Region): Promise<void> {
  const before = region.pids();
  const { disk } = await region.place('s3');
  assert.ok(disk);
  if ((await leader(region)) !== 's3') {
    const peers = await region.look('s1', 'serai operator raft list-peers');
    const id = /^s3\.\S+ +(\S+)/m.exec(peers)?.[1] ?? '';
    await region.type('s1', `serai operator raft transfer-leadership -peer-id=${id}`);
    await region.until('s3 leads', async () => (await leader(region)) === 's3');
  }
  disk.fill();
  const sinceMs = performance.now();
  region.note('s3 leads, and its disk is full');
  await region.until(
    'a write is answered',
    async () => !/rror/.test(await region.look('s1', 'serai namespace apply while-full')),
  );
  region.note(`written ${((performance.now() - sinceMs) / 1_000).toFixed(1)} s later`);
  await region.until('another one leads', async () => (await leader(region)) !== 's3');
  assert.match(await region.type('s1', 'serai namespace list'), /while-full/);
  disk.free();
  region.note('there is room again');
  await region.untilHealthy();
  await region.untouched(before);
}

async function replace(region: Region): Promise<void> {
  const before = region.pids();
  await lose(region, 's2');
  await region.join('s4');
  region.servers = ['s1', 's3', 's4'];
  await region.until(
    'the old one has no place any more',
    async () => !/^s2\./m.test(await region.look('s1', 'serai operator raft list-peers')),
  );
  await region.ask();
  region.note('and back to a machine with the name and the address of the lost one');
  await region.type('s4', 'serai down -leave');
  const old = await region.place('s2');
  await old.switchOn();
  await region.join('s2');
  region.servers = ['s1', 's2', 's3'];
  await region.untouched(before);
}

async function restore(region: Region): Promise<void> {
  const before = region.pids();
  await region.type('s1', 'serai operator snapshot save $SHARE/backup.snap');
  await region.type('s1', 'cp /var/lib/serai/server/pki/sealing.key $SHARE/old-sealing.key');
  for (const name of ['s1', 's2']) await lose(region, name);
  await (await region.place('s3')).switchOff();
  region.note('s3 is off, too. A new machine has the name and the address of s1');
  await (await region.place('s1')).switchOn();
  await region.type('s1', 'serai up -no-client -name=s1');
  await region.type('s1', 'cat $SHARE/old-sealing.key >> /var/lib/serai/server/pki/sealing.key');
  await region.type('s1', 'serai operator snapshot restore $SHARE/backup.snap');
  await region.type('s1', 'serai up');
  await (await region.place('s2')).switchOn();
  await region.join('s2');
  const last = await region.place('s3');
  await last.switchOn();
  await region.type('s3', 'serai reset -force -yes');
  await region.join('s3');
  await region.untouched(before);
}

async function loseQuorum(region: Region): Promise<void> {
  const before = region.pids();
  await (await region.place('s3')).switchOff();
  await lose(region, 's2');
  const { text } = await region.try('s1', 'serai namespace apply nobody-leads');
  region.says(text, /.*serai attention.*/);
  await region.type('s1', 'serai down');
  // Without -alone, the command only asks for confirmation and exits with 1.
  region.says((await region.try('s1', 'serai server recover-state')).text, /Pass -alone .*/);
  await region.type('s1', 'serai server recover-state -alone');
  await region.type('s1', 'serai up');
  await region.type('s1', 'serai namespace apply alone-again');
  region.note('s3 comes back with what it had of the state, s2 as a new one');
  await (await region.place('s3')).switchOn();
  await region.type('s3', 'serai up');
  await (await region.place('s2')).switchOn();
  await region.join('s2');
  await region.untouched(before);
}

async function shrink(region: Region): Promise<void> {
  const before = region.pids();
  for (const name of ['s3', 's2']) await region.type(name, 'serai down -leave');
  await region.type('s1', 'serai namespace apply the-only-one');
  region.servers = ['s1'];
  await region.ask();
  for (const name of ['s2', 's3']) await region.type(name, 'serai up');
  region.servers = ['s1', 's2', 's3'];
  await region.untouched(before);
}

async function changeKeys(region: Region): Promise<void> {
  const before = region.pids();
  await region.type('s3', 'serai down');
  const early = await region.try('s1', 'serai operator gossip keyring rotate');
  if (early.code !== 0) {
    region.says(early.text, /retry once its status is failed/);
    await region.until('it is shown as failed', async () =>
      /^s3\.\S+ .* failed /m.test(await region.look('s1', 'serai server members')),
    );
    await region.type('s1', 'serai operator gossip keyring rotate');
  }
  await region.type('s3', 'serai up');
  await region.until('all have the new key, and no other', async () => {
    const keys = await region.look('s1', 'serai operator gossip keyring list');
    return /3 of 3 +3 of 3/.test(keys) && keys.match(/ of /g)?.length === 2;
  });
  await region.type('s1', 'serai operator gossip keyring list');
  await region.untouched(before);
}

async function rename(region: Region): Promise<void> {
  const before = region.pids();
  const change = `sed -i 's/^region .*/region = "north"/' /var/lib/serai/serai.hcl`;
  for (const name of ['s2', 's3']) await region.type(name, 'serai down -leave');
  await region.type('s1', 'serai down');
  await region.type('s1', 'serai server migrate-state -to=embedded');
  await region.type('s1', change);
  await region.type('s1', 'serai up');
  for (const name of region.clients) {
    await region.type(name, 'serai down && rm /var/lib/serai/client/pki/certificate.pem');
    await region.type('s1', 'serai join-token create -role client > $SHARE/token');
    await region.type(
      name,
      `${change} && grep -o '^serai-1-.*' $SHARE/token | install -m 600 /dev/stdin /var/lib/serai/join-token`,
    );
    await region.type(name, 'serai up');
  }
  for (const name of ['s2', 's3']) {
    await region.type(name, 'serai reset -yes');
    await region.join(name, { flags: '-region=north' });
  }
  await region.untouched(before);
}

export const serverSteps: readonly Step[] = [
  { name: 'restart', what: 'All agents are restarted, one after another', run: restart },
  { name: 'keys', what: 'The gossip key changes while a server is away', run: changeKeys },
  { name: 'follower', what: 'A follower loses its cable, then its power', run: loseFollower },
  { name: 'full', what: "The leader's disk is full", run: fillDisk },
  { name: 'replace', what: 'A server is lost and replaced', run: replace },
  { name: 'quorum', what: 'Two of three servers are lost', run: loseQuorum },
  { name: 'shrink', what: 'Three servers become one, and three again', run: shrink },
  { name: 'restore', what: 'All servers are lost, and a snapshot is restored', run: restore },
  { name: 'rename', what: 'The region gets another name', isLast: true, run: rename },
];
