// SPDX-License-Identifier: MPL-2.0
// Runs user scripts side by side on a laptop, against a server and a client.

import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { skipWithoutTutorialMachines } from '../../e2e/machines/stage/tutorial.ts';
import { type Release, ReleaseCluster } from '../../e2e/machines/workloads/cluster.ts';
import type { Outcome, UserScript } from './scripts.ts';

/** Maximum number of scripts that run at once. */
const maxParallelScripts = 8;
/** Time in seconds after which a script counts as hanging. A release may take five minutes to fail. */
const scriptTimeoutSeconds = 540;

/** The policy of the Compose guide for each script's namespace, plus listing jobs and backing up volumes. */
const deployPolicy = `namespace "team-*" {
  capabilities = [
    "submit-job", "read-job", "read-logs", "alloc-exec", "host-volume-read", "host-volume-create", "host-volume-delete",
    "list-jobs", "host-volume-write",
  ]
  variables {
    path "nomad/jobs/*" { capabilities = ["read", "write", "destroy"] }
  }
}`;

/** Sends every request of curl to the server's ingress. */
const curlSettings = `connect-to = "::10.0.0.1:"
insecure
silent
show-error
fail
retry-all-errors
retry-delay = 2
`;

export interface Played {
  readonly name: string;
  readonly outcome: Outcome;
  /** All output, which explains an unexpected outcome. */
  readonly log: string;
}

export const skipWithoutUserScripts = (): string | false => skipWithoutTutorialMachines('dockerd', 'jq');

/** Runs a script in a directory and a namespace of its own. */
async function runScript(
  cluster: ReleaseCluster,
  { name, path }: UserScript,
  index: number,
): Promise<Played> {
  // No name may be a prefix of another, which commands would match once the first is deleted.
  const namespace = `team-${String(index).padStart(3, '0')}`;
  const directory = join(cluster.machines.visitor.home, 'team', namespace);
  mkdirSync(join(directory, 'shop'), { recursive: true });
  copyFileSync(join(import.meta.dirname, 'compose.yaml'), join(directory, 'shop/compose.yaml'));
  await cluster.operator(`serai namespace apply ${namespace}`);

  const user = /^(drain|offboard)-/.test(name) ? 'operator' : 'deployer';
  const exitCode = await cluster[user](`cd ${directory}/shop
    export NOMAD_NAMESPACE=${namespace} SITE=${namespace}.test
    timeout -k 10 ${scriptTimeoutSeconds} bash -ex ${path} >../stdout 2>../stderr && echo 0 || echo $?`);

  // A later drain would otherwise have to move these jobs.
  await cluster.operator(`export NOMAD_NAMESPACE=${namespace}
    serai job status | awk '$2 == "service" { print $1 }' | xargs -r serai job stop -detach -yes`);

  const read = (file: string): string => readFileSync(join(directory, file), 'utf8');
  const results = read('stdout').match(/(?<=^result: ).*/gm) ?? [];
  return { name, outcome: [...results, `exit ${Number(exitCode)}`], log: read('stdout') + read('stderr') };
}

async function sideBySide<T>(items: readonly T[], action: (item: T) => Promise<void>): Promise<void> {
  const queue = items.values();
  const work = async (): Promise<void> => {
    for (const item of queue) await action(item);
  };
  await Promise.all(Array.from({ length: maxParallelScripts }, work));
}

/** Runs scripts with the CLI and the agents of a release, and reports each when it ends. */
export async function play(
  t: TestContext,
  release: Release,
  scripts: readonly UserScript[],
  report: (played: Played) => unknown,
): Promise<void> {
  const cluster = await ReleaseCluster.start(t, release, { servers: 1, clients: 1, onlyBusybox: true });
  const { home } = cluster.machines.visitor;
  writeFileSync(join(home, '.curlrc'), curlSettings);
  await cluster.operator(`echo '${deployPolicy}' | serai acl policy apply deploy -
    mkdir backups
    serai backup setup -interval=0 -first-backup=false ${home}/backups`);

  const run = async (script: UserScript): Promise<void> => {
    await report(await runScript(cluster, script, scripts.indexOf(script)));
  };
  // A drain affects every project on its node, so those scripts run last, one at a time.
  const { drains = [], others = [] } = Object.groupBy(scripts, ({ name }) =>
    name.startsWith('drain-') ? 'drains' : 'others',
  );
  await sideBySide(others, run);
  for (const script of drains) await run(script);
}
