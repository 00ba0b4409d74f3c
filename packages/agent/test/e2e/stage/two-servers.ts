// SPDX-License-Identifier: MPL-2.0
// A server with a built-in CA, and a second server that joins it with a token.

import { join } from 'node:path';
import type { AgentSetup, Stage, TestAgent } from './stage.ts';

export const gossipKey = 'pVejSYRVGQzFBvXzR8+3jQ==';
export const hcl = (server: string, tls: string, state = 'engine = "etcd"'): string => `
server {
  enabled = true
  ${server}
  state {
    ${state}
  }
}
tls {
  auto = true
  ${tls}
}`;

export interface Files {
  readonly directory: string;
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
}

export function filesOf(stage: Stage, name: string): Files {
  const directory = join(stage.directory, name, 'server');
  const pki = join(directory, 'pki');
  return {
    directory,
    ca: join(pki, 'ca.pem'),
    certificate: join(pki, 'certificate.pem'),
    key: join(pki, 'key.pem'),
  };
}

/** Runs a command with the agent's own certificate. */
export function serai(agent: TestAgent, { ca, certificate, key }: Files, line: string): Promise<string> {
  const env = {
    NOMAD_ADDR: `https://${agent.address}:4646`,
    NOMAD_CACERT: ca,
    NOMAD_CLIENT_CERT: certificate,
    NOMAD_CLIENT_KEY: key,
  };
  return agent.ok(line, { env });
}

/** The configuration of a server that joins the first one. */
export async function secondServer(
  stage: Stage,
  first: TestAgent,
  more: { readonly state?: string; readonly top?: string } = {},
): Promise<AgentSetup> {
  const said = await serai(first, filesOf(stage, 's1'), 'join-token create -role=server -json');
  const token = stage.file('token', /serai-1-server-[a-z0-9-]+/.exec(said)?.[0] ?? said);
  const client = `client {\n  servers = ["${first.address}:4647"]\n}`;
  const rest = hcl('', `join_token_file = "${token}"`, more.state);
  return { name: 's2', address: stage.address(), flags: [], hcl: `${more.top ?? ''}\n${client}\n${rest}` };
}
