// SPDX-License-Identifier: MPL-2.0
// Pebble as an ACME CA, clients and job text for tests of the ingress.

import { execFile, spawn } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock, systemRandom } from '#base';
import { createIngressAuthority, issueLocalCertificate } from '../../../../src/ingress/certificates/issue.ts';
import type { MachineUser } from './machine-user.ts';
import { holds, onNode, shellTask } from './mesh.ts';

const tools = { clock: systemClock, random: systemRandom };

/** Starts a process on a machine. It is killed when the machine stops. */
export function startOn({ machine }: MachineUser, words: readonly string[]): void {
  const [command = '', ...enter] = machine.enter();
  spawn(command, [...enter, ...words], { stdio: 'ignore' }).unref();
}

/** Runs curl on a machine, and returns what it prints on both streams. */
export function curlOn({ machine }: MachineUser, args: readonly string[]): Promise<string> {
  const [command = '', ...enter] = machine.enter('network');
  return new Promise((resolve) => {
    execFile(
      command,
      [...enter, 'curl', '-sS', '--noproxy', '*', '--max-time', '60', ...args],
      (_, out, error) => resolve(out + error),
    );
  });
}

/** Writes a certificate for a name, its key and its CA to a machine's home, and returns their paths. */
export async function writeCertificate(
  { home }: MachineUser,
  name: string,
): Promise<Record<'cert' | 'key' | 'ca', string>> {
  const authority = await createIngressAuthority('other', tools);
  const { CertificatePEM, KeyPEM } = await issueLocalCertificate(name, authority, tools);
  const write = (ending: string, text: string): string => {
    writeFileSync(join(home, `${name}.${ending}`), text);
    return join(home, `${name}.${ending}`);
  };
  return {
    cert: write('pem', CertificatePEM),
    key: write('key', KeyPEM),
    ca: write('ca', authority.CertificatePEM),
  };
}

/** A DNS hook that needs the password `hook:secret` and sets records in Pebble's DNS server. */
const dnsHook = `require('http').createServer(async (request, response) => {
  const { fqdn, value } = await require('stream/consumers').json(request);
  if (request.headers.authorization !== 'Basic ' + btoa('hook:secret')) return response.writeHead(401).end();
  const action = request.url === '/present' ? 'set-txt' : 'clear-txt';
  await fetch('http://127.0.0.1:8055/' + action, { method: 'POST', body: JSON.stringify({ host: fqdn, value }) });
  response.end();
}).listen(8056, '127.0.0.1')`;

/**
 * Starts Pebble on a machine, on its loopback unless it gets a `name`. Every name resolves to `address` for it. Returns the options of `serai ingress
 * configure` that select it, and the path of the root that it issues under.
 */
export async function startPebble(
  on: MachineUser,
  address: string,
  name = 'localhost',
): Promise<{ readonly options: string[]; readonly root: string }> {
  const { cert: certificate, key: privateKey, ca } = await writeCertificate(on, name);
  const config = join(on.home, 'pebble.json');
  const root = join(on.home, 'pebble-root.pem');
  const listen = {
    listenAddress: `${name === 'localhost' ? '127.0.0.1' : on.address}:14000`,
    managementListenAddress: '127.0.0.1:15000',
  };
  const keyFile = join(on.home, 'binding.key');
  const macKey = Buffer.from(systemRandom.bytes(32)).toString('base64url');
  const binding = { externalAccountBindingRequired: true, externalAccountMACKeys: { ops: macKey } };
  writeFileSync(keyFile, macKey);
  writeFileSync(
    config,
    JSON.stringify({
      pebble: { ...listen, ...binding, certificate, privateKey, httpPort: 80, tlsPort: 443 },
    }),
  );
  const off = ['-http01=', '-https01=', '-tlsalpn01=', '-defaultIPv6='];
  startOn(on, [
    'pebble-challtestsrv',
    ...off,
    `-defaultIPv4=${address}`,
    '-dns01=127.0.0.1:8053',
    '-management=127.0.0.1:8055',
  ]);
  startOn(on, [process.execPath, '-e', dnsHook]);
  const env = ['env', 'PEBBLE_VA_NOSLEEP=1', 'PEBBLE_WFE_NONCEREJECT=15', 'PEBBLE_AUTHZREUSE=0'];
  startOn(on, [...env, 'pebble', '-strict', `-config=${config}`, '-dnsserver=127.0.0.1:8053']);
  await holds(
    'Pebble is up',
    async () =>
      (await curlOn(on, [
        '--cacert',
        ca,
        '-o',
        root,
        '--connect-to',
        '::127.0.0.1:',
        `https://${name}:15000/roots/0`,
      ])) === '',
  );
  return {
    options: [
      `-acme=https://${name}:14000/dir`,
      `-acme-roots=${ca}`,
      '-eab-key-id=ops',
      `-eab-key-file=${keyFile}`,
      '-dns-hook=http://hook:secret@127.0.0.1:8056',
    ],
    root,
  };
}

/**
 * Runs `renew` and waits until `isChallenged` holds. Even with PEBBLE_AUTHZREUSE=0, Pebble reuses a valid authorization
 * for one order in a hundred and issues without a challenge. Then `issued` changes, and the renewal is repeated.
 */
export async function renewUntilChallenged(steps: {
  readonly renew: () => Promise<unknown>;
  /** Returns a value that changes with each certificate. It must be quick if the challenge is visible only briefly. */
  readonly issued: () => unknown;
  readonly isChallenged: () => unknown;
}): Promise<void> {
  let last = await steps.issued();
  await steps.renew();
  await holds('the CA asks for a challenge', async () => {
    const current = await steps.issued();
    if (current === last) return await steps.isChallenged();
    await steps.renew();
    last = current;
    return false;
  });
}

/** Sends requests to each address, on new connections, and logs each response's body or error. */
const load = `const [log, ca, servername, path, pauseMs, port, ...hosts] = process.argv.slice(1);
const fs = require('fs');
const post = (host) => {
  if (fs.existsSync(log + '.stop')) return fs.appendFileSync(log + '.stop', '.');
  const done = (text) => { fs.appendFileSync(log, text.trim() + '\\n'); setTimeout(post, Number(pauseMs), host); };
  const options = { host, port, signal: AbortSignal.timeout(60000), servername, ca: fs.readFileSync(ca), agent: false, method: 'POST', path, headers: { host: servername, 'content-length': 5 } };
  require(port ? 'http' : 'https').request(options, (response) => require('stream/consumers').text(response).then(done, (error) => done(error.message)))
    .on('error', (error) => setTimeout(done, 200, error.message)).end('order');
};
hosts.forEach(post);`;

/** Lists the results of requests so far. */
export interface Load {
  (): string[];
  /** Waits for the open requests, and sends no more. */
  readonly stop: () => Promise<unknown>;
}

/** Keeps a request in flight to each node's ingress, or to its `httpPort`. */
export function startLoad(
  on: MachineUser,
  of: {
    readonly host: string;
    readonly root: string;
    readonly nodes: readonly MachineUser[];
    readonly path?: string;
    readonly pauseMs?: number;
    readonly httpPort?: number | undefined;
  },
): Load {
  const log = join(on.home, `load-${of.host}.log`);
  rmSync(`${log}.stop`, { force: true });
  writeFileSync(log, '');
  startOn(on, [
    process.execPath,
    '-e',
    load,
    log,
    of.root,
    of.host,
    of.path ?? '/cgi-bin/slow',
    String(of.pauseMs ?? 0),
    String(of.httpPort ?? ''),
    ...of.nodes.map(({ address }) => address),
  ]);
  const stop = (): Promise<true> => {
    writeFileSync(`${log}.stop`, '');
    return holds('the requests end', () => readFileSync(`${log}.stop`).length === of.nodes.length);
  };
  return Object.assign(() => readFileSync(log, 'utf8').split('\n').slice(0, -1), { stop });
}

/** Returns a group with an HTTP server that responds with its namespace and `version`, at `/cgi-bin/slow` after 0.4 s. */
export function publishedGroup(of: {
  readonly tags: readonly string[];
  readonly version?: string;
  readonly count?: number;
  readonly node?: string;
}): string {
  const script = [
    `cd /local; echo $NOMAD_NAMESPACE-${of.version ?? 'v1'} >index.html; mkdir cgi-bin`,
    `printf '#!/bin/busybox sh\\nbusybox sleep 0.4; printf "\\r\\n"; busybox cat /local/index.html' >cgi-bin/slow; chmod +x cgi-bin/slow`,
    'exec busybox httpd -f -p $NOMAD_PORT_http',
  ];
  return `group "web" {
    count = ${of.count ?? 1}
    ${onNode(of.node ?? 'client')}
    update { min_healthy_time = "1s" }
    network {
      port "http" {}
    }
    service {
      name = "web"
      port = "http"
      tags = ${JSON.stringify(of.tags.map((tag) => `ingress.${tag}`))}
      check {
        type     = "tcp"
        interval = "1s"
        timeout  = "30s"
      }
    }
    ${shellTask('web', script.join('; '))}
  }`;
}

/** Returns the ingress guide's HAProxy configuration without the PROXY protocol, for nodes that don't list the balancer. */
export function guideHaproxyConfig(): string {
  const guide = readFileSync(new URL('../../../../../../docs/guides/ingress.md', import.meta.url), 'utf8');
  const [, example = ''] = /```text\n(defaults\n.*?)```/s.exec(guide) ?? [];
  return example.replace(' send-proxy-v2 check-send-proxy', '');
}
