// SPDX-License-Identifier: MPL-2.0
// An agent with ACLs enabled, for the web UI tests.

import assert from 'node:assert/strict';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import type { Stage, TestAgent } from '../stage/stage.ts';

/** An agent with ACLs enabled, and an admin and a read-only token for it. */
export interface AclAgent {
  readonly agent: TestAgent;
  readonly origin: string;
  /** Secret ID of a management token. */
  readonly admin: string;
  /** Secret ID of a token that may only read jobs and nodes. */
  readonly reader: string;
}

/** Starts an agent with ACLs and the audit log, and creates its tokens. `hcl` is additional configuration. */
export async function startAclAgent(stage: Stage, hcl = ''): Promise<AclAgent> {
  const agent = await stage.agent({ hcl: `acl { enabled = true }\naudit { enabled = true }\n${hcl}` });
  const origin = `http://${agent.address}:4646`;
  const { SecretID: admin } = await eventually('a leader', waitTimeoutMs, () =>
    put<{ SecretID: string }>(`${origin}/v1/acl/bootstrap`, {}).catch(() => undefined),
  );
  const Rules = 'namespace "default" {\n  policy = "read"\n}\nnode {\n  policy = "read"\n}';
  await put(`${origin}/v1/acl/policy/reader`, { Name: 'reader', Rules }, admin);
  const token = { Name: 'reader', Type: 'client', Policies: ['reader'] };
  const { SecretID: reader } = await put<{ SecretID: string }>(`${origin}/v1/acl/token`, token, admin);
  return { agent, origin, admin, reader };
}

/** Sends a PUT request to the API and asserts that it succeeds. */
export async function put<T>(url: string, body: object, token = ''): Promise<T> {
  const response = await fetch(url, {
    method: 'PUT',
    headers: { 'x-nomad-token': token },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  assert.ok(response.ok, `${url}: ${text}`);
  return (text === '' ? undefined : JSON.parse(text)) as T;
}
