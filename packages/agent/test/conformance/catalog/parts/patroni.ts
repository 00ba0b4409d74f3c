// SPDX-License-Identifier: MPL-2.0
// Patroni, a high availability manager for PostgreSQL, elects its primary through the catalog's sessions, locks and
// blocking queries.

import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { assertNoDenials, becomes, GuideCluster, guideBlocks } from './guide-cluster.ts';
import { LeftOut, mustHave, type Part } from './part.ts';

const remedy = 'apt-get install patroni python3-consul postgresql';
const password = 'secret-of-the-test';
/** PostgreSQL refuses to run as root. */
const asPostgres = ['setpriv', '--reuid=postgres', '--regid=postgres', '--clear-groups'];

/** Returns the member-specific configuration. The rest comes from the guide's file. */
function memberConfig(ip: string, directory: string, binaries: string): object {
  return {
    name: ip,
    restapi: { listen: `${ip}:8008`, connect_address: `${ip}:8008` },
    bootstrap: {
      dcs: { ttl: 20, loop_wait: 2, retry_timeout: 5 },
      initdb: [{ encoding: 'UTF8' }, 'no-sync'],
    },
    postgresql: {
      listen: `${ip}:5432`,
      connect_address: `${ip}:5432`,
      bin_dir: binaries,
      data_dir: `${directory}/data`,
      pgpass: `${directory}/pgpass`,
      parameters: { unix_socket_directories: directory },
      pg_hba: ['host replication replicator 127.0.0.0/8 md5', 'host all all 127.0.0.0/8 md5'],
      authentication: {
        superuser: { username: 'postgres', password },
        replication: { username: 'replicator', password },
      },
    },
  };
}

const first = '127.0.0.2';
const second = '127.0.0.3';

export const patroni: Part = {
  name: 'Patroni elects a primary, and another one when that is killed',
  id: 'patroni',
  limitMs: 10 * 60_000,
  run: async (context) => {
    await mustHave('patroni', '--version', remedy);
    const binaries = globSync('/usr/lib/postgresql/*/bin').sort().at(-1);
    if (!binaries) throw new LeftOut(`PostgreSQL is not installed: ${remedy}`);
    const cluster = await GuideCluster.up(context);
    const [setup, start] = guideBlocks('Patroni');
    await cluster.run(setup);
    const startMember = async (ip: string) => {
      cluster.write(`${ip}/patroni/member.yml`, JSON.stringify(memberConfig(ip, cluster.path(ip), binaries)));
      await cluster.run(`cp patroni/consul.yml ${ip}/patroni; chown -R postgres ${ip}`);
      return cluster.start(start, {
        cwd: ip,
        through: asPostgres,
        env: { LC_ALL: 'C.UTF-8', HOME: cluster.path(ip) },
      });
    };
    const query = (ip: string, sql: string): Promise<string> =>
      cluster.run(`${binaries}/psql -h ${ip} -U postgres -Atqc '${sql}'`, { env: { PGPASSWORD: password } });
    const tagged = async (tag: string): Promise<string[]> => {
      type Instance = { readonly Service: { readonly Address: string } };
      const found = await cluster.catalog<Instance[]>(`health/service/orders?passing&tag=${tag}`);
      return found.map(({ Service }) => Service.Address);
    };

    const one = await startMember(first);
    await becomes(one, () => tagged('primary'), [first]);
    const two = await startMember(second);
    await becomes(two, () => tagged('replica'), [second]);
    await query(first, 'create table orders as select 7 as id');
    await becomes(two, () => query(second, 'select id from orders'), '7');

    await one.stop('SIGKILL');
    await becomes(two, () => tagged('primary'), [second]);
    assert.equal(await cluster.run('serai consul kv get service/orders/leader'), second);
    // The primary accepts writes a moment after Patroni reports it.
    await becomes(two, () => query(second, 'insert into orders values (8)'), '');
    assert.equal(await query(second, 'select sum(id) from orders'), '15');
    for (const member of [one, two]) assertNoDenials(member);
    await cluster.assertDenied('patroni.token', 'PUT kv/service/other/leader');
  },
};
