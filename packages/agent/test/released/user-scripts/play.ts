// SPDX-License-Identifier: MPL-2.0
// Runs user scripts side by side on a laptop, against a server and a client that may be upgraded in between.

import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { skipWithoutTutorialMachines } from '../../e2e/machines/stage/tutorial.ts';
import { directoryOf, type Release, ReleaseCluster } from '../../e2e/machines/workloads/cluster.ts';
import type { Cell } from './matrix.ts';
import type { Outcome, UserScript } from './scripts.ts';

/** Maximum number of scripts that run at once. */
const maxParallelScripts = 8;
/** Time in seconds after which a part of a script counts as hanging. A release may take five minutes to fail. */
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

export interface ScriptRun {
  readonly script: UserScript;
  readonly cli: Release;
  /** Whether the cluster's first release runs the script's setup, with its own CLI. */
  readonly isUpgraded: boolean;
  /** The setting applies to all runs on the cluster. */
  readonly olderDefaults?: Cell['olderDefaults'];
}

export interface Played {
  readonly outcome: Outcome;
  /** All output, which explains an unexpected outcome. */
  readonly log: string;
}

export const skipWithoutUserScripts = (): string | false => skipWithoutTutorialMachines('dockerd', 'jq');

const isDrain = ({ script }: ScriptRun): boolean => script.name.startsWith('drain-');
const needsOperator = ({ script }: ScriptRun): boolean => /^(drain|offboard)-/.test(script.name);

/** The directory and the namespace of one run. */
class Workspace<Run extends ScriptRun> {
  readonly run: Run;
  readonly #cluster: ReleaseCluster;
  readonly #namespace: string;
  readonly #directory: string;
  #exitCode = 0;

  constructor(cluster: ReleaseCluster, run: Run, index: number) {
    this.run = run;
    this.#cluster = cluster;
    // No name may be a prefix of another, which commands would match once the first is deleted.
    this.#namespace = `team-${String(index).padStart(3, '0')}`;
    this.#directory = join(cluster.machines.visitor.home, 'team', this.#namespace);
  }

  async setUp(cli: Release): Promise<void> {
    mkdirSync(join(this.#directory, 'shop'), { recursive: true });
    copyFileSync(join(import.meta.dirname, 'compose.yaml'), join(this.#directory, 'shop/compose.yaml'));
    await this.#cluster.operator(`serai namespace apply ${this.#namespace}`);
    await this.#execute(this.run.script.setup, cli);
  }

  async finish(): Promise<Run & Played> {
    const { script, cli, isUpgraded } = this.run;
    if (!isUpgraded) await this.setUp(cli);
    if (this.#exitCode === 0) await this.#execute(script.main, cli);

    // A later drain would otherwise have to move these jobs.
    await this.#cluster.operator(`export NOMAD_NAMESPACE=${this.#namespace}
      serai job status | awk '$2 == "service" { print $1 }' | xargs -r serai job stop -detach -yes`);

    const read = (name: string): string => readFileSync(join(this.#directory, name), 'utf8');
    const results = read('stdout').match(/(?<=^result: ).*/gm) ?? [];
    return {
      ...this.run,
      outcome: [...results, `exit ${this.#exitCode}`],
      log: read('stdout') + read('stderr'),
    };
  }

  async #execute(part: string, cli: Release): Promise<void> {
    writeFileSync(join(this.#directory, 'part.sh'), part);
    const command = `cd ${this.#directory}/shop
      export PATH=${directoryOf(cli)}:$PATH NOMAD_NAMESPACE=${this.#namespace} SITE=${this.#namespace}.test
      export SERAI_COMPOSE_DEFAULTS=${this.run.olderDefaults === 'variable' ? '0.4.0' : ''}
      timeout -k 10 ${scriptTimeoutSeconds} bash -ex ../part.sh >>../stdout 2>>../stderr && echo 0 || echo $?`;
    const user = needsOperator(this.run) ? 'operator' : 'deployer';
    this.#exitCode = Number(await this.#cluster[user](command));
  }
}

async function sideBySide<T>(items: readonly T[], action: (item: T) => Promise<void>): Promise<void> {
  const queue = items.values();
  const work = async (): Promise<void> => {
    for (const item of queue) await action(item);
  };
  await Promise.all(Array.from({ length: maxParallelScripts }, work));
}

/** Runs scripts on a cluster that the release `from` sets up, and that then runs `to`. Reports each when it ends. */
export async function play<Run extends ScriptRun>(
  t: TestContext,
  { from, to, runs }: { readonly from: Release; readonly to: Release; readonly runs: readonly Run[] },
  report: (played: Run & Played) => unknown,
): Promise<void> {
  const cluster = await ReleaseCluster.start(t, from, { servers: 1, clients: 1, onlyBusybox: true });
  const { visitor: laptop, nodes } = cluster.machines;
  writeFileSync(join(laptop.home, '.curlrc'), curlSettings);
  await cluster.operator(`echo '${deployPolicy}' | serai acl policy apply deploy -
    mkdir backups
    serai backup setup -interval=0 -first-backup=false ${laptop.home}/backups`);

  const workspaces = runs.map((run, index) => new Workspace(cluster, run, index));
  const upgraded = workspaces.filter(({ run }) => run.isUpgraded);
  await sideBySide(upgraded, (workspace) => workspace.setUp(from));

  if (to !== from) for (const node of nodes) await cluster.install(node, to);
  if (runs.some(({ olderDefaults }) => olderDefaults === 'setting'))
    await cluster.operator('serai operator scheduler set-config -compose-defaults=0.4.0');

  const finish = async (workspace: Workspace<Run>): Promise<void> => {
    await report(await workspace.finish());
  };
  // A drain affects every project on its node, so those scripts run last, one at a time.
  const { drains = [], others = [] } = Object.groupBy(workspaces, ({ run }) =>
    isDrain(run) ? 'drains' : 'others',
  );
  await sideBySide(others, finish);
  for (const workspace of drains) await finish(workspace);
}
