// SPDX-License-Identifier: MPL-2.0
// Sets up the source of the migration: three Nomad agents with mTLS and ACLs, ten tasks, and a Consul with ACLs.

import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { makeRoot } from '../../integration/docker/docker-box.ts';
import { root, until } from '../nomad/machine/agent.ts';
import { jobFiles } from './jobs.ts';
import {
  type AgentName,
  api,
  file,
  hostOf,
  isOldNomad,
  must,
  portOf,
  programs,
  start,
  taskPids,
  tokens,
} from './machine.ts';

/** The HTTP address of the real Consul. */
export const consulUrl = 'http://127.0.0.1:18500';
const versionProxyPort = 18_499;

/** The host volume of a Nomad that has no dynamic ones. */
const staticVolume = `${root}/n2/host_volumes/data`;

/** The Nomad agents. */
export const nodes = ['n1', 'n2', 'n3'] as const;

/** Returns the configuration that all agents share, with the certificate of a server or client. */
export function commonConfig(name: AgentName, role: 'server' | 'client'): string {
  return `name = "${name}"
data_dir = "${root}/${name}"
bind_addr = "${hostOf(name)}"
disable_update_check = true
advertise {
  http = "${hostOf(name)}"
  rpc  = "127.0.0.1"
  serf = "127.0.0.1"
}
ports {
  http = ${portOf(name)}
  rpc  = ${portOf(name) + 1}
  serf = ${portOf(name) + 2}
}
acl {
  enabled = true
}
tls {
  http = true
  rpc  = true
  verify_server_hostname = true
  verify_https_client    = true
  ca_file   = "${root}/nomad-agent-ca.pem"
  cert_file = "${root}/global-${role}-nomad.pem"
  key_file  = "${root}/global-${role}-nomad-key.pem"
}
${role === 'server' ? `server {\n  enabled = true\n  bootstrap_expect = 1\n${isOldNomad && name !== 'new' ? 'heartbeat_grace = "24h"' : ''}\n}` : ''}
`;
}

/** Returns a Nomad agent's configuration as a client of `server`, which may be the agent itself. */
export function nomadConfig(name: AgentName, server: AgentName = 'n1'): string {
  return `${commonConfig(name, name === server ? 'server' : 'client')}
client {
  enabled = true
  servers = ["127.0.0.1:${portOf(server) + 1}"]
  network_interface = "eth0"
  cni_path = "/usr/lib/cni"
  cpu_total_compute = 8000
  gc_disk_usage_threshold = 100
  options = {
    "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean${name === 'n3' ? '' : ',consul'}"
    "driver.allowlist" = "exec,raw_exec${name === 'n3' ? ',docker' : ''}"
  }
  ${name === 'n2' && isOldNomad ? `host_volume "data" { path = "${staticVolume}" }` : ''}
  chroot_env {
    "${root}/image/bin" = "/bin"
    "${root}/image/etc" = "/etc"
  }
}
${name === 'n3' || (isOldNomad && name === server) ? `consul {\n address = "127.0.0.1:${versionProxyPort}"\n token = "${tokens.consul}"\n auto_advertise = false\n }` : ''}
plugin "raw_exec" {
  config {
    enabled = true
  }
}
plugin "docker" {
  config {
    infra_image = "pause:1"
    volumes {
      enabled = true
    }
    gc {
      image = false
    }
  }
}
`;
}

/** Calls the real Consul with its management token. */
async function consul<T>(method: string, path: string, body?: unknown): Promise<T> {
  const response = await fetch(`${consulUrl}/v1/${path}`, {
    method,
    headers: { 'x-consul-token': tokens.consul },
    body: typeof body === 'string' ? body : JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return (await response.json().catch(() => null)) as T;
}

/**
 * Starts a proxy that reports Consul version 1.8.0. Nomad 1.11 places Consul services only on nodes with Consul 1.8 or
 * later, and conda-forge has 1.7.3.
 */
function startVersionProxy(): void {
  const proxy = createServer((incoming, outgoing) => {
    const { method, url } = incoming;
    const headers = { ...incoming.headers, 'accept-encoding': 'identity' };
    const sent = request(`${consulUrl}${url}`, { method, headers }, async (response) => {
      const body = await text(response).catch(() => '');
      outgoing.writeHead(response.statusCode ?? 502, response.headers);
      outgoing.end(url?.startsWith('/v1/agent/self') ? body.replaceAll('"1.7.3"', '"1.8.0"') : body);
    });
    incoming.pipe(sent.on('error', () => outgoing.destroy()));
  });
  proxy.listen(versionProxyPort, '127.0.0.1').unref();
}

/** The secret of a Consul token that may read only the keys under `shop/`. */
export const consulReader = '44444444-4444-4444-8444-444444444444';

async function startConsul(): Promise<void> {
  const config = {
    server: true,
    bootstrap_expect: 1,
    node_name: 'n3',
    data_dir: `${root}/consul`,
    bind_addr: '127.0.0.1',
    disable_update_check: true,
    // Sidecars reach the socket from their network namespaces.
    addresses: { http: `127.0.0.1 unix://${root}/consul.sock` },
    ports: { http: 18_500, dns: -1, grpc: 8502 },
    connect: { enabled: true },
    acl: { enabled: true, default_policy: 'deny', tokens: { master: tokens.consul, agent: tokens.consul } },
  };
  start('consul', 'consul', 'agent', `-config-file=${file('consul.json', JSON.stringify(config))}`);
  startVersionProxy();
  const policy = { Name: 'shop', Rules: 'key_prefix "shop/" { policy = "read" }' };
  await until('Consul', () => consul('PUT', 'acl/policy', policy));
  await consul('PUT', 'acl/role', { Name: 'shopper', Policies: [{ Name: 'shop' }] });
  await consul('PUT', 'acl/token', { SecretID: consulReader, Roles: [{ Name: 'shopper' }] });
  await consul('PUT', 'kv/shop/mode?flags=7', 'open');
  await consul('PUT', 'kv/private/lock?flags=3304740253564472344', 'hidden');
  await consul('POST', 'connect/intentions', { SourceName: 'web', DestinationName: 'api', Action: 'allow' });
  await consul('POST', 'connect/intentions', { SourceName: '*', DestinationName: 'api', Action: 'deny' });
  await consul('PUT', 'catalog/register', {
    Node: 'directory',
    Address: '10.77.0.9',
    Service: { Service: 'ldap', Port: 389, Tags: ['primary'] },
    Check: { CheckID: 'ldap', Name: 'ldap', Status: 'passing', ServiceID: 'ldap' },
  });
  await consul('PUT', 'agent/service/register', { Name: 'exporter', Port: 9100 });
  await consul('POST', 'query', { Name: 'any-ldap', Service: { Service: 'ldap' } });
  await consul('PUT', 'config', { Kind: 'service-defaults', Name: 'ldap', Protocol: 'tcp' });
}

async function startDocker(): Promise<void> {
  makeRoot(`${root}/image`);
  writeFileSync(`${root}/image/etc/passwd`, 'root:x:0:0::/:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n');
  start('dockerd', 'dockerd');
  await until('Docker', () => must('docker', 'version'));
  const tar = `tar -C ${root}/image -c .`;
  await must('sh', '-c', `${tar} | docker import - busybox:1`);
  await must('sh', '-c', `${tar} | docker import -c 'CMD ["/bin/sleep","99999"]' - pause:1`);
}

/** Starts the old cluster, and returns the secret of a token that may submit jobs only in `prod`. */
export async function startOldCluster(): Promise<string> {
  mkdirSync(`${root}/bin`, { recursive: true });
  // Nomad runs "consul connect envoy -bootstrap" for each sidecar, and can't log in to this Consul for a token.
  const withToken = `#!/bin/sh\nCONSUL_HTTP_TOKEN=${tokens.consul} exec ${programs.consul} "$@"\n`;
  writeFileSync(`${root}/bin/consul`, withToken, { mode: 0o755 });
  await must('nomad', 'tls', 'ca', 'create');
  for (const role of ['-server', '-client', '-cli']) await must('nomad', 'tls', 'cert', 'create', role);
  if (isOldNomad) {
    mkdirSync(staticVolume, { recursive: true });
    chmodSync(staticVolume, 0o777);
  }
  await Promise.all([startDocker(), startConsul()]);
  for (const name of nodes)
    start(name, 'nomad', 'agent', `-config=${file(`${name}.hcl`, nomadConfig(name))}`);
  await until('Nomad', () =>
    api('n1', 'acl/bootstrap', { body: { BootstrapSecret: tokens.nomad }, token: '' }),
  );
  const ready = await until('three nodes', async () => {
    const all = await api<{ ID: string; Name: string; Status: string }[]>('n1', 'nodes');
    return all.filter(({ Status }) => Status === 'ready').length === 3 ? all : undefined;
  });
  await api('n1', 'namespace/prod', { body: { Name: 'prod' } });
  for (const [namespace, color] of Object.entries({ default: 'green', prod: 'red' }))
    await api('n1', `var/nomad/jobs/app?namespace=${namespace}`, { body: { Items: { color } } });
  const scheduler = { SchedulerAlgorithm: 'spread', MemoryOversubscriptionEnabled: true };
  await api('n1', 'operator/scheduler/configuration', { body: scheduler });
  await api('n1', 'acl/policy/prod', {
    body: { Name: 'prod', Rules: 'namespace "prod" { policy = "write" }' },
  });
  const tenant = await api<{ SecretID: string }>('n1', 'acl/token', {
    body: { Type: 'client', Policies: ['prod'] },
  });
  const volume = `type = "host"\nname = "data"\nplugin_id = "mkdir"\nnode_id = "${ready.find(({ Name }) => Name === 'n2')?.ID}"
parameters {\n mode = "0777"\n uid = "65534"\n }\ncapability {\n access_mode = "single-node-writer"\n attachment_mode = "file-system"\n }\n`;
  if (!isOldNomad) await must('nomad', 'volume', 'create', file('data.volume.hcl', volume));
  const proxy = `connect proxy -http-addr=unix://${root}/consul.sock -token=${tokens.consul} -service-addr=127.0.0.1:9001 "$@"`;
  const sidecar = file('sidecar.sh', `exec ${programs.consul} ${proxy}\n`);
  const jobs = jobFiles(sidecar, [root, programs.consul, '/lib', '/lib64'], !isOldNomad);
  for (const [name, content] of Object.entries(jobs))
    await must('nomad', 'job', 'run', '-detach', file(`${name}.nomad.hcl`, content));
  await until('ten tasks', () => taskPids().length === 10 || undefined);
  await until('the deployments', async () => {
    const all = await api<{ Status: string }[]>('n1', 'deployments?namespace=*');
    return all.every(({ Status }) => Status === 'successful') || undefined;
  });
  return tenant.SecretID;
}
