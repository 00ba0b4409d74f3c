// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ACLPolicy, ACLToken, type Job, make, ServiceRegistration, type Task, Template } from '@serai/api';
import { parsePolicy, workloadAcl } from '#acl';
import { mockJob, mockTask, mockTaskGroup } from '#testing';
import { importedAccess } from './imported-access.ts';

const jobWith = (task: object, Namespace = 'default'): Job =>
  mockJob({
    ID: 'web',
    Namespace,
    TaskGroups: [mockTaskGroup({ Tasks: [mockTask(task as Partial<Task>)] })],
  });
const rendering = (EmbeddedTmpl: string): Job => jobWith({ Templates: [make(Template, { EmbeddedTmpl })] });
const withoutAcls = { token: [], policy: [], service: [] };
const withAcls = { ...withoutAcls, token: [make(ACLToken, {})] };

function grantsOf(job: Job): string[] {
  return importedAccess(withoutAcls, { jobs: [job], versions: [] }, []).policies.flatMap(
    ({ Name, Rules }) => {
      parsePolicy(Rules, { name: Name });
      return [...Rules.matchAll(/"([^"]*)"/g)].map(([, word = '']) => word);
    },
  );
}

test('a job from a cluster without ACLs keeps the variables that it uses, and gets no others', () => {
  assert.deepEqual(grantsOf(rendering('{{ nomadVar "nomad/jobs/web" }}')), []);
  assert.deepEqual(grantsOf(rendering('{{ nomadVar "a/b" }}')), ['default', 'a/b', 'read']);
  assert.deepEqual(grantsOf(rendering('{{ nomadVarExists "a@prod" }}')), ['prod', 'a', 'read']);
  assert.deepEqual(grantsOf(rendering('{{ nomadVarList "a" }}')), ['default', 'a*', 'list']);
  assert.deepEqual(grantsOf(rendering('{{ nomadVarList "a" }}{{ nomadVar .Path }}')), [
    'default',
    '*',
    'read',
  ]);
  const Secrets = [{ Name: 's', Provider: 'nomad', Path: 'db', Config: { namespace: 'prod' }, Env: null }];
  assert.deepEqual(grantsOf(jobWith({ Secrets })), ['prod', 'db', 'read']);
});

test('a job gains no access to the variables that the new cluster already has', () => {
  const existing = ['nomad/jobs', 'nomad/jobs/shop', 'db'].map((Path) => ({ Namespace: 'default', Path }));
  const readable = (template: string): string[] => {
    const { policies } = importedAccess(withoutAcls, { jobs: [rendering(template)], versions: [] }, existing);
    const parsed = policies.map(({ Name, Rules }) => parsePolicy(Rules, { name: Name }));
    const acl = workloadAcl({ namespace: 'default', jobId: 'web' }, parsed);
    return ['nomad/jobs', 'nomad/jobs/shop', 'db', 'imported'].filter((path) =>
      acl.allows({ on: 'variable', namespace: 'default', path, capability: 'read' }),
    );
  };
  assert.deepEqual(readable('{{ nomadVar .Path }}'), ['nomad/jobs', 'imported']);
  assert.deepEqual(readable('{{ nomadVar "db" }}'), ['nomad/jobs']);
});

test('jobs of one name in two namespaces get separate policies, and none if the old cluster had ACLs', () => {
  const job = rendering('{{ nomadVar "a" }}');
  const prepared = { jobs: [job, { ...job, Namespace: 'prod' }], versions: [] };
  const { policies } = importedAccess(withoutAcls, prepared, []);
  assert.equal(new Set(policies.map(({ Name }) => Name)).size, 2);
  assert.deepEqual(
    policies.map(({ JobACL }) => `${JobACL?.Namespace}/${JobACL?.JobID}`),
    ['default/web', 'prod/web'],
  );
  assert.deepEqual(importedAccess(withAcls, prepared, []), { policies: [], remarks: [] });
});

test('identities that lose the services of other namespaces, and the anonymous policy, are reported', () => {
  const jobs = ['default', 'prod'].map((namespace) => jobWith({ Identity: { Env: true } }, namespace));
  const service = [make(ServiceRegistration, { Namespace: 'default' })];
  const policy = [make(ACLPolicy, { Name: 'anonymous' })];
  const text = importedAccess({ ...withAcls, service, policy }, { jobs, versions: [] }, []).remarks.join(
    '\n',
  );
  assert.match(text, /services of other namespaces .*\(prod\/web\)/);
  assert.match(text, /"anonymous" is copied/);
});
