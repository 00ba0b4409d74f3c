// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Job } from '@serai/api';
import { findTaskGroup, mapGroups } from '#model';
import { convertCompose } from '../convert/convert.ts';
import { composeJobOf } from './converted-job.ts';
import { checkKeptRoutes } from './kept-routes.ts';

type Labels = Record<string, string>;

function converted(web: Labels, admin: Labels): Job {
  const service = (name: string, rule: string, labels: Labels) => ({
    image: 'web:1',
    expose: [80],
    labels: { 'traefik.enable': 'true', [`traefik.http.routers.${name}.rule`]: rule, ...labels },
  });
  const services = {
    web: service('web', 'Host(`shop.test`)', web),
    admin: service('admin', 'Host(`shop.test`) && PathPrefix(`/admin`)', admin),
  };
  const text = JSON.stringify({ name: 'shop', services });
  return composeJobOf(convertCompose({ text, namespace: 'a', volumes: 'host' }), '.', 'a').job;
}

/** Checks a release of one service. */
function release(service: 'web' | 'admin', previous: Job, whole: Job, hasFiles = true): void {
  const next = mapGroups(whole, (group) =>
    group.Name === service ? group : (findTaskGroup(previous, group.Name) ?? group),
  );
  checkKeptRoutes({ previous, whole, next, hasFiles, kept: [service === 'web' ? 'admin' : 'web'] });
}

test('a release of one service is refused if a route would lack its middleware', () => {
  const defines = { 'traefik.http.middlewares.lan.ipallowlist.sourcerange': '10.0.0.0/8' };
  const plain = converted({}, {});
  const sharing = converted({ 'traefik.http.routers.web.middlewares': 'lan' }, defines);
  assert.throws(() => release('web', plain, sharing), /web: its route would be closed.* lan\./);
  assert.throws(() => release('admin', sharing, plain), /web: its route would be closed/);
  release('admin', plain, sharing);
  release('web', converted({}, defines), sharing);
});

test('a release of one service is refused if a kept one lacks the priority that keeps its path', () => {
  const web = { 'traefik.http.routers.web.priority': '100' };
  const ranked = converted(web, { 'traefik.http.routers.admin.priority': '200' });
  assert.throws(
    () => release('web', converted({}, {}), ranked),
    /admin: was released without its routes' priorities/,
  );
  release('web', ranked, ranked);
  release('admin', converted({}, {}), ranked);
  assert.throws(() => release('admin', converted({}, {}), ranked, false), /web: was released without/);
  release('web', converted({}, {}), converted(web, {}));
});

test("another service's unreleased priority does not matter if the released routes stay as they are", () => {
  const web = { 'traefik.http.routers.web.priority': '1' };
  release('web', converted(web, {}), converted(web, { 'traefik.http.routers.admin.priority': '200' }));
});
