// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, IngressSettings, Job, make } from '@serai/api';
import { must } from '#base';
import { mockJob, mockService, mockTaskGroup, VirtualClock } from '#testing';
import { Route } from '../proxy/route-table.ts';
import { parseIngressDefinitions } from './definitions.ts';
import { ingressRoutesOfJob, maxIngressRoutes } from './job-routes.ts';
import { jobServices } from './job-services.ts';
import { isBcryptHash } from './middleware-kinds.ts';
import { middlewarePattern, replaceMatches } from './patterns.ts';
import { ingressRouteResolver } from './resolve.ts';
import { parseIngressTags } from './tags.ts';
import { parseTraefikRule } from './traefik/rule.ts';
import { webUiRoutes } from './web-ui.ts';

const names = (prefix: string, count: number): string =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`).join();

test('limit: a tag has at most 64 values, also when it is repeated', () => {
  const errors = (...lists: readonly string[]): string =>
    parseIngressTags(lists.map((list) => `ingress.host=${list}`)).errors.join();
  assert.equal(errors(names('h', 64)), '');
  assert.match(errors(names('h', 65)), /more than 64 values/);
  assert.match(errors(names('h', 64), 'other'), /more than 64 values/);
});

test("limit: a job's ingress routes are collected only up to one more than the maximum", () => {
  const routeCount = (hosts: number): number => {
    const Tags = [`ingress.host=${names('h', hosts)}`, `ingress.path=${names('/p', 50)}`];
    const TaskGroups = [{ Name: 'g', Services: [{ Name: 'web', Tags }] }];
    const job = decode(Job, { ID: 'shop', Namespace: 'a', TaskGroups });
    return ingressRoutesOfJob(job, make(IngressSettings, {})).length;
  };
  assert.equal(routeCount(maxIngressRoutes / 50), maxIngressRoutes);
  assert.equal(routeCount(maxIngressRoutes / 50 + 1), maxIngressRoutes + 1);
});

test('limit: after a burst, the web UI serves an address at a rate of 50 requests per second', async () => {
  const clock = new VirtualClock();
  const [spec] = webUiRoutes(make(IngressSettings, { UIHost: 'ui.test' }));
  const route = new Route(must(spec, 'route'), clock);
  const served = (): number =>
    Array.from({ length: 1_000 }).filter(() => !route.refusal('192.0.2.1', undefined)).length;
  assert.equal(served(), 500);
  await clock.advance(1_000);
  assert.equal(served(), 50);
});

test('limit: a Traefik rule has at most 2,000 characters and 64 alternatives', () => {
  const isRead = (rule: string): boolean => parseTraefikRule(rule).isExact;
  assert.deepEqual(
    [2_000, 2_001].map((length) => isRead('Host(`a.test`)'.padEnd(length))),
    [true, false],
  );
  const any = (matcher: string, prefix: string, count: number): string =>
    `${matcher}("${names(prefix, count).replaceAll(',', '","')}")`;
  assert.deepEqual([isRead(any('Host', 'h', 64)), isRead(any('Host', 'h', 65))], [true, false]);
  assert.deepEqual(
    [8, 9].map((paths) => isRead(`${any('Host', 'h', 8)} && ${any('Path', '/p', paths)}`)),
    [true, false],
  );
});

// maxDefinitionValues
test('limit: definitions have at most 5,000 values', () => {
  const values = (count: number): string => JSON.stringify({ http: Array(count).fill({ a: 1 }) });
  assert.equal(Object.keys(parseIngressDefinitions(values(5_000))).length, 5_000);
  assert.throws(() => parseIngressDefinitions(values(5_001)), /more than 5000 values/);
});

test('limit: definitions are nested at most 12 deep', () => {
  const nested = (depth: number): string => `${'{a: '.repeat(depth)}1${'}'.repeat(depth)}`;
  assert.equal(Object.keys(parseIngressDefinitions(nested(12))).length, 1);
  assert.throws(() => parseIngressDefinitions(nested(13)), /nested too deeply/);
});

test('limit: a meta value of more than 256 characters is not filled into a tag', () => {
  const tagWith = (length: number): string | undefined => {
    const TaskGroups = [mockTaskGroup({ Services: [mockService({ Tags: ['${NOMAD_META_a}'] })] })];
    return jobServices(mockJob({ Meta: { a: 'x'.repeat(length) }, TaskGroups }))[0]?.service.Tags?.[0];
  };
  assert.deepEqual([tagWith(256), tagWith(257)], ['x'.repeat(256), '${NOMAD_META_a}']);
});

test('limit: a regular expression is small, and replaces at most 8 matches', () => {
  assert.equal(middlewarePattern('a{400}'), undefined);
  assert.equal(replaceMatches(must(middlewarePattern('a'), 'pattern'), 'a'.repeat(9), 'b'), 'bbbbbbbba');
});

test('limit: a middleware has at most 100 users, with a bcrypt cost of at most 14', () => {
  const hash = (cost: number): string => `$2b$${cost}$${'a'.repeat(53)}`;
  assert.deepEqual([isBcryptHash(hash(14)), isBcryptHash(hash(15))], [true, false]);
  const errors = (count: number): string => {
    const users = names('u', count).replace(/\d+/g, (number) => `${number}:${hash(10)}`);
    const tags = ['host=a.test', 'middlewares=m', `middleware.m.basicauth.users=${users}`];
    return parseIngressTags(tags.map((tag) => `ingress.${tag}`)).errors.join();
  };
  assert.equal(errors(100), '');
  assert.match(errors(101), /basicauth.users/);
});

test("limit: routes beyond 4 MiB of a namespace's middlewares are closed, and those of others are not", () => {
  const settings = make(IngressSettings, {});
  const Tags = ['ingress.host=a.test', `ingress.request_header=A: ${'x'.repeat(1_000)}`];
  const job = mockJob({ TaskGroups: [mockTaskGroup({ Services: [mockService({ Tags })] })] });
  const route = { ...must(ingressRoutesOfJob(job, settings)[0], 'route'), Backends: [], Problem: '' };
  const resolve = ingressRouteResolver({
    settings,
    jobs: () => [],
    instances: () => [],
    routes: () => [],
    hasVariable: () => false,
  });
  const closed = Array.from({ length: 4_200 }, () => resolve(route).Closed);
  assert.equal(closed[3_900], undefined);
  assert.match(closed.at(-1) ?? '', /exceed 4194304 bytes/);
  assert.equal(resolve({ ...route, Namespace: 'other' }).Closed, undefined);
});
