// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { IngressSettings, type Job, make } from '@serai/api';
import {
  everyCheckout,
  exchangedVolumeLines,
  findTaskGroup,
  withCreatedVolumes,
  withImageVolumes,
  withStop,
} from '#model';
import { convertCompose } from '../convert/convert.ts';
import { composeJobOf } from './converted-job.ts';
import { exposureChanges } from './exposure.ts';
import { dataLeftBehind, emptiedSecrets, filesToRecord, otherFiles, removedServices } from './losses.ts';
import { profileSelection } from './profiles.ts';

const source = (services: object) => ({
  text: JSON.stringify({ name: 'shop', services, volumes: { data: null, other: null } }),
});

function converted(services: object, profiles: string[] = []): Job {
  const options = { namespace: 'a', volumes: 'host', createsVolumes: true, profiles } as const;
  return composeJobOf(convertCompose({ ...source(services), ...options }), '.', 'a').job;
}

/** Returns a job as the servers store it, if the image of `db` has a `VOLUME` at /var/db. */
function stored(services: object, profiles: string[] = []): Job {
  const Groups = { db: { Images: { db: { Reference: 'sha256:1', Volumes: ['/var/db'] } } } };
  const job = { ...converted(services, profiles), Namespace: 'a', Release: { StartVersion: 0, Groups } };
  return withImageVolumes(withCreatedVolumes(job as Job));
}

const web = { image: 'web:1' };
const db = { image: 'db:1', volumes: ['data:/data'] };

test('a service that the files lack is removed only with -remove-orphans', () => {
  const before = stored({ web, db });
  assert.partialDeepStrictEqual(removedServices(before, converted({ db })), [{ flag: '-remove-orphans' }]);
  assert.deepEqual(removedServices(before, converted({ db, web, more: web })), []);
  assert.deepEqual(removedServices({ ...before, Stop: true }, converted({ db })), []);
});

test('data that stays behind needs -yes, unless its service is only removed', () => {
  const left = (services: object): string[] =>
    dataLeftBehind(stored({ web, db }), converted(services)).map(
      ({ text, flag }) => `${/ in (\/\S+)/.exec(text)?.[1]} ${flag}`,
    );
  assert.deepEqual(left({ web, db }), []);
  assert.deepEqual(left({ web, db: { ...db, volumes: ['data:/elsewhere'] } }), []);
  assert.deepEqual(left({ web, db: { ...db, volumes: ['other:/data'] } }), ['/data -yes']);
  assert.deepEqual(left({ web, db: { ...db, volumes: ['data:/data', 'other:/var/db'] } }), ['/var/db -yes']);
  const backup = { ...web, volumes: ['data:/data:ro'] };
  assert.deepEqual(left({ web, backup, db: { ...db, volumes: ['other:/data'] } }), ['/data -yes']);
  assert.deepEqual(left({ web, postgres: db }), ['/var/db -yes']);
  assert.deepEqual(left({ web }), ['/data -remove-orphans', '/var/db -remove-orphans']);
});

test('a rollback names the data that a service exchanges for another volume', () => {
  const lines = (volumes: string[]): string =>
    exchangedVolumeLines(stored({ db }), stored({ db: { ...db, volumes } })).join();
  assert.match(
    lines(['other:/data']),
    /^db: its data in \/data stays behind in a\/shop--data, and it runs on a\/shop--other/,
  );
  assert.equal(lines(['other:/data', 'data:/old']) + lines(['data:/data']), '');
});

test('other Compose files or env files are a loss, but an absent .env or record is not', () => {
  const files = (Compose: string[], ...Env: string[]) => ({ Compose, Env });
  const base = ['compose.yaml'];
  const production = files([...base, 'prod.yaml'], '.env.prod');
  const texts = (...args: Parameters<typeof otherFiles>): string =>
    otherFiles(...args)
      .map(({ text }) => text)
      .join();
  assert.match(texts(production, files(base, '.env.prod')), /pass -f compose.yaml -f prod.yaml$/);
  assert.match(texts(production, { ...production, Env: ['.env'] }), /pass -env-file .env.prod$/);
  assert.match(texts(files(base), files(base, '.env.staging')), /from .env.staging/);

  assert.equal(texts(production, { ...production, Env: [] }), '');
  assert.deepEqual(filesToRecord(production, { ...production, Env: [] }), production);
  assert.equal(texts(files(base), files(base, '.env')), '');
  assert.equal(texts(undefined, production), '');

  assert.equal(texts(files(base, '../prod.env'), files(base, 'prod.env')), '');
  assert.match(texts(files(base, '../.env'), files(base, '.env')), /pass -env-file ..\/.env$/);
  const deployed = { ...files(base), Directory: 'deploy/' };
  assert.match(texts(deployed, { ...files(base), Directory: '.' }), /pass -f deploy\/compose.yaml$/);
  assert.equal(texts(deployed, files(base)), '');
});

test('a release names the routes and ports that it adds or loses', () => {
  const routed = (host: string) => ({
    ...web,
    expose: [80],
    labels: ['traefik.enable=true', `traefik.http.routers.web.rule=Host(\`${host}\`)`],
  });
  const before = stored({ web: routed('shop.test'), db });
  const changes = (services: object): string[] =>
    exposureChanges(before, converted(services), make(IngressSettings, {}));
  assert.deepEqual(changes({ web: routed('shop.test'), db }), []);
  assert.match(
    changes({ web: routed('localhost.test'), db: { ...db, ports: ['5432:5432'] } }).join('\n'),
    /no longer serves shop.test\/?\n.*adds localhost.test\/?, port 5432$/,
  );
});

test("a plain release keeps the running services of profiles that it doesn't select", () => {
  const services = { web, seed: { ...web, profiles: ['tools'] } };
  const withSeed = stored(services, ['tools']);
  assert.deepEqual(profileSelection(source(services), { profiles: [] }, withSeed), {
    services: ['web'],
    keeps: 'declared',
  });
  assert.equal(profileSelection(source(services), { profiles: ['tools'] }, withSeed), undefined);
  assert.equal(profileSelection(source(services), { profiles: [] }, stored(services)), undefined);
});

test('a Git source releases the running services of other profiles, but no stopped or one-off ones', () => {
  const services = {
    web,
    worker: { ...web, profiles: ['jobs'] },
    debug: { ...web, profiles: ['debug'] },
    seed: { ...web, profiles: ['seed'], restart: 'no' },
    last: {
      ...web,
      profiles: ['seed'],
      depends_on: { seed: { condition: 'service_completed_successfully' } },
    },
  };
  const job = stored(services, ['*']);
  const TaskGroups = (job.TaskGroups ?? []).map((each) =>
    ['debug', 'last'].includes(each.Name) ? withStop(each, true) : each,
  );
  const selected = (checkout: string) =>
    profileSelection({ ...source(services), checkout }, { profiles: [] }, { ...job, TaskGroups })?.services;
  assert.deepEqual(selected('a laptop'), ['web']);
  assert.deepEqual(selected(everyCheckout), ['web', 'worker']);
  const all = { ...source(services), checkout: everyCheckout };
  assert.equal(
    profileSelection(all, { profiles: [] }, job),
    undefined,
    'a running service brings its migration',
  );
});

describe('an empty file replaces a secret only with -yes', () => {
  function withFile(content: string) {
    const found = { mode: 0o644, text: content || undefined, bytes: Buffer.from(content) };
    const service = { ...web, secrets: ['db-key'] };
    const stack = convertCompose({
      text: JSON.stringify({
        name: 'shop',
        services: { web: service, worker: service },
        secrets: { 'db-key': { file: './key' } },
      }),
      files: {
        absolute: (path: string) => `/shop/${path}`,
        localFile: () => found,
        variable: () => undefined,
      } as never,
      pushed: { images: new Map(), files: new Map() },
    });
    const items = new Map(content === '' ? [] : [['db_key', content]]);
    return { job: composeJobOf(stack, '.', 'a').job, items, emptySecrets: stack.emptySecrets };
  }
  const asks = (from: string, to: string): boolean =>
    emptiedSecrets(withFile(from).job, withFile(to), withFile(from).items).length > 0;

  test('the first time', () => {
    for (const empty of ['', '\n']) assert.deepEqual([asks('old', empty), asks(empty, empty)], [true, false]);
    assert.equal(asks('old', 'new'), false);
  });

  test('also while a service outside the release keeps it', () => {
    const { job: previous } = withFile('old');
    const next = withFile('');
    const TaskGroups = [findTaskGroup(next.job, 'web'), findTaskGroup(previous, 'worker')];
    const partial = { ...next, job: { ...next.job, TaskGroups } as Job };
    assert.partialDeepStrictEqual(emptiedSecrets(previous, partial, new Map()), [{ flag: '-yes' }]);
    assert.deepEqual(emptiedSecrets(previous, { ...next, job: previous }, new Map()), []);
  });
});
