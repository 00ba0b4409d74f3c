// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Allocations_Exec,
  Backup_Download,
  CallSource,
  FileSystem_Stream,
  Job_Register,
  make,
  Variables_Read,
} from '@serai/api';
import { managementAcl } from '#acl';
import type { AuditedCall, AuditedOutcome, Auditor, Decision } from '#audit';
import { AppError } from '#base';
import { StateStore } from '#state';
import { VirtualClock } from '#testing';
import { auditDeniedCall, withAudit, withSource } from './audit-calls.ts';

const guard = {
  caller: { kind: 'token', id: 'a1', name: 'ci', acl: managementAcl },
  rights: new Set<string>(),
} as const;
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

/** An agent's own sinks, and the server's evidence. */
class FakeAuditor implements Auditor {
  readonly auditor = this;
  readonly store = new StateStore({}, { clock: new VirtualClock() });
  readonly decisions: Decision[] = [];
  readonly evidence = {
    admit: (): void => {},
    record: (decision: Decision): Promise<void> | undefined => void this.decisions.push(decision),
  };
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
  assert.deepEqual(auditor.outcomes, [{ status: 200, rights: [] }]);
  assert.equal(auditor.decisions.length, 1);
  const [found] = auditor.calls;
  assert.deepEqual(
    [found?.operation, found?.object, found?.namespace, found?.weight, found?.caller.accessorId],
    ['job.register', 'web', 'prod', 'write', 'a1'],
  );
  assert.doesNotMatch(JSON.stringify([auditor.calls, auditor.decisions]), /canary/);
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
    rights: guard.rights,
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
    { status: 403, failure: 'denied', explanation: 'r1', rights: [] },
    { status: 403, failure: 'unauthenticated', rights: [] },
    { status: 403, failure: 'denied', explanation: 'r1', deniedBy: 'the role of its certificate' },
  ]);
  assert.deepEqual(
    auditor.calls.map(({ caller }) => caller.accessorId),
    ['a1', '', ''],
  );
});

test('a call that cannot be recorded does not run', async () => {
  const full = new AppError('unavailable', 'full');
  let ran = 0;
  const run = withAudit(new FakeAuditor(full), call, async () => {
    ran += 1;
  });
  await assert.rejects(run, full);
  assert.equal(ran, 0);
});

test('a secret is not returned if its read cannot be recorded', async () => {
  const full = new AppError('unavailable', 'full');
  const auditor = new FakeAuditor();
  auditor.evidence.record = () => Promise.reject(full);
  const read = { ...call, method: Variables_Read, args: { Path: 'db' } };
  await assert.rejects(
    withAudit(auditor, read, async () => ({ Data: { ModifyIndex: 7 } })),
    full,
  );
});

test("an in-process call is evidence, and goes to the agent's sinks unless its listener has logged it", async () => {
  const auditor = new FakeAuditor();
  const rpc = { ...call.rpc, origin: 'local', remoteAddress: '' } as const;
  const Via = make(CallSource, { Address: '192.0.2.9', Verb: 'PUT', Endpoint: '/v1/jobs' });
  await withAudit(auditor, { ...call, rpc, args: { ...call.args, Via } }, async () => {});
  assert.deepEqual(auditor.calls, []);
  assert.equal(auditor.decisions[0]?.call.caller.address, '192.0.2.9');

  await withAudit(auditor, { ...call, rpc }, async () => {});
  assert.deepEqual([auditor.calls.length, auditor.decisions.length], [1, 2]);
});

test('a download is a read of secrets from its first frame, even if it breaks off', async () => {
  const auditor = new FakeAuditor();
  const download = { ...call, method: Backup_Download, args: { VolumeID: 'v1' } };
  await assert.rejects(
    withAudit(auditor, download, async (_, running) => {
      await running({ Error: null });
      throw new AppError('canceled', 'the caller is gone');
    }),
  );
  assert.deepEqual(
    auditor.decisions.map((each) => [each.call.kind, each.call.object, each.outcome.failure]),
    [['secret', 'v1', undefined]],
  );
});

test('a file that the node refuses to send is a denial, not a read', async () => {
  const auditor = new FakeAuditor();
  const cat = { ...call, method: FileSystem_Stream, args: { AllocID: 'a1', Path: 't/secrets/pw' } };
  await withAudit(auditor, cat, async (_, running) => {
    await running({ Error: { Message: 'Reading secret file prohibited', Code: 403 } });
  });
  assert.deepEqual(
    auditor.decisions.map((each) => each.outcome.failure),
    ['denied'],
  );
});

test('only an agent can say where a call came from, and is then named beside it', () => {
  const Via = make(CallSource, { Address: '198.51.100.1', Relay: 'innocent', IsRecorded: true });
  const sourceAs = (role: 'cli' | 'client'): CallSource => {
    const peer = {
      names: [`${role}.global.nomad`],
      roles: [{ role, region: 'global' }],
      certified: { holder: 'h1' },
    };
    return withSource({ ...call, rpc: { ...call.rpc, peer } as never }, { Via }, false).Via;
  };
  assert.deepEqual([sourceAs('client').Address, sourceAs('client').Relay], ['198.51.100.1', 'h1']);
  assert.equal(sourceAs('client').IsRecorded, false, 'only a server can keep a call out of the log');
  assert.deepEqual([sourceAs('cli').Address, sourceAs('cli').Holder], ['192.0.2.1', 'h1']);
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
