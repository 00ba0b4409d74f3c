// SPDX-License-Identifier: MPL-2.0
// Consul commands that Serai does not implement.

const mesh = 'the catalog runs no service mesh.';

/** Consul commands that Serai does not implement, each with the reason and an alternative. */
export const unsupportedConsulCommands: ReadonlyMap<string, string> = new Map([
  ['consul config', `${mesh} Put a service's settings in its registration: "consul services register".`],
  [
    'consul connect',
    `${mesh} Services discover each other through DNS and "consul catalog services", and handle TLS themselves.`,
  ],
  [
    'consul exec',
    'use a sysbatch job to run a command on every machine, with the permissions and logs of a job: "serai job run".',
  ],
  [
    'consul intention',
    `${mesh} Restrict access to a service in its group's network: mode = "bridge", and rules in the chain NOMAD-ADMIN.`,
  ],
  [
    'consul peering',
    'federated regions forward requests to each other: pass another region in -datacenter with any command.',
  ],
]);
