// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Allocations_Exec, Job_Register } from '@serai/api';
import { managementAcl } from '#acl';
import type { AuditedCall, AuditedOutcome, Auditor } from '#audit';
import { AppError } from '#base';
import { auditDeniedCall, withAudit } from './audit-calls.ts';

const guard = { caller: { kind: 'token', id: 'a1', name: 'ci', acl: managementAcl } } as const;
const call = {
  guard,
  method: Job_Register,
  args: { Job: { ID: 'web', Meta: { password: 'canary' } }, Namespace: 'prod', AuthToken: 'canary' },
  rpc: {
    origin: 'network',
    remoteAddress: '192.0.2.1',
    signal: new AbortController().signal,
    bindNode: () => {},
  },
} as const;

class FakeAuditor implements Auditor {
  readonly calls: AuditedCall[] = [];
  readonly outcomes: AuditedOutcome[] = [];
  readonly refusal: AppError | undefined;
  constructor(refusal?: AppError) {
    this.refusal = refusal;
  }
  begin(begun: AuditedCall) {
    this.calls.push(begun);
    return {
      id: '1',
      ready: this.refusal ? Promise.reject(this.refusal) : undefined,
      about: () => {},
      end: (outcome: AuditedOutcome) => void this.outcomes.push(outcome),
    };
  }
}

test('a remote call is recorded with its caller, operation and outcome', async () => {
  const auditor = new FakeAuditor();
  assert.equal(await withAudit(auditor, call, async (given) => given === guard), true);
  assert.deepEqual(auditor.outcomes, [{ status: 200 }]);
  const [found] = auditor.calls;
  assert.deepEqual(
    [found?.operation, found?.object, found?.namespace, found?.weight, found?.caller.accessorId],
    ['job.register', 'web', 'prod', 'write', 'a1'],
  );
  assert.doesNotMatch(JSON.stringify(auditor.calls), /canary/);
});

test('a denied call is recorded, even if the caller is unauthenticated', async () => {
  const auditor = new FakeAuditor();
  const denied = new AppError('denied', 'Permission denied', { context: { requestId: 'r1' } });
  await assert.rejects(
    withAudit(auditor, call, () => Promise.reject(denied)),
    denied,
  );
  const unknown = new AppError('denied', 'ACL token not found');
  const stranger = {
    get caller(): never {
      throw unknown;
    },
  };
  await assert.rejects(
    withAudit(auditor, { ...call, guard: stranger }, async ({ caller }) => caller),
    unknown,
  );
  auditDeniedCall(auditor, call, denied);
  assert.deepEqual(auditor.outcomes, [
    { status: 403, failure: 'denied', explanation: 'r1' },
    { status: 403, failure: 'unauthenticated' },
    { status: 403, failure: 'denied', explanation: 'r1' },
  ]);
  assert.deepEqual(
    auditor.calls.map(({ caller }) => caller.accessorId),
    ['a1', '', ''],
  );
});

test('a call that cannot be recorded does not run, and in-process calls are not recorded here', async () => {
  const full = new AppError('unavailable', 'full');
  let ran = 0;
  const run = withAudit(new FakeAuditor(full), call, async () => {
    ran += 1;
  });
  await assert.rejects(run, full);
  assert.equal(ran, 0);
  const auditor = new FakeAuditor();
  const rpc = { ...call.rpc, origin: 'local', remoteAddress: '' } as const;
  await withAudit(auditor, { ...call, rpc }, async () => {});
  assert.deepEqual(auditor.calls, []);
});

test('an exec session through another agent is recorded with its command, without the arguments', async () => {
  const auditor = new FakeAuditor();
  const exec = {
    ...call,
    method: Allocations_Exec,
    args: { AllocID: 'a1', Cmd: ['/bin/sh', '-c', 'echo canary'] },
  } as const;
  await withAudit(auditor, exec, async () => {});
  const [found] = auditor.calls;
  assert.deepEqual([found?.caller.accessorId, found?.object, found?.program], ['a1', 'a1', '/bin/sh']);
  assert.doesNotMatch(JSON.stringify(found), /canary/);
});
