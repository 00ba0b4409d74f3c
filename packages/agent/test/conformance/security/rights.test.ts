// SPDX-License-Identifier: MPL-2.0
// Tests generated for every method and route in the tables: a caller that lacks a required permission is denied, and a
// token never sees objects from namespaces that it can't access. New rows are tested automatically.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  allRoutes,
  make,
  type Requirement,
  type RpcMethod,
  type StreamMethod,
  TaskGroupHostVolumeClaim,
  TaskGroupHostVolumeClaim_Delete,
} from '@serai/api';
import { AppError, systemClock } from '#base';
import type { Authenticator } from '#http';
import { frameError } from '#rpc';
import { serverEndpoints, serverStreams } from '#server';
import { testHttp, within } from '#testing';
import { ClientAuthenticator, ServerAuthenticator } from '../../../src/agent/auth/authenticator.ts';
import { argsFor, canary, ids, nodeId, type Region, region } from './region.ts';

const namespaceWords = [
  'list-jobs',
  'parse-job',
  'read-job',
  'submit-job',
  'dispatch-job',
  'read-logs',
  'read-fs',
  'alloc-exec',
  'alloc-node-exec',
  'alloc-lifecycle',
  'sentinel-override',
  'csi-register-plugin',
  'csi-write-volume',
  'csi-read-volume',
  'csi-list-volume',
  'csi-mount-volume',
  'list-scaling-policies',
  'read-scaling-policy',
  'read-job-scaling',
  'scale-job',
  'submit-recommendation',
];
const coarseWords = ['agent', 'node', 'operator', 'quota', 'plugin', 'keyring'];

/** Returns a policy with every permission except those in `missing`. */
function allBut(missing: ReadonlySet<string>): string {
  const words = namespaceWords.filter((word) => !missing.has(word));
  const lines = [`namespace "*" {\n  capabilities = ${JSON.stringify(words)}\n`];
  if (![...missing].some((right) => right.startsWith('variables:')))
    lines.push('  variables { path "*" { capabilities = ["list", "read", "write", "destroy"] } }\n');
  lines.push('}\n');
  if (missing.has('any')) lines.length = 0;
  for (const word of coarseWords) {
    if (missing.has(`${word}:read`) || missing.has(`${word}:list`)) continue;
    const access = missing.has(`${word}:write`) || word === 'plugin' ? 'read' : 'write';
    lines.push(`${word} { policy = "${access}" }\n`);
  }
  if (![...missing].some((right) => right.startsWith('node_pool:')))
    lines.push('node_pool "*" { policy = "write" }\n');
  lines.push('host_volume "*" { policy = "write" }\n');
  return lines.join('');
}

/** Returns the minimal sets of permissions whose absence fails the requirement. */
function gaps(requirement: Requirement): string[][] {
  if (typeof requirement === 'string')
    return ['none', 'any_token'].includes(requirement) ? [] : [[requirement]];
  if ('allOf' in requirement) return requirement.allOf.flatMap(gaps);
  const [first = [], ...rest] = requirement.anyOf.map(gaps);
  return rest.reduce((known, more) => known.flatMap((a) => more.map((b) => [...a, ...b])), first);
}

async function outcome(work: Promise<unknown>): Promise<string> {
  try {
    await work;
    return 'answered';
  } catch (error) {
    const { status, message } = AppError.from(error);
    return status === 403 ? 'denied' : message;
  }
}

/** Opens a stream, and throws the error of its first frame, if any. */
async function openStream({ cluster }: Region, method: StreamMethod, args: object): Promise<void> {
  const stream = await cluster.rpc.stream(method, args as Record<string, unknown>);
  const first = (async () => {
    for await (const frame of stream.frames()) return frameError(frame);
    return undefined;
  })();
  const error = await within(first, 60_000);
  stream.close();
  if (error) throw error;
}

/**
 * Returns whether a requirement needs no permission. Such methods authorize by the caller's own token, and have their
 * own tests.
 */
const ofHolder = (requirement: Requirement): boolean => requirement === 'none' || requirement === 'holder';

test('a caller that lacks any permission required by a method is denied', async (t) => {
  const all = await region(t);
  const { cluster, token } = all;
  const endpoints = serverEndpoints(cluster.server.context);
  const streams = serverStreams(cluster.server.context);
  const tokens = new Map<string, string>();
  const lacking = async (missing: readonly string[]): Promise<string> => {
    const rules = allBut(new Set(missing));
    const known = tokens.get(rules) ?? (await token(rules));
    tokens.set(rules, known);
    return known;
  };
  const wrong: string[] = [];
  let asked = 0;
  const check = async (method: RpcMethod, of: { as: string; gap: string }, call: Promise<unknown>) => {
    asked += 1;
    const seen = await outcome(call);
    if (seen !== 'denied') wrong.push(`${method.name} without ${of.gap}: ${seen}`);
  };
  const objects = { objects: 'own', namespace: 'own' };
  for (const { method } of endpoints) {
    const { access } = method;
    if (!access.callers.includes('user') || ofHolder(access.capability)) continue;
    // Filtered lists are empty for a caller that may see nothing.
    const byObject = /^(node_pool:|variables:|any$)/.test(String(access.capability));
    const filters = (byObject && access.rate === 'list') || /^Quota\.List/.test(method.name);
    if (filters) continue;
    for (const gap of gaps(access.capability)) {
      // These depend on the object, and have their own tests.
      if (gap[0] === 'by_kind' || gap[0] === 'by_operation') continue;
      const as = await lacking(gap);
      await check(
        method,
        { as, gap: gap.join(' and ') },
        cluster.call(method, argsFor(method, { ...objects, token: as }) as never),
      );
    }
    await check(
      method,
      { as: '', gap: 'a token' },
      cluster.call(method, argsFor(method, { ...objects, token: '' }) as never),
    );
  }
  for (const { method } of streams) {
    const { access } = method;
    for (const gap of gaps(access.capability)) {
      const as = await lacking(gap);
      const args = argsFor(method as unknown as RpcMethod, { ...objects, token: as });
      await check(
        method as unknown as RpcMethod,
        { as, gap: gap.join(' and ') },
        openStream(all, method, args as object),
      );
    }
  }
  assert.deepEqual(wrong, []);
  assert.ok(asked > 150, `${asked}`);
});

test('no response contains objects from other namespaces', async (t) => {
  const { cluster, token } = await region(t);
  const own = await token(
    `namespace "own" { policy = "write" }\nnode { policy = "read" }\nnode_pool "*" { policy = "read" }\n`,
  );
  const shown: string[] = [];
  let answers = 0;
  const forUsers = serverEndpoints(cluster.server.context).filter(
    ({ method: { access } }) => access.callers.includes('user') || access.callers.includes('anyone'),
  );
  // Writes come last, because the objects that they create have the names from their requests.
  for (const { method } of forUsers.toSorted((a, b) => (a.method.effect < b.method.effect ? -1 : 1))) {
    for (const namespace of ['own', 'other', '*', 'default', 'oth*']) {
      for (const objects of ['other', 'own']) {
        const args = argsFor(method, { objects, namespace, token: own });
        try {
          const answer = JSON.stringify(await cluster.call(method, args as never));
          answers += 1;
          const { AllocID, EvalID, DeploymentID, ID } = ids('other');
          // A response may repeat IDs from its request.
          const secrets = [
            `${canary}-`,
            `"other"`,
            ...(objects === 'own' ? [AllocID, EvalID, DeploymentID, ID] : []),
          ];
          const found = secrets.find((secret) => answer.includes(secret));
          if (found === undefined || method.effect === 'write') continue;
          const at = answer.indexOf(found);
          shown.push(
            `${method.name} of ${objects} in ${namespace}: ${answer.slice(Math.max(0, at - 80), at + 40)}`,
          );
        } catch (error) {
          if (AppError.from(error).message.includes('this is a bug'))
            shown.push(AppError.from(error).message);
        }
      }
    }
  }
  assert.deepEqual(shown, []);
  assert.ok(answers > 100, `${answers}`);
  const state = cluster.state;
  assert.equal(state.job('other', ids('other').JobID)?.Stop, false, 'nothing was done to it either');
  assert.equal(state.alloc(ids('other').AllocID)?.DesiredTransition.Migrate ?? null, null);
  // The leader may have canceled the deployment, but only a user would fail or pause it.
  assert.match(state.deployment(ids('other').DeploymentID)?.Status ?? '', /^(running|cancelled)$/);
});

/**
 * Routes that check the caller's own token or a secret in the body. An anonymous caller has no token, and a wrong
 * secret is rejected.
 */
const selfChecked = new Set(['acl-tokens.self', 'acl-tokens.exchange']);

/**
 * Returns the routes that wrongly allow an anonymous request through a server or a client agent. The hop must not add
 * permissions.
 */
async function anonymousRoutes(t: TestContext, all: Region, authenticator: Authenticator): Promise<string[]> {
  const http = await testHttp(t, { dependencies: { rpc: all.cluster.rpc, authenticator } });
  const open: string[] = [];
  for (const route of allRoutes) {
    if (route.response.kind === 'websocket' || selfChecked.has(route.name)) continue;
    for (const method of route.methods) {
      const path = route.path.replaceAll(/:\w+/g, nodeId);
      const body = method === 'GET' ? {} : { body: '{}' };
      const answer = await within(http.ask(`${method} ${path}?namespace=own`, body), 60_000);
      const isOpen = route.security.callers === 'anyone';
      // A filtered list is empty for a caller that may see nothing.
      if (answer?.text === '[]') continue;
      if (!isOpen && answer?.status !== 403 && answer?.status !== 400)
        open.push(`${method} ${route.path}: ${answer?.status} ${answer?.text.slice(0, 80)}`);
      if (isOpen && answer?.status === 403) open.push(`${method} ${route.path} is closed`);
    }
  }
  return open;
}

test('every non-public route denies requests without a token, on any agent', async (t) => {
  const all = await region(t);
  const { cluster } = all;
  const viaServer = await anonymousRoutes(t, all, new ServerAuthenticator(cluster.server));
  const options = { region: 'global', enabled: true, ttlMs: 30_000 };
  const client = new ClientAuthenticator(options, { rpc: cluster.rpc, clock: systemClock });
  const viaClient = await anonymousRoutes(t, all, client);
  assert.deepEqual(viaClient, viaServer);
  assert.deepEqual(viaServer, []);
});

test('a volume claim can be deleted only with permission in its own namespace', async (t) => {
  const { cluster, token } = await region(t);
  const claim = make(TaskGroupHostVolumeClaim, { ID: 'claim', Namespace: 'other', JobID: 'db' });
  await cluster.server.context.writes.write('test', (tx) => tx.put('volumeClaims', claim));
  const deleteAs = async (Namespace: string): Promise<unknown> => {
    const AuthToken = await token(`namespace "${Namespace}" { capabilities = ["host-volume-write"] }\n`);
    return await cluster.call(TaskGroupHostVolumeClaim_Delete, { ClaimID: claim.ID, Namespace, AuthToken });
  };
  await assert.rejects(deleteAs('own'), /claim not found|Permission denied/);
  assert.ok(cluster.state.get('volumeClaims', claim.ID));
  await deleteAs('other');
  assert.equal(cluster.state.get('volumeClaims', claim.ID), undefined);
});
