// SPDX-License-Identifier: MPL-2.0
// What the recorded machines run, and how it looks from outside. The files that the scripts use are in home/.

import assert from 'node:assert/strict';
import { holds } from '../../e2e/machines/stage/mesh.ts';
import { type ArchivedMachine, address } from './machine.ts';

export interface Workload {
  /** The shell script that creates it, with the CLI of the machine's release. */
  readonly create: string;
  /** Commands, and the output that shows that it is whole. The key lets a later workload replace the expectation. */
  readonly shows: Readonly<Record<string, RegExp>>;
}

const page = (port: number, path = ''): string => `curl -sSfm 5 http://${address}:${port}/${path}`;

/** Writes the file `file` into the volume with this name. */
const fillVolume = (name: string): string =>
  `id=$(serai volume status -type=host -json | jq -r '.[] | select(.Name | endswith("${name}")).ID')
  echo ${name}-canary >/var/lib/serai/host_volumes/$id/file`;

/** A job with a task of each driver, a host volume, a variable and a service in the catalog. */
export const site: Workload = {
  create: `printf 'type = "host"\\nname = "kept"\\nplugin_id = "mkdir"\\nparameters { mode = "0755" }\\n' | serai volume create -
    ${fillVolume('kept')}
    serai var put nomad/jobs/site password=variable-canary
    serai job run site.nomad.hcl`,
  shows: {
    [page(8001, 'data/file')]: /^kept-canary$/,
    [page(8001, 'secret')]: /^variable-canary$/,
    [page(8002)]: /^start/,
    [page(8003)]: /^container-canary$/,
    'serai var get -item=password nomad/jobs/site': /^variable-canary$/,
    'serai consul catalog services': /^files$/m,
  },
};

/** A service that is registered with the agent, and a key. */
export const catalog: Workload = {
  create: 'serai consul services register -name=printer -port=515; serai consul kv put app/color teal-canary',
  shows: {
    'serai consul catalog nodes -service=printer': /^old /m,
    'serai consul kv get app/color': /^teal-canary$/,
  },
};

/** A project with a service that has no `restart`. 0.3.0 runs all services in one group. */
export const blog: Workload = {
  create: `cd blog; serai compose up -volumes=host; ${fillVolume('data')}`,
  shows: {
    [page(8010, 'file')]: /^data-canary$/,
    [page(8010, 'password')]: /^blog-canary$/,
    [page(8011, 'password')]: /^blog-canary$/,
  },
};

const shopPages = (ports: number): Workload['shows'] => ({
  [page(ports + 1, 'tmp/password')]: /^web-canary$/,
  [page(ports + 1, 'site/page')]: /^site-canary$/,
  [page(ports + 1, 'note')]: /^note-canary$/,
  [page(ports + 1, 'run/secrets/token')]: /^token-canary$/,
  [`${page(ports + 1, 'run/secrets/keystore')} | tail -c 15`]: /^keystore-canary$/,
});

/**
 * A project with two releases, a pushed image, a mounted directory without ":ro", a binary secret and a finished
 * `compose run`. 0.4.0 uploads the directory as a copy, and stores the changed password as `db__PASSWORD__v2`.
 */
export const shop: Workload = {
  create: `cd shop; printf '\\377\\0keystore-canary' >keystore
    for each in first second; do echo PASSWORD=$each-canary >.env; serai compose up; done
    ${fillVolume('shop--data')}
    serai compose run web echo done`,
  shows: {
    ...shopPages(8020),
    [page(8020, 'data/file')]: /^shop--data-canary$/,
    [page(8020, 'tmp/password')]: /^second-canary$/,
    'serai image list': /shop.web/,
  },
};

/** Edits the shop's password in the cluster, under this key of its variable. */
export const editedPassword = (key: string, value: string): Workload => ({
  create: `serai var patch nomad/jobs/shop ${key}=${value}`,
  shows: { [page(8020, 'tmp/password')]: new RegExp(`^${value}$`) },
});

/** A release that changes only the shop's `web`. */
export const shopRelease: Workload = {
  create: 'cd shop; echo WEB_PASSWORD=later-canary >>.env; serai compose up',
  shows: { [page(8021, 'tmp/password')]: /^later-canary$/ },
};

/** The shop's files as a second project, with the defaults that 0.6.0 offered for older scripts. */
export const olderDefaults: Workload = {
  create: 'cd shop; PORTS=803 SERAI_COMPOSE_DEFAULTS=0.4.0 serai compose up -p preview',
  shows: { ...shopPages(8030), [page(8030, 'tmp/password')]: /^second-canary$/ },
};

/** Two versions of a job, each with another value of a sensitive variable. */
export const sensitive: Workload = {
  create:
    'for each in first second; do serai job run -var password=$each-sensitive-canary sensitive.nomad.hcl; done',
  shows: { [page(8004)]: /^second-sensitive-canary$/ },
};

/** Backups in /var/lib/offsite, and a restore, which ties the shop's volume to its node. */
export const backups: Workload = {
  create: `mkdir -p /var/lib/offsite/cluster
    serai backup setup -interval=0 /var/lib/offsite/cluster >backup-setup.txt
    serai volume restore -yes shop--data`,
  shows: { 'serai backup list': /shop--data/ },
};

/** A backup of the cluster as it is at the end. */
export const lastBackup: Workload = { create: 'serai backup run', shows: {} };

/** Waits until the machine shows all of these workloads. */
export async function untilWhole(machine: ArchivedMachine, workloads: readonly Workload[]): Promise<void> {
  const expected = new Map(workloads.flatMap(({ shows }) => Object.entries(shows)));
  for (const [command, output] of expected)
    await holds(command, async () => assert.match((await machine.shell(command)).trim(), output));
}

/** Lists the IDs of the running allocations. */
export const listRunning = `serai operator api -X GET /v1/allocations | jq -r '.[] | select(.ClientStatus == "running").ID' | sort`;
