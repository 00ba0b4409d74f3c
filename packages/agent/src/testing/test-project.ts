// SPDX-License-Identifier: MPL-2.0
// A Compose project on a test cluster with fake nodes.

import assert from 'node:assert/strict';
import {
  Alloc_SignIdentities,
  type Allocation,
  decode,
  featureAttribute,
  isOperationOpen,
  type Job,
  make,
  type Operation,
  type Project,
  Project_Get,
  Project_Release,
  QuotaSpec,
  type ReleaseOptions,
  Variable,
  Variables_Apply,
  Variables_Read,
} from '@serai/api';
import { must } from '#base';
import { bindingsOf, canonicalizeJob } from '#model';
import { type OperationRow, openOperations } from '#state';
import { type FakeOutcome, healthyOutcome } from './fake-node.ts';
import { mockJob } from './mock-job.ts';
import { mockNode, seraiAttributes } from './mock-node.ts';
import type { TestCluster } from './test-cluster.ts';

const Path = 'nomad/jobs/shop';

/** Returns the job of the project `shop`. The code `bad` never becomes healthy. */
export function mockProjectJob(
  code: string,
  { key = 'web__KEY', migrates = false, web = {}, isOldLayout = false } = {},
): Job {
  const { Driver, Config } = must(mockJob().TaskGroups?.[0]?.Tasks?.[0], 'task');
  const task = { Name: 'web', Driver, Config, Env: { CODE: code }, Resources: { CPU: 20, MemoryMB: 32 } };
  const EmbeddedTmpl = `{{ with nomadVar "${Path}" }}\nKEY={{ .${key}.Value | toJSON }}\n{{ end }}\n`;
  const Templates = [{ EmbeddedTmpl, DestPath: 'secrets/.env', Envvars: true }];
  const Update = { AutoRevert: true, ProgressDeadline: 0 };
  return canonicalizeJob({
    ID: 'shop',
    Name: 'shop',
    Meta: { compose_project: 'shop', ...(!isOldLayout && { compose_layout: 'group-per-service' }) },
    TaskGroups: [
      // Fake nodes report on the task `web`.
      ...(migrates ? [{ Name: 'migrate', Run: 'once', Update, Tasks: [task] }] : []),
      {
        Name: 'web',
        Run: 'until_success',
        Update,
        Tasks: [
          { ...task, Templates },
          { ...task, Name: 'side' },
        ],
        ...web,
      },
    ],
  });
}

/** Operates the project `shop` through the RPCs that the CLI uses. */
export class TestProject {
  readonly cluster: TestCluster;
  /** While this is set, migrations don't end. */
  holdsMigrations = false;

  constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }

  async addNode(attributes: Readonly<Record<string, string>> = {}): Promise<this> {
    const node = await this.cluster.addNode({
      Attributes: {
        ...mockNode().Attributes,
        ...seraiAttributes,
        ...featureAttribute('keptContainers'),
        ...attributes,
      },
    });
    node.outcome = (alloc): FakeOutcome => {
      if (!alloc.TaskGroup.startsWith('migrate'))
        return codeOf(alloc) === 'bad' ? { status: 'running', healthy: false } : healthyOutcome;
      return this.holdsMigrations
        ? { status: 'running' }
        : { status: 'complete', healthy: true, event: 'Terminated' };
    };
    return this;
  }

  submit(Job: Job, value = 'a', Options: ReleaseOptions = {}): Promise<{ readonly Operation: Operation }> {
    return this.cluster.call(Project_Release, { Job, Items: { web__KEY: value }, Options });
  }

  /** Waits for an operation to end with this status, and returns its log and error. */
  async ends(started: Promise<{ readonly Operation: Operation }>, status = 'succeeded'): Promise<string> {
    const { ID } = (await started).Operation;
    const row = (): OperationRow => must(this.cluster.state.get('operations', ID), 'operation');
    await this.cluster.until(() => !isOperationOpen(row()), 120_000, 500);
    const text = [...(row().Log ?? []).map(({ Text }) => Text), row().Error].join('\n');
    assert.deepEqual([row().Status, row().UndoError], [status, ''], text);
    return text;
  }

  release(code: string, value = 'a', options: ReleaseOptions = {}): Promise<string> {
    return this.ends(
      this.submit(mockProjectJob(code), value, options),
      code === 'bad' ? 'failed' : 'succeeded',
    );
  }

  async idle(): Promise<void> {
    await this.cluster.advance(5_000, 500);
    await this.cluster.until(() => openOperations(this.cluster.state).length === 0, 120_000);
  }

  async get(): Promise<Project> {
    return must((await this.cluster.call(Project_Get, { JobID: 'shop' })).Project, 'project');
  }

  /** Returns the variable's items as a user sees them, or as the tasks of a job do. */
  async items(reader: 'user' | 'task' = 'user', job = 'shop'): Promise<Readonly<Record<string, string>>> {
    const AuthToken = reader === 'task' ? await this.#identityOf(job) : '';
    return (await this.cluster.call(Variables_Read, { Path, AuthToken })).Data?.Items ?? {};
  }

  async #identityOf(job: string): Promise<string> {
    const alloc = must(
      this.cluster.live(job).find(({ TaskGroup }) => TaskGroup === 'web'),
      'allocation',
    );
    const request = decode(Alloc_SignIdentities.request, {
      Region: 'global',
      AuthToken: this.cluster.nodeOf(alloc).node.SecretID,
      Identities: [{ AllocID: alloc.ID, WorkloadIdentifier: 'web', IdentityName: 'default' }],
    });
    return must((await this.cluster.call(Alloc_SignIdentities, request)).SignedIdentities?.[0], 'identity')
      .JWT;
  }

  async patch(items: Readonly<Record<string, string>>): Promise<void> {
    const Var = make(Variable, { Path, Items: { ...(await this.items()), ...items } });
    await this.cluster.call(Variables_Apply, { Op: 'set', Var });
  }

  /** Returns the code and value of each running instance, such as `one:a`. */
  async running(): Promise<string> {
    if (this.cluster.live('shop').length === 0) return '';
    const items = await this.items('task');
    return this.cluster
      .live('shop')
      .filter(({ TaskGroup }) => TaskGroup === 'web')
      .map((alloc) => `${codeOf(alloc)}:${items[bindingsOf(alloc.Job ?? undefined).get('web__KEY') ?? '']}`)
      .join();
  }

  /** Sets or lifts a quota that allows no variable, so that a release leaves its routes' secrets in their tags. */
  async allowVariables(isAllowed: boolean): Promise<void> {
    const RegionLimit = { Storage: { VariablesMB: isAllowed ? 0 : -1 } };
    const spec = decode(QuotaSpec, { Name: 'q', Limits: [{ Region: 'global', RegionLimit }] });
    await this.cluster.server.context.writes.write('set quota', (tx) => {
      tx.put('quotaSpecs', spec);
      tx.put('namespaces', { ...must(tx.namespace('default'), 'namespace'), Quota: spec.Name });
    });
  }
}

const codeOf = ({ Job: job }: Allocation): string | undefined =>
  job?.TaskGroups?.[0]?.Tasks?.[0]?.Env?.['CODE'];
