// SPDX-License-Identifier: MPL-2.0
// Sends random requests to every server RPC method. Each succeeds or is rejected with a reason, and none breaks the
// server.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, Job_Register, type RpcMethod } from '@serai/api';
import fc from 'fast-check';
import { AppError } from '#base';
import { serverEndpoints } from '#server';
import { memoryServer, mockJob, mockTaskGroup, mockUpdate, repetitions, TestCluster } from '#testing';
import { arbitraryInput } from '../arbitrary-object.ts';

/** Number of requests per method. */
const requests = repetitions({ quick: 30, full: 600 });

/** Skip methods that wait for time to pass or for a client, because they would never respond. */
const leftOut = /^(ClientAllocations|ClientStats|FileSystem|NodeMeta)\./;

const methods = serverEndpoints(memoryServer().context)
  .map(({ method }) => method)
  .filter(({ name }) => !leftOut.test(name));

/** Generates a request. The fields that determine how far it gets are sometimes set to existing values. */
function arbitraryRequest(
  method: RpcMethod,
  known: Readonly<Record<string, readonly unknown[]>>,
): fc.Arbitrary<object> {
  const hints = Object.entries(method.request.fields ?? {}).flatMap(([field, { kind }]) => {
    const values = known[field]?.filter(
      (value) => (typeof value === 'string') === (kind === 'string') || kind === 'int',
    );
    return values
      ? [
          fc
            .constantFrom(undefined, ...values)
            .map((value) => (value === undefined ? {} : { [field]: value })),
        ]
      : [];
  });
  return fc
    .tuple(arbitraryInput(method.request), ...hints)
    .map((parts) => ({ ...Object.assign({}, ...parts), Region: 'global', MinQueryIndex: 0 }));
}

/** Asserts that an error is a rejection that a user can understand, not a leaked bug. */
function assertRefusal(method: RpcMethod, error: unknown): void {
  assert.ok(error instanceof AppError, `${method.name}: ${String(error)}`);
  assert.ok(error.message.length > 0, method.name);
  const bug = error.cause instanceof TypeError || error.cause instanceof RangeError;
  assert.ok(!bug, `${method.name}: ${String((error.cause as Error | undefined)?.stack)}`);
  assert.ok(error.status >= 400 && error.status < 600, `${method.name}: status ${error.status}`);
}

for (const method of methods) {
  test(`${method.name} serves or rejects any request`, async (t) => {
    const cluster = await TestCluster.start(t);
    const node = await cluster.addNode();
    const job = mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 1, Update: mockUpdate() })] });
    await cluster.run(job);
    const alloc = cluster.live('web')[0]?.ID;
    const deployment = cluster.deployments('web')[0]?.ID;
    const evaluation = cluster.evals('web')[0]?.ID;
    const known = {
      JobID: ['web'],
      Job: [job],
      NodeID: [node.id],
      NodeIDs: [[node.id]],
      SecretID: [node.node.SecretID],
      Node: [node.node],
      AllocID: [alloc],
      AllocIDs: [[alloc]],
      EvalID: [evaluation],
      EvalIDs: [[evaluation]],
      DeploymentID: [deployment],
      Status: ['ready', 'down'],
      Eligibility: ['eligible', 'ineligible'],
      Namespace: ['default', '*'],
      Prefix: ['a', 'aa', 'zz', '\u0000'],
      Filter: ['', '==', 'ID == "web"', 'ID matches "("', `${'not '.repeat(500)}ID == "x"`],
      NextToken: ['', 'x', '9.9', 'default.web', '-1.'],
      PerPage: [0, 1, -1, 2 ** 31],
    };
    await fc.assert(
      fc.asyncProperty(arbitraryRequest(method, known), async (input) => {
        try {
          // As in the wire codec, missing fields get their zero value.
          await cluster.rpc.call(method, decode(method.request, input) as never);
        } catch (error) {
          assertRefusal(method, error);
        }
      }),
      { numRuns: requests },
    );
    await cluster.advance(2_000);
    const after = await cluster
      .call(Job_Register, { Job: { ...job, ID: 'after', Name: 'after' } })
      .catch((error: unknown) => error);
    // An operator request may have disabled job registration, but the server itself keeps working.
    if (after instanceof AppError) assert.equal(after.code, 'denied');
    await cluster.settle();
  });
}
