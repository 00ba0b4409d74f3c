// SPDX-License-Identifier: MPL-2.0
// The logs of a Compose project in the CLI and the web UI, with a deployer's token. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { ComposeMachine } from './stage/compose-machine.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { desktop, hasBrowser, phone } from './ui/browser.ts';
import { signedInContext } from './ui/fixture.ts';
import { startTunneledBrowser } from './ui/tunneled-browser.ts';

const machine = await ComposeMachine.start({ isDefault: true });
after(() => machine.stop());

const cwd = join(machine.directory, 'shop');
mkdirSync(cwd);
machine.file(
  'shop/worker.sh',
  `echo "ERROR at the start"
i=0; while [ $i -lt 2000 ]; do i=$((i + 1)); echo "2001-01-01T00:00:00Z\trequest $i took a rather long time"; done
step() { until rm /tmp/step 2>/dev/null; do sleep 0.1; done; }
step; echo "slow query" >&2
step; echo "2001-01-01T00:00:00Z idle"
step; echo "panic: out of range" >&2; exit 1`,
);
machine.file(
  'shop/compose.yaml',
  `services:
  worker:
    image: serai/test:1
    init: true
    restart: always
    command: sh /worker.sh
    volumes: ["./worker.sh:/worker.sh:ro"]
    deploy: { update_config: { monitor: 1s } }`,
);
const deployer = { cwd, env: await machine.deployer('dev') };
const lines = async (line: string): Promise<string[]> =>
  (await machine.ok(line, deployer))
    .replaceAll('2001-01-01T00:00:00Z', '')
    .trim()
    .split(/\s*\n\s*/);
const step = (): Promise<string> => machine.ok('compose exec -T worker touch /tmp/step', deployer);

test('compose logs prints everything in the order of its writing, or the lines that are asked for', async () => {
  await machine.ok('compose up', deployer);
  const endingWith = (last: string): Promise<string[]> =>
    eventually(last, waitTimeoutMs, async () => {
      const found = await lines('compose logs -no-log-prefix');
      return found.at(-1)?.startsWith(last) ? found : undefined;
    });
  // Docker takes a line's time when it reads it, so each stream must have been read before the other goes on.
  for (const last of ['request 2000 ', 'slow query']) {
    await endingWith(last);
    await step();
  }
  const all = await endingWith('idle');
  assert.deepEqual([all.length, all[0], all.at(-2)], [2_003, 'ERROR at the start', 'slow query']);
  assert.deepEqual(await lines('compose logs -no-log-prefix -tail=3'), all.slice(-3));
  const [time] = (await lines('compose logs -no-log-prefix -timestamps -tail=2'))[0]?.split(' ') ?? [];
  assert.deepEqual(await lines(`compose logs -no-log-prefix -since=${time}`), ['slow query', 'idle']);
  assert.deepEqual(await lines(`compose logs -no-log-prefix -until=${time} -tail=1`), ['slow query']);
});

test("a crash's issue leads to its last lines, and the app's page searches all logs", async (t) => {
  await step();
  const command = await eventually(
    'the issue',
    waitTimeoutMs,
    async () =>
      /\$ serai (compose .* logs .*-until.*)/.exec((await machine.serai('attention', deployer)).stdout)?.[1],
  );
  assert.match(await machine.ok(command, deployer), /idle\n.*panic: out of range\n/);

  if (!hasBrowser) return t.skip('the rest needs Chromium');
  await using browser = await startTunneledBrowser(t, machine.directory);
  const page = await (await signedInContext({ browser }, deployer.env['NOMAD_TOKEN'] ?? '')).newPage();
  page.setDefaultTimeout(waitTimeoutMs);
  const review = async (name: string): Promise<void> => {
    for (const [view, colorScheme] of [
      [phone, 'dark'],
      [desktop, 'light'],
    ] as const) {
      await page.setViewportSize(view);
      await page.emulateMedia({ colorScheme });
      const directory = process.env['UI_PICTURES'];
      if (directory) await page.screenshot({ path: join(directory, `${name}-${colorScheme}.png`) });
      assert.equal(await page.evaluate('document.documentElement.scrollWidth > innerWidth'), false, name);
    }
  };
  await page.goto('/ui/apps/shop@dev');
  await page.locator('a[href*="logs/search"]').first().click();
  await page.getByRole('log').getByText('panic: out of range').waitFor();
  await review('last-lines');
  await page.goto('/ui/apps/shop@dev/logs');
  await page.getByText('Older lines are not loaded.').waitFor();
  await review('live');
  await page.getByLabel('Find in logs').fill('error at');
  await page.getByRole('log').getByText('the start').first().waitFor();
  await review('matches');
});
