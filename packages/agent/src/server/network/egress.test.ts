// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { broadEgressGrants, featureAttribute, make, Namespace, NetworkResource } from '@serai/api';
import { systemRandom } from '#base';
import { parseNamespace } from '#jobspec';
import { checkJobInNamespace, whyUnenforced } from '#model';
import { jobVersionOf, raiseSchemaVersion, upsertNamespaces } from '#state';
import { mockJob, mockNode, NetworkState } from '#testing';
import { egressView } from './egress-view.ts';

const source =
  'name = "red"\negress {\n internet = false\n allow {\n to = "10.0.0.5"\n ports = [5432, "80-81"]\n }\n}';
const strict = parseNamespace({ source, filename: 'red.hcl', json: false }, systemRandom);
const plain = (Name: string): Namespace => make(Namespace, { Name });

test('the rules start with the upgrade of all servers, which grants what confined jobs had', () => {
  const state = new NetworkState();
  state.write((tx) => {
    tx.put('schema', { Version: 1, Release: '0.6.0' });
    upsertNamespaces(tx, [plain('red'), plain('blue')]);
    tx.put('jobVersions', jobVersionOf({ ...mockJob(), Namespace: 'red', ConfinedAs: 1 }));
    tx.put('jobVersions', jobVersionOf({ ...mockJob(), Namespace: 'blue' }));
  });
  const isEnforced = (): boolean => egressView(state.snapshot, 'n1', { hosts: [], ports: [] }).IsEnforced;
  assert.equal(isEnforced(), false);
  assert.throws(() => state.write((tx) => upsertNamespaces(tx, [strict])), /upgrade all servers first/);
  state.write((tx) => raiseSchemaVersion(tx, '0.7.0'));
  assert.deepEqual(
    [isEnforced(), ...['red', 'blue'].map((name) => state.snapshot.namespace(name)?.Egress)],
    [true, { Allow: broadEgressGrants, ConfinedOnly: true }, undefined],
  );
});

test("a file's block binds all jobs, and an update without one keeps it", () => {
  const state = new NetworkState();
  state.write((tx) => raiseSchemaVersion(tx, '0.7.0'));
  for (const namespace of [strict, plain('red')]) state.write((tx) => upsertNamespaces(tx, [namespace]));
  assert.deepEqual(state.snapshot.namespace('red')?.Egress, {
    Internet: false,
    Allow: [{ To: '10.0.0.5', Ports: ['5432', '80-81'] }],
    ConfinedOnly: false,
  });
});

test("a mode that can't enforce the rules is refused under a block, and such a node is named", () => {
  const job = mockJob();
  const group = job.TaskGroups?.[0] ?? assert.fail();
  const inCni = {
    ...job,
    TaskGroups: [{ ...group, Networks: [make(NetworkResource, { Mode: 'cni/lan' })] }],
  };
  assert.match(
    checkJobInNamespace(inCni, strict).join(),
    /can't be enforced with the network mode "cni\/lan"/,
  );
  assert.deepEqual([checkJobInNamespace(inCni, plain('red')), checkJobInNamespace(job, strict)], [[], []]);
  const onNode = (Attributes: Record<string, string>) =>
    whyUnenforced({ ...mockNode(), Attributes }, group, true);
  assert.match(onNode({}) ?? '', /nftables/);
  assert.match(onNode(featureAttribute('egressRules')) ?? '', /cgroup v2/);
  assert.equal(
    onNode({ ...featureAttribute('egressRules'), ...featureAttribute('hostEgressRules') }),
    undefined,
  );
});
