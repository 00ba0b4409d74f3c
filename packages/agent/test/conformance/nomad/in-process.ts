// SPDX-License-Identifier: MPL-2.0
// Runs the template and artifact cases on Serai's code in this process, which costs far less than a task for each.

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decode, make, Node, ServiceRegistration, TaskArtifact, Variable } from '@serai/api';
import { AppError, systemClock, systemRandom } from '#base';
import { systemNetwork } from '#config';
import { emptyTaskSetup } from '#drivers';
import { type Dependency, TaskTemplate } from '#template';
import { FakeDriver, mockTask } from '#testing';
import { renderSockaddrTemplate } from '../../../src/agent/build/sockaddr-template.ts';
import { fetchArtifact } from '../../../src/artifact/fetch/fetch.ts';
import type { TaskDownloads } from '../../../src/client/artifacts/task-downloads.ts';
import { AllocDir } from '../../../src/client/task/alloc-dir.ts';
import type { TaskContext } from '../../../src/client/task/task-hook.ts';
import { artifactsHook } from '../../../src/client/task-runner/hooks/artifacts.ts';
import {
  artifactCaseName,
  artifactCases,
  downloadedFacts,
  makeDownloads,
  taskArtifact,
} from './cases/artifacts.ts';
import { templateCases, templateEnv, variableItems, webInstances } from './cases/templates.ts';
import type { Facts, Observations } from './compare.ts';
import { serveFiles } from './machine/file-server.ts';
import { renderedFacts } from './machine/observe-templates.ts';

/** A failure that Serai reports to the user. Any other error is a bug, and fails the test. */
function failure(error: unknown): Facts {
  if (!(error instanceof AppError)) throw error;
  return { result: 'fails', message: error.message };
}

const variable = make(Variable, { Namespace: 'default', Path: 'app/v', Items: variableItems });
const instances = webInstances.map((instance) =>
  make(ServiceRegistration, {
    ...instance,
    ServiceName: 'web',
    JobID: 'web',
    Address: '10.77.0.1',
    Datacenter: 'dc1',
  }),
);

/** Returns the same template data that the machine's agent holds. */
function dataOf(of: Dependency): unknown {
  if (of.kind === 'nomad.var') return of.path === variable.Path ? variable : null;
  if (of.kind === 'nomad.vars') return variable.Path.startsWith(of.prefix) ? [variable] : [];
  if (of.kind === 'nomad.services') return [{ ServiceName: 'web', Tags: ['a', 'b'] }];
  if (of.kind !== 'nomad.service' || of.name !== 'web') return [];
  return instances.slice(0, Number.parseInt(of.choose, 10) || undefined);
}

function render(text: string): Facts {
  const steps = TaskTemplate.parse(text, {
    name: 't',
    left: '',
    right: '',
    strict: false,
    denied: [],
  }).render({
    recall: (of) => ({ value: dataOf(of), last: dataOf(of) }),
    namespace: 'default',
    region: 'global',
    env: templateEnv,
    nowMs: Date.now(),
    sockaddr: (template) => renderSockaddrTemplate(template, systemNetwork()),
    nextBytes: (count) => new Uint8Array(count),
  });
  for (;;) {
    const { done, value } = steps.next();
    if (done) return renderedFacts(value.bytes);
  }
}

/** Renders all template cases. */
export function renderTemplates(): Observations {
  const facts = (text: string): Facts => {
    try {
      return render(text);
    } catch (error) {
      return failure(error);
    }
  };
  return Object.fromEntries(templateCases.map((text) => [text, facts(text)]));
}

const downloader: TaskDownloads['downloader'] = {
  get: (request, { directory }) =>
    fetchArtifact(
      { ...request, limits: { downloadBytes: 0, unpackedBytes: 0, files: 0 }, knownHosts: '' },
      directory,
      { clock: systemClock, report: () => {}, privateDir: directory },
    ),
};

async function download(artifact: object, root: string): Promise<Facts> {
  const allocDir = new AllocDir({
    allocRoot: join(root, 'alloc'),
    stateRoot: join(root, 'state'),
    allocId: systemRandom.uuid(),
  });
  await allocDir.build(['t']);
  const paths = allocDir.taskPaths('t');
  const context = {
    allocDir,
    paths,
    driver: new FakeDriver(),
    node: make(Node, {}),
    region: 'global',
    job: {},
    alloc: { Namespace: 'default' },
    signal: new AbortController().signal,
    emit: () => {},
    task: mockTask({ Name: 't', Artifacts: [decode(TaskArtifact, artifact)] }),
  } as unknown as TaskContext;
  const env = { NOMAD_TASK_NAME: 't', NOMAD_TASK_DIR: paths.localDir, NOMAD_ALLOC_DIR: paths.sharedDir };
  const hook = artifactsHook({ clock: systemClock, artifacts: { downloader, inspect: true } });
  await hook.prestart?.(context, { ...emptyTaskSetup, env });
  return downloadedFacts(allocDir.path);
}

/** Downloads all artifact cases with the task hook, without its sandbox. */
export async function downloadArtifacts(): Promise<Observations> {
  const root = mkdtempSync(join(tmpdir(), 'serai-conformance-'));
  const server = await serveFiles(join(root, 'www'), 0);
  try {
    makeDownloads(root);
    mkdirSync(join(root, 'alloc'));
    const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const seen = new Map<string, Facts>();
    for (const of of artifactCases)
      seen.set(artifactCaseName(of), await download(taskArtifact(of, host), root).catch(failure));
    return Object.fromEntries(seen);
  } finally {
    server.close();
    rmSync(root, { recursive: true, force: true });
  }
}
