// SPDX-License-Identifier: MPL-2.0
// The operator's rotations of the cluster's credentials. None may fail a request or restart a container.

import assert from 'node:assert/strict';
import { holds } from '../../stage/mesh.ts';
import type { Prepared, Scene } from './scene.ts';
import { operator, type Site, type User } from './site.ts';
import { machineNames, teams } from './steps.ts';

/** For each key: the command that rotates it, and a script that prints the one that a machine uses. */
const keys: Readonly<Record<string, readonly [string, string]>> = {
  gossip: ['operator gossip keyring rotate', "jq -r '.[0]' /var/lib/serai/server/serf.keyring"],
  sealing: [
    'operator root keyring rotate -full -sealing-key',
    'head -n 1 /var/lib/serai/server/pki/sealing.key',
  ],
  network: ['network configure -rotate-keys', 'wg show all public-key'],
};

const contexts: readonly User[] = [
  operator,
  ...teams.flatMap((context) => [{ context }, { context, laptop: 'second' as const }]),
];

export async function prepareRotation({ site }: Scene, credential: string): Promise<Prepared> {
  if (credential === 'ca') return rootCa(site);
  if (credential === 'token') return token(site);
  const [command, script] = keys[credential] ?? assert.fail(`there is no credential "${credential}"`);
  const inUse = (): Promise<string[]> => Promise.all(machineNames.map((name) => site.on(name, script)));
  const before = await inUse();
  const isNew = (key: string, at: number): boolean => key !== '' && key !== before[at];
  return {
    run: () => site.run(operator, `serai ${command}`),
    verify: () =>
      holds('every machine has a new key', async () => (await inUse()).every(isNew)).then(
        () => false,
        () => 'a machine still uses the old key',
      ),
  };
}

async function token(site: Site): Promise<Prepared> {
  const old = JSON.parse(await site.must(operator, 'serai acl token create -policy=red -json'));
  const works = async (secret: string): Promise<boolean> =>
    (await site.run(operator, `serai acl token self -token=${secret}`)).code === 0;
  return {
    run: () => site.run(operator, `serai acl token rotate -overlap=0s -json ${old.AccessorID}`),
    async verify({ output }) {
      if (await works(old.SecretID)) return 'the old secret still works';
      return !(await works(/"SecretID": "(.*?)"/.exec(output)?.[1] ?? '')) && 'the new secret is denied';
    },
  };
}

/** Starts the rotation within the step, and finishes it afterward, as the trust guide says. */
async function rootCa(site: Site): Promise<Prepared> {
  const trusted = (): Promise<string> => site.on('laptop', 'cat context-operator/ca.pem');
  const useContexts = async (): Promise<void> => {
    for (const user of contexts) await site.must(user, 'serai acl token self');
    for (const name of machineNames) await site.on(name, 'serai acl token self');
  };
  const before = await trusted();
  const finish = async (): Promise<void> => {
    await holds('the rotation can be finished', async () => {
      await useContexts();
      const { code, output } = await site.run(operator, 'serai ca rotate -finish');
      assert.ok(code === 0 || output.includes('no rotation is in progress'), output);
    });
    await useContexts();
  };
  return {
    run: () => site.run(operator, 'serai ca rotate'),
    async verify() {
      await finish();
      return (await trusted()).includes(before.trim()) && 'the old root is still trusted';
    },
    // A command that was interrupted may have started the rotation too.
    cleanUp: finish,
  };
}
