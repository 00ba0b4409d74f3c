// SPDX-License-Identifier: MPL-2.0
// Gunicorn behind nginx, with PostgreSQL, on two machines. A visitor on a third compares what it gets with what Serai says.

import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { startLoad } from './stage/ingress.ts';
import { holds } from './stage/mesh.ts';
import { skipWithoutTutorialMachines, TutorialMachines } from './stage/tutorial.ts';
import { gunicornImages, startDocker } from './stage/tutorial-docker.ts';

const skip = skipUnlessNightly() || skipWithoutTutorialMachines('dockerd', 'gunicorn', 'nginx');
const host = 'shop.example.com';

/** The policy of the Compose guide. */
const policyOf = (namespace: string): string => `namespace "${namespace}" {
  capabilities = ["submit-job", "read-job", "read-logs", "alloc-exec", "host-volume-read", "host-volume-create", "host-volume-delete"]
  variables {
    path "nomad/jobs/shop" { capabilities = ["read", "write", "destroy"] }
  }
}`;

type Deployer = (script: string) => Promise<string>;

/** Creates a namespace, and returns a shell on the laptop with its deployer's token. */
async function deployerOf(machines: TutorialMachines, namespace: string): Promise<Deployer> {
  const file = join(machines.visitor.home, `${namespace}.hcl`);
  writeFileSync(file, policyOf(namespace));
  await machines.shell(`serai namespace apply ${namespace}; serai acl policy apply ${namespace} ${file}`);
  const invitation = await machines.shell(`serai context invite -policy=${namespace} ${namespace}`);
  const run: Deployer = (script) =>
    machines.shell(
      `cd shop; export HOME=$HOME/${namespace} NOMAD_NAMESPACE=${namespace}; mkdir -p $HOME; ${script}`,
      'laptop',
    );
  await run(/^serai context join .*/m.exec(invitation)?.[0] ?? assert.fail(invitation));
  return run;
}

async function startCluster(t: TestContext, machines: TutorialMachines): Promise<void> {
  const { visitor, pebble } = machines;
  cpSync(join(import.meta.dirname, 'readiness'), join(visitor.home, 'shop'), { recursive: true });
  await startDocker(t, machines, gunicornImages());
  const token = /^serai-1-client-\S+$/m.exec(
    await machines.shell('serai up -ingress; serai join-token create -ingress'),
  );
  await machines.shell(`serai join -ingress ${token?.[0]}@10.0.0.1`, 'm2');
  await machines.shell(`serai ingress configure ${pebble.options.join(' ')} -email=ops@example.com`);
  await machines.shell(`serai notify create -name=ops -url=http://${visitor.address}:8099/`);
}

const secondsSince = (startMs: number): string => ((performance.now() - startMs) / 1000).toFixed(1);

/** Releases gunicorn, which nginx calls by name, and nginx, which the ingress calls, while the visitor places orders. */
async function rollingRelease(t: TestContext, red: Deployer, pages: () => string[]): Promise<void> {
  await holds('the first release takes orders', () => pages().includes('one'));
  await red('RELEASE=two serai compose up');
  await holds('the old instances are gone', async () => {
    const allocs: { DesiredStatus: string; ClientStatus: string }[] = JSON.parse(
      await red('serai job allocs -json shop'),
    );
    return allocs.every(
      ({ DesiredStatus, ClientStatus }) => DesiredStatus === 'run' || ClientStatus === 'complete',
    );
  });
  const seen = pages();
  assert.deepEqual([[...new Set(seen)], seen.at(-1)], [['one', 'two'], 'two']);
  const rows = await red("serai compose exec -i=false db psql -Atc 'SELECT count(*) FROM orders'");
  assert.ok(Number(rows) >= seen.length, `${rows} rows for ${seen.length} orders`);
  t.diagnostic(`${seen.length} requests during the release`);
}

/** Breaks one instance of gunicorn and then the other. */
async function outage(
  t: TestContext,
  machines: TutorialMachines,
  { red, blue, pages }: { red: Deployer; blue: Deployer; pages: () => string[] },
): Promise<void> {
  const allocs: Record<string, string>[] = JSON.parse(await red('serai job allocs -json shop'));
  const [first, second] = allocs
    .filter((each) => each['TaskGroup'] === 'web' && each['DesiredStatus'] === 'run')
    .map((each) => each['ID']);
  const attention = (of: Deployer): Promise<string> => of("serai attention -namespace='*' || true");
  const untilSteady = (what: string): Promise<true> => {
    const count = pages().length;
    return holds(what, () => pages().slice(count).join().endsWith(Array(12).fill('two').join()));
  };
  await red(`serai alloc exec -i=false ${first} sh -c ': >/tmp/broken'`);
  await holds('the failing check is listed', async () =>
    assert.match(await attention(red), /500 Out Of Order/),
  );
  await untilSteady('the name leads to the other instance only');

  const earlier = machines.alerts.length;
  await red(`serai alloc exec -i=false ${second} sh -c ': >/tmp/broken'`);
  const brokenMs = performance.now();
  await holds('the route is listed', async () =>
    assert.match(await attention(red), /No ready instance serves shop\.example\.com/),
  );
  t.diagnostic(`the route's outage was listed after ${secondsSince(brokenMs)} s`);
  assert.notEqual(pages().at(-1), 'two');
  assert.doesNotMatch(await attention(blue), /shop\.example\.com/);
  await holds('a high alert arrives', () =>
    machines.alerts
      .slice(earlier)
      .split('\n')
      .filter(Boolean)
      .flatMap((line) => JSON.parse(line).data.Alerts)
      .some(({ Namespace, Severity }) => Namespace === 'red' && Severity === 'high'),
  );
  t.diagnostic(`its alert arrived after ${secondsSince(brokenMs)} s`);

  for (const id of [first, second]) await red(`serai alloc exec -i=false ${id} busybox rm /tmp/broken`);
  await untilSteady('the site is back');
  await holds('the issues are gone', async () =>
    assert.doesNotMatch(await attention(red), /No ready instance|health check/),
  );
}

/** Nobody follows this release. Its deadline is minutes away, so only the check's verdict can end it in time. */
async function badStopFirstRelease(t: TestContext, blue: Deployer): Promise<void> {
  const page = (): Promise<string> =>
    blue('for at in 1 2; do curl -s --max-time 5 http://10.0.0.$at:8000 || true; done');
  await blue('RELEASE=blue serai compose up -f published.yaml');
  assert.equal(await page(), 'blue');
  await blue('RELEASE=bad START_PERIOD=1s serai compose up -wait=false -f published.yaml');
  await holds('the old release stops', async () => (await page()) !== 'blue');
  const downMs = performance.now();
  await holds('the old release is back', async () => (await page()) === 'blue');
  t.diagnostic(`the bad release, which is unhealthy 6 s after its start, cost ${secondsSince(downMs)} s`);
  assert.match(await blue('serai job deployments -json shop'), /wget: /);
}

test('names, the ingress, releases and alerts agree with what a visitor gets', {
  skip,
  timeout: 1_200_000,
}, async (t) => {
  const machines = await TutorialMachines.boot(t, { nodes: 2, hasBackupTarget: false });
  const { visitor, pebble, nodes } = machines;
  await machines.withLogs(t, async () => {
    await startCluster(t, machines);
    const red = await deployerOf(machines, 'red');
    const blue = await deployerOf(machines, 'blue');
    await machines.shell(`serai ingress reserve -namespace=red ${host}`);
    await red(
      "RELEASE=one serai compose up; serai compose exec -i=false db psql -c 'CREATE TABLE orders (id serial)'",
    );
    for (const { name, address } of nodes)
      await holds(`${name} serves`, async () =>
        assert.equal(await red(`curl -sS --connect-to ::${address}: https://${host}`), 'one'),
      );
    const pages = startLoad(visitor, { host, root: pebble.root, nodes, path: '/', pauseMs: 500 });
    await badStopFirstRelease(t, blue);
    await rollingRelease(t, red, pages);
    await outage(t, machines, { red, blue, pages });
  });
});
