// SPDX-License-Identifier: MPL-2.0
// Stores what an import reads from the live Nomad and Consul, and the identities that Nomad signed, for CI.

import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { root } from '../nomad/machine/agent.ts';
import { send, tokens, urlOf } from './machine.ts';
import { consulUrl } from './old-cluster.ts';
import { type RecordedResponse, readOldSide } from './recording.ts';

async function fromConsul(path: string): Promise<RecordedResponse> {
  const response = await fetch(`${consulUrl}${path}`, { headers: { 'x-consul-token': tokens.consul } });
  return { status: response.status, index: '0', content: await response.text() };
}

/** Writes the recording into the machine's `recorded` directory. */
export async function recordOldSide(): Promise<void> {
  const responses: Record<string, RecordedResponse> = {};
  await readOldSide(async (peer, path) => {
    const response =
      peer === 'consul'
        ? await fromConsul(path)
        : await send(`${urlOf('n1')}${path}`, { token: tokens.nomad });
    responses[`${peer} ${path}`] = response;
    return response;
  });
  const database = readFileSync(`${root}/n2/client/state.db`);
  const [secrets] = globSync(`${root}/n2/alloc/*/t/secrets/nomad_other.jwt`).map((path) =>
    path.replace(/[^/]+$/, ''),
  );
  const n2 = {
    secret: readFileSync(`${root}/n2/client/secret-id`, 'utf8'),
    identity: /SignedIdentity.{3}(eyJ[\w-]+\.[\w-]+\.[\w-]{342})/s.exec(database.toString('latin1'))?.[1],
    taskIdentity: readFileSync(`${secrets}nomad_token`, 'utf8'),
    otherIdentity: readFileSync(`${secrets}nomad_other.jwt`, 'utf8'),
  };
  mkdirSync(`${root}/recorded`);
  writeFileSync(
    `${root}/recorded/cluster.json.gz`,
    gzipSync(JSON.stringify({ nowMs: Date.now(), n2, responses })),
  );
  writeFileSync(`${root}/recorded/state.db.gz`, gzipSync(database));
}
