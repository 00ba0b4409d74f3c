// SPDX-License-Identifier: MPL-2.0
// Three servers on this machine, each with its own etcd.

import { join } from 'node:path';
import { runProgram } from './program.ts';
import type { Stage, TestAgent } from './stage.ts';
import { gossipKey } from './two-servers.ts';

/** Starts three servers that use TLS among themselves and serve plain HTTP. */
export async function threeServers(stage: Stage): Promise<TestAgent[]> {
  const addresses = [stage.address(), stage.address(), stage.address()];
  const named = addresses.map((address) => ` -additional-ipaddress=${address}`).join('');
  for (const line of ['tls ca create', `tls cert create -server${named}`]) {
    const { code, stderr } = await runProgram(line.split(' '), { env: {}, cwd: stage.directory });
    if (code !== 0) throw new Error(stderr);
  }
  const file = (name: string): string => join(stage.directory, name);
  const hcl = `server {
  enabled          = true
  bootstrap_expect = ${addresses.length}
  encrypt          = "${gossipKey}"
  server_join {
    retry_join     = ${JSON.stringify(addresses)}
    retry_interval = "1s"
  }
}
tls {
  rpc                    = true
  verify_server_hostname = true
  ca_file                = "${file('nomad-agent-ca.pem')}"
  cert_file              = "${file('global-server-nomad.pem')}"
  key_file               = "${file('global-server-nomad-key.pem')}"
}`;
  return Promise.all(
    addresses.map((address, at) => stage.agent({ name: `s${at + 1}`, address, flags: [], hcl })),
  );
}
