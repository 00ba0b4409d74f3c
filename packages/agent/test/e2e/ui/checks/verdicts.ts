// SPDX-License-Identifier: MPL-2.0
// Browser checks that pages say what the CLI says, say all of it, and follow events instead of polling.

import assert from 'node:assert/strict';
import { open, type UiCheck, visit } from '../fixture.ts';
import { submit } from '../sample-jobs.ts';
import { press, read, request, sees } from './tenants.ts';

const task = (script: string, memory = 16): string => `task "t" {
  driver = "raw_exec"
  config {
    command = "/bin/sh"
    args    = ["-c", "${script}"]
  }
  resources {
    cpu    = 20
    memory = ${memory}
  }
}`;

/** A job whose canaries become healthy only if `isWell`. */
const canaryJob = (version: string, isWell: boolean): string => `job "promoted" {
  group "g" {
    update {
      canary           = 1
      min_healthy_time = "${isWell ? '1ms' : '4m'}"
    }
    ${task(`exec sleep 60${version}`)}
  }
}`;

/** Browser checks of previews, verdicts and lists that are cut off. */
export const verdictChecks: readonly UiCheck[] = [
  {
    name: 'the drain preview has every warning of the CLI, and leaves out system jobs on request',
    alone: true,
    run: async (stage) => {
      const env = { NOMAD_TOKEN: stage.admin };
      const groups = Array.from({ length: 9 }, (_, at) => `group "g${at}" {\n${task('exec sleep 600')}\n}`);
      await submit(stage.agent, `job "many" {\n${groups.join('\n')}\n}`, stage.admin);
      const [node] = await read<{ ID: string }[]>(stage, 'nodes');
      await using opened = await open(stage, `clients/${node?.ID}`);
      await press(opened.page, 'Drain');
      const dialog = opened.page.getByRole('dialog');
      const stranded = dialog.locator('.notice', { hasText: 'No other node can run these' });
      await stranded.getByRole('button', { name: /^Show \d+ more$/ }).click();
      await stranded.getByText('job many (default), group g8').waitFor();
      // Without -yes, the command only prints its warnings.
      const { code, stderr } = await stage.agent.serai(`node drain -enable ${node?.ID}`, { env });
      assert.equal(code, 1);
      for (const line of [/This node is the only server.*/, /job many \(default\), group g8: .*/])
        await dialog
          .getByText(line.exec(stderr)?.[0] ?? assert.fail(stderr))
          .first()
          .waitFor();
      assert.equal(await dialog.getByText(/migrat/).count(), 0);

      await dialog.getByText('1 allocation will stop').waitFor();
      await dialog.getByLabel('Leave system jobs running').check();
      await dialog.getByText('1 allocation will stop').waitFor({ state: 'detached' });
      await press(dialog, 'Cancel');
      await stage.agent.ok('job stop -purge -detach -yes many', { env });
    },
  },
  {
    name: 'Promote waits for a healthy canary, and a rollback with canaries says that it needs it',
    beside: true,
    run: async (stage) => {
      await submit(stage.agent, canaryJob('0', true), stage.admin);
      await using opened = await open(stage, 'jobs/promoted@default');
      const { page } = opened;
      const promote = page.getByRole('main').getByRole('button', { name: 'Promote', exact: true });
      const promoteAll = async (): Promise<void> => {
        await promote.click();
        await press(page.getByRole('dialog'), 'Promote');
        await promote.first().waitFor({ state: 'detached' });
      };
      await page.getByText('healthy', { exact: true }).waitFor();
      await submit(stage.agent, canaryJob('1', false), stage.admin);
      await page.getByRole('button', { name: 'Promote', disabled: true }).waitFor();
      await submit(stage.agent, canaryJob('2', true), stage.admin);
      await promoteAll();

      await visit(page, 'jobs/promoted@default/versions');
      await page.getByRole('button', { name: 'Roll back' }).last().click();
      await sees(page, 'The current version keeps serving until you click Promote');
      await press(page.getByRole('dialog'), 'Roll back to v0');
      await sees(page, 'The previous version keeps serving until you promote');
      await promoteAll();
    },
  },
  {
    name: 'a waiting job names every reason, and a finished batch job shows its output',
    beside: true,
    run: async (stage) => {
      const job = `job "misfit" {\ndatacenters = ["mars"]\ngroup "g" {\n${task('true', 4_000_000)}\n}\n}`;
      await submit(stage.agent, job, stage.admin);
      await using opened = await open(stage, 'jobs/misfit@default');
      await sees(opened.page, '1 node has too little memory; 1 node is in datacenter dc1');
      await stage.agent.ok('job stop -purge -detach -yes misfit', { env: { NOMAD_TOKEN: stage.admin } });
      await visit(opened.page, 'jobs/import@default');
      await opened.page.locator('.last-lines').getByText('1200 rows').waitFor();
    },
  },
  {
    name: 'the server filters and pages the changes, and the map of nodes does not poll',
    run: async (stage) => {
      type Changes = { Kind: string }[];
      const path = 'operator/changes?kind=job&per_page=2';
      const first = await request(stage, path);
      assert.deepEqual(
        ((await first.json()) as Changes).map(({ Kind }) => Kind),
        ['job', 'job'],
      );
      const token = first.headers.get('x-nomad-nexttoken');
      assert.equal(token, '2');
      assert.equal((await read<Changes>(stage, `${path}&next_token=${token}`)).length, 2);
      assert.equal((await request(stage, `${path}&next_token=x`)).status, 400);
      await using opened = await open(stage, 'changes?kind=job&job=web');
      const { page } = opened;
      await page.locator('.timeline').getByText('web').first().waitFor();
      assert.equal(await page.locator('.timeline').getByText('mailer').count(), 0);

      const blocks = page.waitForRequest(/nodes\/map\?.*index=\d+/);
      await visit(page, 'clients');
      await blocks;
    },
  },
];
