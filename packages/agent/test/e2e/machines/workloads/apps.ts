// SPDX-License-Identifier: MPL-2.0
// The apps that the last release deploys: that of its own tutorial, and a deployer's project and jobs.

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { lastRelease } from '../../../released/old-program.ts';
import { holds } from '../stage/mesh.ts';
import { directoryOf, type ReleaseCluster } from './cluster.ts';

/** An app that responds to a POST request. */
export interface App {
  readonly name: string;
  /** Its published port on `m1`. Without one, the ingress serves it as `<name>.example.com`. */
  readonly port?: number;
  /** Matches a good response. The first group is the app's version, if it has one. */
  readonly page: RegExp;
  /** Submits a version with the laptop's CLI. */
  readonly submit: (version: number) => Promise<unknown>;
  /** Checks that the database has a row for each of these responses. */
  readonly checkRows?: (pages: readonly string[]) => unknown;
}

/** The Compose project of the tutorial. */
async function composeShop(cluster: ReleaseCluster): Promise<App> {
  await cluster.operator(`cp -r ${directoryOf(lastRelease)}/examples/shop .`);
  const inShop = (script: string): Promise<string> => cluster.operator(`cd shop; ${script}`);
  await inShop("printf 'DOMAIN=shop.example.com\\nDB_PASSWORD=swordfish\\n' >.env");
  const count = "serai compose exec -i=false db psql -Atc 'SELECT count(*) FROM orders'";
  return {
    name: 'shop',
    page: /^Hello(\d) from the shop\. Orders: \d+$/,
    submit: (version) => inShop(`sed -i 's/Hello[0-9]*/Hello${version}/' shop.py; serai compose up`),
    checkRows: (pages) =>
      holds('every order is stored', async () => assert.equal(Number(await inShop(count)), pages.length)),
  };
}

/** Deploys version 1 of each app. The shop needs the tutorial's images. */
export async function deployApps(cluster: ReleaseCluster, hasShop: boolean): Promise<App[]> {
  const { machines } = cluster;
  cpSync(import.meta.dirname, join(machines.visitor.home, 'team'), { recursive: true });
  const shops = hasShop ? [await composeShop(cluster)] : [];
  const blog: App = {
    name: 'blog',
    port: 8088,
    page: /^blog secret-(\d) post$/,
    submit: (version) => cluster.deployer(`RELEASE=secret-${version} serai compose up -hostname=m1`),
  };
  const site: App = {
    name: 'site',
    page: /^site (\d) hunter2$/,
    submit: (version) => cluster.deployer(`serai job run -var release=${version} site.nomad.hcl`),
  };
  await cluster.deployer('serai var put nomad/jobs/site key=hunter2');
  await Promise.all([...shops, blog, site].map((app) => app.submit(1)));
  const inStore = (script: string): Promise<string> =>
    machines.shell(`docker exec $(docker ps -qf name=store) sh -c '${script}'`);
  await inStore('echo post >/data/index.html');
  const address = /inet ([\d.]+)/.exec(await inStore('busybox ip -4 address show eth0'))?.[1];
  const command = `busybox wget -qO- http://${address}:8001`;
  const relay: App = {
    name: 'relay',
    port: 8089,
    page: /^relay (\d) post$/,
    submit: (version) =>
      cluster.deployer(`serai job run -var release=${version} -var 'command=${command}' relay.nomad.hcl`),
  };
  await relay.submit(1);
  return [...shops, blog, site, relay];
}
