// SPDX-License-Identifier: MPL-2.0
// Browser checks of what all forms and dialogs share: fresh reads, Enter, exact values and conflicts.

import assert from 'node:assert/strict';
import {
  BackupOverview,
  BackupSource,
  decode,
  type MeshIntention,
  make,
  PostureFinding,
  PostureReport,
} from '@serai/api';
import type { Page } from 'playwright-core';
import { put } from '../access.ts';
import { phone } from '../browser.ts';
import { assertAccessible, open, signedInContext, type UiCheck, type UiFixture, visit } from '../fixture.ts';
import { submit } from '../sample-jobs.ts';
import { api, fill, press, read, request, sees } from './tenants.ts';

const write = (stage: UiFixture, path: string, body: object): Promise<unknown> =>
  put(api(stage, path), body, stage.admin);
const remove = (stage: UiFixture, path: string): Promise<Response> =>
  fetch(api(stage, path), { method: 'DELETE', headers: { 'x-nomad-token': stage.admin } });
const isDisabled = (page: Page, name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true, disabled: true }).waitFor();

/** Waits until a conflict shows these texts in the two versions. */
async function seesConflict(page: Page, theirs: string, mine: string): Promise<void> {
  await page.getByRole('figure', { name: 'Their version' }).getByText(theirs).waitFor();
  await page.getByRole('figure', { name: 'Your draft' }).getByText(mine).waitFor();
  await isDisabled(page, 'Save');
}

/** A job that no node runs, so that it only declares its service. */
const unplaced = (id: string, service: string): string => `job "${id}" {
  namespace = "meshed"
  constraint {
    attribute = "\${node.class}"
    value     = "none"
  }
  group "main" {
    network { mode = "bridge" }
    service {
      name = "${id}"
      port = "9001"
      ${service}
    }
    task "main" {
      driver = "exec"
      config { command = "/bin/true" }
    }
  }
}`;

/** Browser checks of dialogs, value fields and conflicts, and of the pages for tokens, the mesh and storage. */
export const formChecks: readonly UiCheck[] = [
  {
    name: 'forms: a variable keeps its bytes, shows a conflict, and is not found once it is deleted',
    beside: true,
    run: async (stage) => {
      const path = 'var/forms/db';
      const items = async (): Promise<object> => (await read<{ Items: object }>(stage, path)).Items;
      await write(stage, path, { Items: { file: 'a\r\nb\r\n', password: 'old' } });
      await using opened = await open(stage, 'variables/var/forms/db@default');
      const { page } = opened;
      const values = page.getByRole('textbox', { name: 'Value' });
      await press(page, 'Edit');
      await values.first().press('Control+End');
      await values.first().pressSequentially('c\nd');
      await sees(page, 'Has Windows line endings');
      await page.getByRole('textbox', { name: 'Name' }).nth(2).fill('pasted');
      await page.context().grantPermissions(['clipboard-write']);
      await page.evaluate(`navigator.clipboard.writeText('x\\r\\ny\\n')`);
      await values.nth(2).press('Control+v');
      await sees(page, 'Ends with a line break');
      await values.nth(1).fill('new');
      await values.nth(1).press('Enter');
      await sees(page, 'Saved forms/db');
      assert.deepEqual(await items(), { file: 'a\r\nb\r\nc\r\nd', password: 'new', pasted: 'x\r\ny\n' });

      await press(page, 'Edit');
      await values.nth(1).fill('mine');
      await write(stage, path, { Items: { password: 'theirs' } });
      await seesConflict(page, 'password = theirs', 'password = mine');
      await assertAccessible(page, 'a conflict');
      await press(page, 'Discard my draft');
      await page.getByRole('row', { name: 'password theirs' }).waitFor();
      await remove(stage, path);
      await sees(page, 'Variable forms/db in namespace default was not found');
      assert.equal(await page.getByText('theirs').count(), 0);
    },
  },
  {
    name: 'forms: a policy, also one named new, and a Sentinel policy show the other version beside the draft',
    beside: true,
    run: async (stage) => {
      const policy = { Name: 'new', Rules: 'node { policy = "read" }' };
      await write(stage, 'acl/policy/new', policy);
      await using opened = await open(stage, 'access-control/policies/new');
      const { page } = opened;
      await page.getByRole('heading', { name: 'new', exact: true }).waitFor();
      await fill(page, 'Description', 'mine');
      await write(stage, 'acl/policy/new', { ...policy, Rules: 'agent { policy = "read" }' });
      await seesConflict(page, 'agent {', 'node {');
      await remove(stage, 'acl/policy/new');
      await sees(page, 'Someone else deleted this');
      await press(page, 'Keep my draft');
      await press(page, 'Save');
      await sees(page, 'Saved new');
      assert.equal((await read<{ Description: string }>(stage, 'acl/policy/new')).Description, 'mine');

      const rule = { Name: 'both', Scope: 'submit-job', EnforcementLevel: 'advisory', Policy: 'main = true' };
      await write(stage, 'sentinel/policy/both', rule);
      await visit(page, 'sentinel/policy/both');
      await page.getByRole('heading', { name: 'both' }).waitFor();
      await fill(page, 'Description', 'mine');
      await write(stage, 'sentinel/policy/both', { ...rule, Description: 'theirs' });
      await page.getByRole('button', { name: 'Save' }).dispatchEvent('click');
      await seesConflict(page, 'Description: theirs', 'Description: mine');
      await press(page, 'Discard my draft');
      assert.equal(await page.getByLabel('Description').inputValue(), 'theirs');
      await remove(stage, 'sentinel/policy/both');
    },
  },
  {
    name: 'forms: a dialog starts empty, submits on Enter only if it can, and merges a conflict',
    beside: true,
    run: async (stage) => {
      await using opened = await open(stage, 'tenancy/node-pools');
      const { page } = opened;
      await press(page, 'New node pool');
      await fill(page, 'Name', 'abandoned');
      await page.keyboard.press('Escape');
      await press(page, 'New node pool');
      await isDisabled(page, 'Save');
      await fill(page, 'Metadata', 'no pair');
      await fill(page, 'Name', 'forms');
      await page.keyboard.press('Enter');
      await sees(page, 'Write each line as name=value');
      await fill(page, 'Metadata', '');
      await fill(page, 'Description', 'first');
      await page.keyboard.press('Enter');
      await sees(page, 'Saved node pool forms');

      await press(page, 'Edit node pool forms');
      await fill(page, 'Description', 'mine');
      await write(stage, 'node/pool/forms', { Name: 'forms', Description: 'theirs', Meta: { team: 'a' } });
      await page.keyboard.press('Enter');
      await seesConflict(page, 'Description: theirs', 'Description: mine');
      await press(page, 'Keep my draft');
      await press(page, 'Save');
      await page.getByRole('dialog').waitFor({ state: 'detached' });
      const { Description, Meta } = await read<Record<string, unknown>>(stage, 'node/pool/forms');
      assert.deepEqual([Description, Meta], ['mine', { team: 'a' }]);
    },
  },
  {
    name: 'forms: a key of 512 KiB with CRLF can be edited',
    beside: true,
    nightly: true,
    run: async (stage) => {
      const path = 'operator/catalog/key/large';
      const text = `${'x'.repeat(1022)}\r\n`.repeat(512).slice(0, -1).replace(/\r$/, 'x');
      await write(stage, path, { Value: btoa(text) });
      await using opened = await open(stage, 'kv/edit?key=large');
      const { page } = opened;
      await page.getByLabel('Value', { exact: true }).press('Control+End');
      await page.keyboard.type('!');
      await press(page, 'Save');
      await sees(page, 'Saved large');
      assert.ok(atob((await read<{ Value: string }>(stage, path)).Value) === `${text}!`);
    },
  },
  {
    name: 'forms: Enter saves a key of one line without a line break',
    beside: true,
    run: async (stage) => {
      await using opened = await open(stage, 'kv/edit?prefix=entered');
      const { page } = opened;
      await page.getByLabel('Value', { exact: true }).fill('abc');
      await page.keyboard.press('Enter');
      await sees(page, 'Saved entered');
      assert.equal(atob((await read<{ Value: string }>(stage, 'operator/catalog/key/entered')).Value), 'abc');
    },
  },
  {
    name: 'forms: a mesh connection that a job allows is denied, allowed and denied again',
    beside: true,
    run: async (stage) => {
      const upstream = 'upstreams {\ndestination_name = "callee"\nlocal_bind_port = 9000\n}';
      const jobs = {
        callee: 'meta { mesh_allow = "caller" }\nconnect {\nsidecar_service {}\n}',
        caller: `connect {\nsidecar_service {\nproxy {\n${upstream}\n}\n}\n}`,
      };
      await write(stage, 'namespace/meshed', { Name: 'meshed' });
      const declare = (id: keyof typeof jobs): Promise<void> =>
        submit(stage.agent, unplaced(id, jobs[id]), stage.admin);
      await declare('callee');
      await declare('caller');
      await using opened = await open(stage, 'services/mesh');
      const { page } = opened;
      const confirm = async (name: string): Promise<void> => {
        const rows = page.getByRole('row', { name: /meshed\/caller/ });
        await press(rows, name);
        await press(page.getByRole('dialog'), name);
        await page.getByRole('dialog').waitFor({ state: 'detached' });
      };
      const stored = async (): Promise<string[]> =>
        (await read<MeshIntention[]>(stage, 'mesh/intentions?namespace=meshed')).flatMap((row) =>
          row.JobID ? [] : row.Action,
        );
      await confirm('Deny');
      assert.deepEqual(await stored(), ['deny']);
      await confirm('Allow');
      assert.deepEqual(await stored(), ['allow']);
      // A dialog for a row that is about to change can't be confirmed.
      await page.getByRole('row', { name: /callee allow Delete$/ }).waitFor();
      // The dialog's last read has the intention that is deleted here.
      await confirm('Delete');
      await confirm('Deny');
      assert.deepEqual(await stored(), ['deny']);
      for (const id of Object.keys(jobs)) await remove(stage, `job/${id}?purge=true&namespace=meshed`);
    },
  },
  {
    name: 'forms: tokens of one name differ by their accessor, and one is rotated',
    beside: true,
    nightly: true,
    run: async (stage) => {
      const create = () =>
        put<{ AccessorID: string; SecretID: string }>(
          api(stage, 'acl/token'),
          { Name: 'twin', Type: 'client', Policies: ['reader'] },
          stage.admin,
        );
      await using opened = await open(stage, 'access-control/tokens');
      const { page } = opened;
      await page.getByRole('table').waitFor();
      const one = await create();
      const other = await create();
      // Like Terraform's, this token can read back the secret of one that it created.
      type Token = typeof one;
      const creator = await put<Token>(
        api(stage, 'acl/token'),
        { Name: 'tf', Type: 'management' },
        stage.admin,
      );
      await put(api(stage, 'acl/token'), { Type: 'client', Policies: ['reader'] }, creator.SecretID);
      await press(page, `Rotate twin (${one.AccessorID.slice(0, 8)})`);
      await press(page.getByRole('dialog'), 'Rotate');
      const secret = (await page.getByRole('dialog').locator('.command code').textContent()) ?? '';
      const statuses = [secret, one.SecretID, other.SecretID].map(
        async (each) => (await request(stage, 'nodes', each)).status,
      );
      assert.deepEqual(await Promise.all(statuses), [200, 403, 200]);
      await page.keyboard.press('Escape');

      await press(page, `Rotate tf (${creator.AccessorID.slice(0, 8)})`);
      await press(page.getByRole('dialog'), 'Rotate');
      await page.getByLabel('Rotate it anyway').check();
      await press(page.getByRole('dialog'), 'Rotate');
      await sees(page, 'The old secret still works');
      assert.equal((await request(stage, 'nodes', creator.SecretID)).status, 200);
      await press(page, 'Rotate anyway');
      await sees(page, 'New secret ID');
      assert.equal((await request(stage, 'nodes', creator.SecretID)).status, 403);
    },
  },
  {
    name: 'forms: a long list of tokens shows the newest, and the others on request',
    beside: true,
    nightly: true,
    run: async (stage) => {
      await using opened = await open(stage, 'access-control/tokens');
      const { page } = opened;
      const [token] = await read<object[]>(stage, 'acl/tokens');
      const json = Array.from({ length: 130 }, (_, at) => ({ ...token, AccessorID: `token-${at}` }));
      await page.route('**/v1/acl/tokens*', (route) => route.fulfill({ json }));
      await page.reload();
      await page.getByRole('button', { name: 'Show 30 more' }).waitFor();
      assert.equal(await page.locator('tbody tr').count(), 100);
      await press(page, 'Show 30 more');
      await page.locator('tbody tr').nth(129).waitFor();
      await page.unrouteAll();
    },
  },
  {
    name: 'forms: deleting a volume says what the CLI says',
    beside: true,
    nightly: true,
    run: async (stage) => {
      const RequestedCapabilities = [{ AccessMode: 'single-node-writer', AttachmentMode: 'file-system' }];
      const Volume = { Name: 'doomed', Namespace: 'default', PluginID: 'mkdir', RequestedCapabilities };
      const made = await put<{ Volume: { ID: string } }>(
        api(stage, 'volume/host/create'),
        { Volume },
        stage.admin,
      );
      await using opened = await open(stage, `storage/volumes/host/${made.Volume.ID}@default`);
      const { page } = opened;
      await press(page, 'Delete');
      await sees(
        page,
        /^This deletes volume doomed in namespace default on node \w+\. Its data is permanently/,
      );
      await sees(page, 'It has no backup');
      const shown = await page.getByRole('dialog').locator('p').allTextContents();
      const { stderr } = await stage.agent.serai('volume delete doomed', {
        env: { NOMAD_TOKEN: stage.admin },
      });
      assert.equal(stderr.replace(/\s+/g, ' ').trim(), shown.join(' '));
    },
  },
  {
    name: 'forms: on a phone, a restore starts empty, all places of a finding show, and no button is cut off',
    beside: true,
    nightly: true,
    run: async (stage) => {
      await using context = await signedInContext(stage, stage.admin, { view: phone });
      const page = await context.newPage();
      const source = decode(BackupSource, {
        ...{ ID: 'v', Kind: 'host', Namespace: 'default', Name: 'shop-database', NodeID: 'n', NodeName: 'n' },
        ...{ BeforeShrink: 'b', Backups: [{ ID: 'b', Time: '2026-01-01T00:00:00Z' }] },
      });
      const overview = make(BackupOverview, { Configured: true, Sources: [source] });
      const Findings = Array.from({ length: 9 }, (_, at) =>
        make(PostureFinding, {
          Check: 'c',
          Severity: 'high',
          What: 'it is open',
          Where: `job ${at}`,
          Fix: `fix ${at}`,
        }),
      );
      await page.route(/\/v1\/backups?\?/, (route) => route.fulfill({ json: overview }));
      await page.route(/\/v1\/operator\/posture/, (route) =>
        route.fulfill({ json: make(PostureReport, { Findings }) }),
      );
      await page.goto('/ui/backups');
      await press(page, 'Restore');
      await fill(page, 'Restore as', 'copy');
      await press(page, 'Cancel');
      const table = await page.getByRole('table').boundingBox();
      assert.ok(table && table.x >= 0 && table.x + table.width <= phone.width, JSON.stringify(table));
      await press(page, 'Restore');
      assert.equal(await page.getByLabel('Restore as').inputValue(), '');

      await visit(page, 'security');
      await page.getByRole('button', { name: /4 more/ }).click();
      await sees(page, 'fix 8');
      await write(stage, 'var/forms/audited', { Items: { a: 'b' } });
      await visit(page, 'audit?find=forms/audited');
      await page.getByText('default/forms/audited').filter({ visible: true }).first().waitFor();
    },
  },
  {
    name: 'forms: a viewer is not offered secrets, and is told when signing out fails',
    beside: true,
    nightly: true,
    run: async (stage) => {
      const Rules = 'namespace "default" {\nvariables {\npath "*" { capabilities = ["list"] }\n}\n}';
      await write(stage, 'acl/policy/lister', { Name: 'lister', Rules });
      await write(stage, 'var/forms/listed', { Items: { a: 'b' } });
      const token = { Type: 'client', Policies: ['lister', 'reader'] };
      const { SecretID } = await put<{ SecretID: string }>(api(stage, 'acl/token'), token, stage.admin);
      await using context = await signedInContext(stage, SecretID);
      const page = await context.newPage();
      await page.goto('/ui/variables');
      await isDisabled(page, 'New variable');
      await page.getByRole('link', { name: 'forms/listed' }).click();
      await isDisabled(page, 'Show values');
      await page.route(/\/v1\/acl\/session/, (route) => route.abort());
      await press(page, 'Sign out');
      await sees(page, 'You are still signed in');
    },
  },
];
