// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Job, make, Namespace, NamespaceCapabilities, type Task, TaskArtifact } from '@serai/api';
import { validateNamespace, withCounts } from '#model';
import { mockJob, mockNode, mockTask, mockTaskGroup, TestState } from '#testing';
import { withConfinement } from './confinement.ts';
import type { AdmissionInput, AdmissionResult } from './rule.ts';
import { confinedJobRule } from './rules/confined-job.ts';

const allowing = (...AllowedUsers: string[]): Namespace =>
  make(Namespace, { Name: 'default', Capabilities: make(NamespaceCapabilities, { AllowedUsers }) });
const jobOf = (task: Partial<Task>): Job =>
  mockJob({ ID: 'app', TaskGroups: [mockTaskGroup({ Tasks: [mockTask({ Driver: 'raw_exec', ...task })] })] });

function submitAsTenant(submitted: Job, stored?: Job): { job: Job; warnings: string } {
  const state = new TestState();
  state.write((tx) => {
    tx.put('schedulerConfig', { ...tx.schedulerConfig(), ConfineTenants: true });
    tx.put('namespaces', allowing('app'));
    tx.put('nodes', mockNode({ Name: 'm1', HTTPAddr: '192.0.2.1:4646' }));
    tx.put('networkAddresses', {
      AllocID: 'a',
      Namespace: 'lab',
      NodeID: 'n',
      Address: '172.29.0.2',
    } as never);
    if (stored) tx.put('jobs', stored);
  });
  const job = withConfinement(state.snapshot, submitted, { controlsNodes: () => false });
  const input = { state: state.snapshot } as unknown as AdmissionInput;
  return { job, warnings: (confinedJobRule.check(job, input) as AdmissionResult).warnings?.join() ?? '' };
}

test("a tenant's submission confines an operator's job only if it changes the text", () => {
  const job = jobOf({});
  assert.equal(submitAsTenant(job, job).job.ConfinedAs, undefined);
  assert.equal(submitAsTenant(job, { ...job, Stop: true }).job.ConfinedAs, undefined);
  assert.equal(
    submitAsTenant(
      job,
      withCounts(job, () => 17),
    ).job.ConfinedAs,
    undefined,
  );
  assert.ok(submitAsTenant({ ...job, Meta: { a: 'b' } }, job).job.ConfinedAs);
  assert.ok(submitAsTenant(job, { ...job, ConfinedAs: 7 }).job.ConfinedAs);
});

test('only the namespace allows a host account, and the warning has the command for it', () => {
  const allowed = submitAsTenant(jobOf({ User: 'app' }));
  assert.deepEqual([allowed.job.ConfinedUsers, allowed.warnings], [['app'], '']);
  const denied = submitAsTenant({ ...jobOf({ User: 'db' }), ConfinedUsers: ['db'] });
  assert.equal(denied.job.ConfinedUsers, undefined);
  assert.match(denied.warnings, /serai namespace apply -allowed-users=app,db default$/);
  assert.match(submitAsTenant(jobOf({ User: 'root' })).warnings, /alloc-node-exec/);
  assert.equal(validateNamespace(allowing('root', '0', '*', 'www-data')).length, 3);
});

test('an artifact that the node will deny is reported at submission', () => {
  const about = (GetterSource: string): string =>
    submitAsTenant(jobOf({ Artifacts: [make(TaskArtifact, { GetterSource })] })).warnings;
  assert.match(about('http://192.0.2.1:8099/a'), /will fail.*port 8099 of a node/);
  for (const host of ['m1', '${attr.unique.network.ip-address}'])
    assert.match(about(`http://${host}:8099/a`), /of a node/);
  assert.match(about('git::http://localhost/a'), /loopback/);
  assert.deepEqual(['https://192.0.2.1/a', 'http://192.0.2.2:8099/a', 'a.test/b'].map(about), ['', '', '']);
});

test("losing other namespaces' addresses, or a capability, is reported at submission", () => {
  const job = jobOf({ Driver: 'exec' });
  assert.match(submitAsTenant({ ...job, Meta: { a: 'b' } }, job).warnings, /mesh allow 'default\/\*'/);
  assert.equal(submitAsTenant(job).warnings, '');
  assert.match(submitAsTenant(jobOf({ Driver: 'docker', Config: { cap_add: ['MKNOD'] } })).warnings, /mknod/);
});
