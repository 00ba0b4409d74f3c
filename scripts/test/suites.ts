// SPDX-License-Identifier: MPL-2.0
// The suites that are started by hand: comparisons with real peers, and long scenarios on real processes.

interface Suite {
  readonly kind: 'conformance' | 'scenario';
  readonly name: string;
  readonly summary: string;
  /** Relative to packages/agent/test. */
  readonly file: string;
  readonly usesTestRunner?: boolean;
  readonly env?: Readonly<Record<string, string>>;
  /** The script to run first. The default builds the bundle. */
  readonly preparation?: string;
}

export const suites: readonly Suite[] = [
  {
    kind: 'conformance',
    name: 'catalog',
    summary: 'real Consul clients against the catalog',
    file: 'conformance/catalog/run.ts',
  },
  {
    kind: 'conformance',
    name: 'clients',
    summary: "Nomad's Go and Python API clients",
    file: 'conformance/clients/clients.ts',
    usesTestRunner: true,
  },
  {
    kind: 'conformance',
    name: 'compose',
    summary: 'Compose files and stacks, compared with Docker Compose',
    file: 'conformance/compose/run.ts',
  },
  {
    kind: 'conformance',
    name: 'consul',
    summary: 'the same requests to Consul and Serai',
    file: 'conformance/catalog/differential/run.ts',
  },
  {
    kind: 'conformance',
    name: 'csi',
    summary: 'CSI volumes, including the loss of a node',
    file: 'conformance/csi/run.ts',
    usesTestRunner: true,
  },
  {
    kind: 'conformance',
    name: 'import',
    summary: 'a live Nomad cluster, migrated and rolled back',
    file: 'conformance/import/run.ts',
  },
  {
    kind: 'conformance',
    name: 'mesh',
    summary: "Consul's proxy, go-spiffe and Traefik as peers of the mesh",
    file: 'conformance/mesh/run.ts',
    usesTestRunner: true,
  },
  {
    kind: 'conformance',
    name: 'nomad',
    summary: 'the same jobs on Nomad and Serai',
    file: 'conformance/nomad/run.ts',
  },
  {
    kind: 'conformance',
    name: 'podman',
    summary: 'jobs on rootful and rootless Podman',
    file: 'conformance/podman/run.ts',
    usesTestRunner: true,
  },
  {
    kind: 'conformance',
    name: 'scheduler',
    summary: "records Nomad's scheduling decisions",
    file: 'conformance/scheduler/record.ts',
  },
  {
    kind: 'conformance',
    name: 'traefik',
    summary: 'the Traefik tags in job files that the ingress serves',
    file: 'conformance/traefik/run.ts',
  },
  {
    kind: 'conformance',
    name: 'vault',
    summary: 'the behavior of Vault or OpenBao that Serai relies on',
    file: 'conformance/vault/run.ts',
    usesTestRunner: true,
  },
  {
    kind: 'scenario',
    name: 'database',
    summary: 'replicated PostgreSQL through failures, maintenance and restores',
    file: 'e2e/machines/database.ts',
  },
  {
    kind: 'scenario',
    name: 'month',
    summary: 'generated actions and faults on real machines, checked from outside',
    file: 'e2e/machines/month/main.ts',
  },
  {
    kind: 'scenario',
    name: 'pictures',
    summary: "takes the web UI guide's screenshots",
    file: 'e2e/ui/pictures.ts',
  },
  { kind: 'scenario', name: 'tls', summary: '60-second certificates under load', file: 'e2e/soak-tls.ts' },
  {
    kind: 'scenario',
    name: 'providers',
    summary: 'three servers in the networks of DigitalOcean, Hetzner, AWS and Tailscale',
    file: 'e2e/machines/providers.test.ts',
    usesTestRunner: true,
    env: { SERAI_TEST_FULL: '1' },
  },
  {
    kind: 'scenario',
    name: 'tutorial',
    summary: "the job tutorial's app, drained under load",
    file: 'e2e/machines/tutorial-job.test.ts',
    usesTestRunner: true,
    env: { SERAI_TEST_FULL: '1' },
  },
  {
    kind: 'scenario',
    name: 'upgrade',
    summary: 'apps under load through an upgrade of three servers that goes back half way',
    file: 'e2e/machines/workloads.ts',
  },
  {
    kind: 'scenario',
    name: 'user-scripts',
    summary: "users' shell scripts, compared with the last release",
    file: 'released/user-scripts/run.ts',
  },
  {
    kind: 'scenario',
    name: 'arm64',
    summary: "the arm64 package's agent with a job, under emulation",
    file: 'hosts/arm64.ts',
    usesTestRunner: true,
    preparation: 'scripts/test-programs.ts',
  },
  {
    kind: 'scenario',
    name: 'vm',
    summary: 'the Debian package in a virtual machine',
    file: 'hosts/vm-scenarios.ts',
    usesTestRunner: true,
    preparation: 'scripts/test-programs.ts',
  },
];
