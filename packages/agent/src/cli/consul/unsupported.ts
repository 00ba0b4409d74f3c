// SPDX-License-Identifier: MPL-2.0
// Commands of Consul that are not there, each with what to use instead.

const mesh = 'the catalog runs no service mesh.';

export const absentFromConsul: ReadonlyMap<string, string> = new Map([
  [
    'consul config',
    `${mesh} What is to be known of a service stands in its registration: "consul services register".`,
  ],
  [
    'consul connect',
    `${mesh} Services find each other by DNS and "consul catalog services", and bring TLS of their own.`,
  ],
  [
    'consul exec',
    'a job of the type sysbatch runs a command on every machine, with the rights and logs of a job: "serai job run".',
  ],
  [
    'consul intention',
    `${mesh} Who reaches a service is up to the network of its group: mode = "bridge", and rules in the chain NOMAD-ADMIN.`,
  ],
  [
    'consul peering',
    'regions that know each other answer for one another: -datacenter names another region in every command.',
  ],
]);
