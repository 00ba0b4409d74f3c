// SPDX-License-Identifier: MPL-2.0
// Advice about volumes, mounted files and secrets.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Advice, type AdvisedProject, deploy } from './project.ts';

const volumes = ['data:/data'];
const api = { volumes, deploy: deploy({}, 'start-first') };

/** The one row that also runs in CI. */
export const scalingAdvice: Advice = {
  file: 'model/project/project.ts',
  says: 'If that is safe, set "deploy.replicas"',
  provoke: async (app) => {
    await app.write({ api }).compose('up');
    await app.sees('api', 'echo kept >/data/row', '');
    return await app.composeFails('scale api=2');
  },
  follow: async (app) => {
    await app.write({ api: { volumes, deploy: deploy({ replicas: 2 }, 'start-first') } }).compose('up');
    await app.sees('api', 'cat /data/row', 'kept', 'kept');

    await app.write({ api: { volumes, deploy: deploy({ replicas: 1 }, 'start-first') } }).compose('up');
    await app.sees('api', 'cat /data/row', 'kept');
  },
};

export const volumeAdvice: readonly Advice[] = [
  scalingAdvice,
  {
    file: 'model/project/project.ts',
    says: 'which a second instance could corrupt',
    provoke: async (app) => {
      await app.write({ api: { volumes } }).compose('up');
      return await app.composeFails('scale api=2');
    },
    follow: async (app) => {
      // Unlike the row before, this service stops first.
      await app.write({ api: { volumes, deploy: deploy({ replicas: 2 }) } }).compose('up');
      await app.sees('api', 'cat /data/row', 'kept', 'kept');

      await app.write({ api: { volumes } }).compose('up');
      await app.sees('api', 'cat /data/row', 'kept');
    },
  },
  {
    file: 'server/projects/progress.ts',
    says: 'set "deploy.update_config.order: start-first"',
    provoke: (app) => app.write({ api: { volumes, environment: { V: '2' } } }).compose('up'),
    follow: async (app) => {
      assert.doesNotMatch(await app.write({ api, worker: {} }).compose('up'), /stopped first/);

      // A worker gets the volume of that service, and loses it again.
      await app.write({ api, worker: { volumes } }).compose('up');
      await app.sees('worker', 'cat /data/row; echo worked >/data/result', 'kept');
      await app.write({ api, worker: {} }).compose('up');
      await app.sees('worker', 'test -e /data/row || echo none', 'none');
      await app.sees('api', 'cat /data/result', 'worked');
    },
  },
  {
    file: 'compose/release/data-checks.ts',
    says: 'to keep that data, remove "deploy.mode"',
    provoke: (app) => app.write({ api: { volumes, deploy: { mode: 'global' } } }).composeFails('up'),
    follow: async (app) => {
      await app.write({ api }).compose('up');
      await app.sees('api', 'cat /data/row', 'kept');
    },
  },
  {
    file: 'compose/release/data-checks.ts',
    says: 'run "serai job stop -purge',
    provoke: (app) => app.write({ api: { deploy: deploy({ mode: 'global' }) } }).composeFails('up'),
    follow: async (app, command) => {
      await app.ok(command);
      await app.compose('up');
      await app.sees('api', 'test -e /data/row || echo none', 'none');
    },
  },
  {
    file: 'compose/release/selection.ts',
    says: 'restart global services with',
    provoke: (app) => app.composeFails('up -force-recreate'),
    follow: restartsApi,
  },
  {
    file: 'server/projects/control.ts',
    says: 'restart its services with',
    provoke: (app) => app.composeFails('restart'),
    follow: restartsApi,
  },
  {
    file: 'compose/release/down.ts',
    says: 'delete its volumes with -purge',
    provoke: async (app) => {
      await app.ok(`job stop -purge ${app.scope} ${app.name}`);
      await app.runs('api', 0);
      return await app.composeFails('down -volumes');
    },
    follow: async (app) => {
      await app.compose('down -volumes -purge');
      assert.doesNotMatch(await app.ok(`volume status -type=host ${app.scope}`), /volumes--data/);
    },
  },
];

async function restartsApi(app: AdvisedProject, command: string): Promise<void> {
  await app.sees('api', 'touch /tmp/old', '');
  await app.ok(command);
  await app.sees('api', 'test -e /tmp/old || echo new', 'new');
}

const web = { volumes: ['./motd:/motd:ro', './site:/site', './out:/out'] };
const withSecrets = (app: AdvisedProject, ...secrets: string[]): AdvisedProject =>
  app.write(
    { web: { secrets, environment: { TOKEN: '${TOKEN}' } } },
    { secrets: Object.fromEntries(secrets.map((name) => [name, { external: true }])) },
  );

export const fileAdvice: readonly Advice[] = [
  {
    file: 'model/project/bindings.ts',
    says: 'add it as an item of the variable',
    provoke: async (app) => {
      app.file('.env', 'TOKEN=of-files');
      return await withSecrets(app, 'one').composeFails('up');
    },
    follow: async (app, command) => {
      await app.ok(command.replace('…', 'first'));
      await app.compose('up');
      await app.sees('web', 'cat /run/secrets/one', 'first');
    },
  },
  {
    file: 'model/project/bindings.ts',
    says: 'as in "serai var',
    provoke: (app) => withSecrets(app, 'one', 'two').composeFails('up'),
    follow: async (app, command) => {
      await app.ok(command.replace('…', 'second'));
      await app.compose('up');
      await app.sees('web', 'cat /run/secrets/one /run/secrets/two', 'firstsecond');
    },
  },
  {
    file: 'server/projects/merge-values.ts',
    says: 'To reset it:',
    provoke: async (app) => {
      await app.ok(`var patch ${app.scope} nomad/jobs/${app.name} web__TOKEN=edited`);
      await app.hasEnv('web', 'TOKEN=edited');
      return await app.compose('up');
    },
    follow: async (app, command) => {
      await app.ok(command.replace('VALUE', 'of-files'));
      await app.hasEnv('web', 'TOKEN=of-files');
      assert.doesNotMatch(await app.compose('up'), /To reset it/);
    },
  },
  {
    file: 'model/project/project.ts',
    says: 'empty on purpose, set',
    provoke: async (app) => {
      app.file('.env', '');
      await app.compose('env unset TOKEN');
      return await app.composeFails('up');
    },
    follow: async (app) => {
      app.file('.env', 'TOKEN=');
      await app.compose('up');
      await app.hasEnv('web', 'TOKEN=');
    },
  },
  {
    file: 'compose/release/down.ts',
    says: 'if the project had secrets',
    provoke: async (app) => {
      await app.ok(`job stop -purge ${app.scope} ${app.name}`);
      return await app.compose('down -purge');
    },
    follow: async (app, command) => {
      const read = `var get ${app.scope} nomad/jobs/${app.name}`;
      await app.ok(read);
      await app.ok(command);
      assert.match(await app.fails(read), /not found/i);
    },
  },
  {
    file: 'compose/release/changed-mounts.ts',
    says: 'Apply yours with',
    provoke: async (app) => {
      app.file('motd', 'one');
      app.file('site/page', 'one');
      await app.write({ web }).compose('up');
      app.file('motd', 'two');
      return await app.compose('start web');
    },
    follow: async (app, command) => {
      await app.ok(command);
      await app.sees('web', 'cat /motd', 'two');
    },
  },
  {
    file: 'cli/commands/compose/run-source.ts',
    says: 'apply those with',
    provoke: async (app) => {
      app.file('site/page', 'two');
      return await app.compose('run -build web echo');
    },
    follow: async (app, command) => {
      await app.ok(command);
      await app.sees('web', 'cat /site/page', 'two');
    },
  },
  {
    file: 'cli/commands/compose/run-source.ts',
    says: 'add ":ro", or redirect',
    provoke: (app) => app.composeFails('run -v ./motd:/extra web cat /extra'),
    follow: async (app) => {
      assert.match(await app.compose('run -v ./motd:/extra:ro web cat /extra'), /^two/);
    },
  },
  {
    file: 'compose/release/changed-mounts.ts',
    says: 'fetch it with',
    provoke: (app) => app.compose('exec web busybox cp /motd /out/report'),
    follow: async (app, command) => {
      await app.sees('web', 'busybox ln -sf busybox /bin/tar', '');
      await app.ok(command.replace('FILE', 'report'));
      assert.equal(readFileSync(join(app.directory, 'report'), 'utf8'), 'two');
    },
  },
  {
    file: 'client/task-runner/hooks/volume-seeds.ts',
    says: 'To replace them, first run',
    provoke: async (app) => {
      await app.sees('web', 'echo own >/site/page', '');
      app.file('site/page', 'mine');
      return await app.composeFails('up');
    },
    follow: async (app, command) => {
      await app.sees('web', 'busybox ln -sf busybox /bin/tar', '');
      await app.ok(command.replace('FILE', 'site/page').replace('FILE', 'page'));
      await app.compose('up');
      await app.sees('web', 'cat /site/page', 'mine');
    },
  },
  {
    file: 'compose/release/down.ts',
    says: 'To delete it:',
    provoke: (app) => app.compose('down -purge'),
    follow: async (app, command) => {
      await app.ok(command);
      const left = await app.ok(`volume status -type=host -verbose ${app.scope}`);
      assert.ok(!left.includes(command.slice(-36)), left);
    },
  },
];
