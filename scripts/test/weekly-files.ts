// SPDX-License-Identifier: MPL-2.0
// The test files that a suite starts only with SERAI_TEST_FULL=1. `npm run nightly -- --weekly` has a step for each.

import { join } from 'node:path';

/** These skip all of their tests without the switch, and loading one takes seconds. */
const skipped = [
  'e2e/compose-advice',
  'e2e/databases',
  'e2e/images-containerd',
  'e2e/large-restore',
  'e2e/rehearsals',
  'e2e/web-ui-sign-on',
  'e2e/machines/backups',
  'e2e/machines/laptop',
  'e2e/machines/load-balancer',
  'e2e/machines/month',
  'e2e/machines/readiness',
  'e2e/machines/reboot',
  'e2e/machines/redis-sentinel',
  'e2e/machines/released',
  'e2e/machines/tutorial-job',
  'e2e/machines/web-ui',
  'e2e/machines/workloads',
  'e2e/machines/year',
  'hosts/machine-tutorial',
  'hosts/package-upgrade',
  'hosts/replace-servers',
];

/** Slow files, each with the tests that cover it in CI. Names are relative to packages/agent/test. */
const covered: Readonly<Record<string, readonly string[]>> = {
  'e2e/restart': ['e2e/machines/zero-downtime', 'e2e/jobs', 'e2e/replay'],
  'e2e/seed': ['integration/backup/recipes', 'conformance/backup/databases'],
  'e2e/webapp': ['e2e/vault', 'e2e/docker'],
  'e2e/machines/absence': ['e2e/machines/servers', 'e2e/machines/partition', 'e2e/survive'],
  'e2e/machines/dependencies': ['integration/server/dependencies', 'hosts/systemd'],
  'e2e/machines/drain': ['integration/server/nodes', 'e2e/machines/zero-downtime'],
  'e2e/machines/etcd-upgrade': ['../src/server/cluster/etcd-upgrade'],
  'e2e/machines/guides': ['e2e/tls-reload', 'e2e/up'],
  'e2e/machines/healing': [
    'e2e/machines/tutorial',
    'hosts/machines',
    '../src/engine/etcd/managed/peer-addresses',
  ],
  'e2e/machines/health': [
    '../src/server/rebalance/rebalance',
    'integration/server/returning-node',
    'e2e/notify',
  ],
  'e2e/machines/migrate': ['../src/migrate/tls/tls-migration', 'e2e/tls-reload'],
  'e2e/machines/power-cut': [
    'e2e/up',
    'e2e/all-off',
    'integration/server/old-copy',
    '../src/server/notify/direct-notifier',
  ],
  'e2e/machines/providers': ['hosts/machines', 'e2e/machines/cluster-network', '../src/cli/join/rounds'],
  'e2e/machines/work': [
    'e2e/machines/partition',
    'integration/server/lost-canaries',
    'integration/server/dispatch',
  ],
  'integration/docker/docker-containerd': ['integration/docker/docker', 'e2e/machines/tutorial'],
};

const pathOf = (name: string): string => join('packages/agent/test', `${name}.test.ts`);

export const weeklyFiles: readonly string[] = [...skipped, ...Object.keys(covered)].map(pathOf);

/** The files that must stay in CI, because weekly files rely on them. */
export const coveringFiles: readonly string[] = Object.values(covered).flat().map(pathOf);
