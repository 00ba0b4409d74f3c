// SPDX-License-Identifier: MPL-2.0
// Advice about starting, stopping and inspecting services, and about their images.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type Advice, type AdvisedProject, deploy, leaves, prints } from './project.ts';

const tool = { profiles: ['tools'], depends_on: ['web'] };
const checked = { healthcheck: { test: 'test ! -e /tmp/broken', interval: '1s', retries: 1 } };

export const serviceAdvice: readonly Advice[] = [
  {
    file: 'compose/release/session.ts',
    says: 'start it with',
    provoke: (app) => app.write({ web: {}, tool }).composeFails('ps'),
    follow: leaves('web', 1),
  },
  {
    file: 'server/projects/rollback.ts',
    says: 'differs from the current one: see',
    provoke: (app) => app.composeFails('rollback'),
    follow: prints(/^1 +release +current/m),
  },
  {
    file: 'cli/commands/compose/control.ts',
    says: 'to end services, use',
    provoke: (app) => app.composeFails('kill'),
    follow: leaves('web', 0),
  },
  {
    file: 'cli/commands/compose/control.ts',
    says: 'no container is running: see',
    provoke: (app) => app.composeFails('kill -s HUP'),
    follow: prints(/^web .*stopped/m),
  },
  {
    file: 'cli/commands/compose/instances.ts',
    says: 'is not running: see',
    provoke: (app) => app.composeFails('exec web echo'),
    follow: prints(/^web .*stopped/m),
  },
  {
    file: 'cli/commands/compose/run-source.ts',
    says: 'stop them with',
    provoke: (app) => app.compose('run tool echo'),
    follow: leaves('web', 0),
  },
  {
    file: 'server/projects/control.ts',
    says: 'it is down: start it with',
    provoke: async (app) => {
      await app.compose('down');
      return await app.composeFails('restart');
    },
    follow: (app) => app.compose('up'),
  },
  {
    file: 'cli/commands/compose/down.ts',
    says: 'to stop single services, use',
    provoke: (app) => app.composeFails('down web'),
    follow: (app, command) => leaves('web', 0)(app, `${command} web`),
  },
  {
    file: 'model/project/project.ts',
    says: 'pause that with',
    provoke: async (app) => {
      await app.write({ web: {}, report: { 'x-serai-schedule': '0 0 1 1 *' } }).compose('up');
      assert.match(await app.compose('ps'), /next run \d/);
      return await app.composeFails('scale report=0');
    },
    follow: async (app, command) => {
      await app.ok(command);
      assert.doesNotMatch(await app.compose('ps'), /next run \d/);
    },
  },
  {
    file: 'server/projects/rollback.ts',
    says: 'so it stays stopped until',
    provoke: async (app) => {
      await app.write({ web: {}, tool }).compose('up -profile tools');
      await app.write({ web: {} }).compose('up');
      return await app.compose('rollback');
    },
    follow: leaves('tool', 1),
  },
  {
    file: 'server/projects/skipped-services.ts',
    says: 'and was not changed. See',
    provoke: async (app) => {
      await app.write({ web: {}, side: checked }).compose('up');
      await app.sees('side', 'touch /tmp/broken', '');
      await app.machine.until(`compose ps ${app.scope} -p ${app.name}`, /unhealthy/);
      return await app.compose('scale web=2');
    },
    follow: async (app, command) => {
      await prints(/^side .*unhealthy/m)(app, command);
      await prints(/"ServiceStatus": "unhealthy"/)(app, `${command} -json`);
      const issues = await app.ok(`attention ${app.scope}`);
      const [, advised] =
        /service side of services fails.*?\$ serai ([^\n]+)/s.exec(issues) ?? assert.fail(issues);
      await app.ok(advised ?? '');
    },
  },
  {
    file: 'model/project/project.ts',
    says: 'scale that service',
    provoke: async (app) => {
      await app.write({ web: {}, side: { network_mode: 'service:web' } }).compose('up -scale web=1');
      return await app.composeFails('scale side=2');
    },
    follow: async (app) => {
      await app.compose('scale web=2');
      await app.runs('side', 2);
    },
  },
  {
    file: 'compose/convert/deploy.ts',
    says: 'set it with',
    provoke: (app) =>
      app
        .write({ zoned: { deploy: deploy({ placement: { constraints: ['node.labels.zone==a'] } }) } })
        .composeFails('up -verbose'),
    follow: async (app, command) => {
      // Only an operator may change a node.
      await app.machine.ok(`${command} zone=a`);
      await app.machine.until('node status -self -verbose', /^zone += a/m);
      await app.compose('up');
      await app.runs('zoned', 1);
    },
  },
];

/** The address of the test's registry. */
export const registryAddress = '127.0.0.1:5001';
const image = `${registryAddress}/app`;

/** Moves a tag in the registry to an image with this `$V`, and leaves no copy on the node. */
function publish(app: AdvisedProject, tag: string, version: string): void {
  const { daemon } = app.machine;
  app.file('published/Dockerfile', `FROM serai/test:1\nENV V=${version}\n`);
  daemon.docker('build', '-q', '-t', `${image}:${tag}`, join(app.directory, 'published'));
  daemon.docker('push', `${image}:${tag}`);
  daemon.docker('rmi', `${image}:${tag}`);
}

export const imageAdvice: readonly Advice[] = [
  {
    file: 'server/projects/progress.ts',
    says: ': see "',
    provoke: async (app) => {
      publish(app, '1', 'broken');
      const command = ['sh', '-c', 'echo is-$$V; test $$V = fixed && exec sleep 9999'];
      const healthcheck = { test: 'test $$V = fixed', interval: '1s' };
      return await app.write({ web: { image: `${image}:1`, command, healthcheck } }).composeFails('up');
    },
    follow: async (app, command) => {
      assert.match(await app.ok(command), /is-broken/);

      // A first release that has failed must not hold on to its image.
      publish(app, '1', 'fixed');
      await app.compose('up');
      await app.sees('web', 'echo $V', 'fixed');
    },
  },
  {
    file: 'cli/commands/compose/run-source.ts',
    says: 'which the files name, pass -build',
    provoke: async (app) => {
      publish(app, 'latest', 'older');
      return await app.write({ web: { image, volumes: ['data:/data'] } }).compose('run web env');
    },
    follow: async (app) => {
      assert.match(await app.compose('run -build web env'), /^V=older/m);
    },
  },
  {
    file: 'compose/release/plan.ts',
    says: 'upgrade it with -pull',
    provoke: async (app) => {
      await app.compose('up');
      publish(app, 'latest', 'newer');
      return await app.compose('up -verbose');
    },
    follow: async (app) => {
      await app.sees('web', 'echo $V', 'older');
      await app.compose('up -pull');
      await app.sees('web', 'echo $V', 'newer');
    },
  },
  {
    file: 'compose/release/new-images.ts',
    says: 'and not this build, until',
    provoke: async (app) => {
      app.file('Dockerfile', 'FROM serai/test:1\nENV V=built\n');
      await app.write({ web: { build: '.' } }).compose('up -build=false');
      return await app.compose('build');
    },
    follow: async (app, command) => {
      await app.ok(command);
      await app.sees('web', 'echo $V', 'built');
    },
  },
  {
    file: 'compose/release/push.ts',
    says: 'pass -build=false',
    provoke: (app) => app.compose('up -no-build'),
    follow: async (app) => {
      await app.compose('up -no-build -build=false');
      await app.sees('web', 'echo $V', '');
    },
  },
  {
    file: 'compose/release/push.ts',
    says: 'is not built: run',
    provoke: (app) => app.write({ fresh: { image: undefined, build: '.' } }).composeFails('up -no-build'),
    follow: async (app, command) => {
      await app.ok(command);
      await app.compose('up -no-build');
      await app.sees('fresh', 'echo $V', 'built');
    },
  },
];
