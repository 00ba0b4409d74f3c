// SPDX-License-Identifier: MPL-2.0
// Measures the CPU time that a token adds to a request: authenticating the caller, and a method's permission check. An
// HTTP request takes about 80 us in total, so 8 us would be a tenth.

import { ACLPolicy, ACLToken, Job_GetJob, make } from '@serai/api';
import { noAcls, type Server } from '#server';
import { secretHash, upsertAclTokens } from '#state';
import { memoryServer, mockJob } from '#testing';

const policies = ['default', 'team-*', 'shared'];
const secrets = { management: crypto.randomUUID(), 'three policies': crypto.randomUUID() };
const calls = 50_000;
/** Alternate over several rounds, because the machine's speed varies. */
const rounds = 5;

async function started(enabled: boolean): Promise<Server> {
  const server = memoryServer({ options: { acl: { ...noAcls, enabled } } });
  await server.start();
  await server.context.writes.write('bench', (tx) => {
    tx.put('jobs', mockJob({ ID: 'web' }));
    for (const Name of policies)
      tx.put('aclPolicies', make(ACLPolicy, { Name, Rules: `namespace "${Name}" { policy = "read" }` }));
    const tokens = Object.entries(secrets).map(([Name, secret]) => {
      const rights = Name === 'management' ? { Type: Name } : { Type: 'client', Policies: policies };
      const { SecretID: _, ...row } = make(ACLToken, { AccessorID: Name, Name, ...rights });
      return { ...row, SecretHash: secretHash(secret) };
    });
    upsertAclTokens(tx, tokens);
  });
  return server;
}

/** Returns this process's CPU time for the server's part of one request, in microseconds. */
async function costUs(server: Server, token: string): Promise<number> {
  const rpc = server.localCaller();
  const args = make(Job_GetJob.request, { Region: 'global', JobID: 'web', AuthToken: token });
  const who = { token, right: '', operation: 'jobs.get', namespace: 'default', remoteAddress: '' } as const;
  const start = process.cpuUsage();
  for (let i = 0; i < calls; i++) {
    server.authorize(who);
    await rpc.call(Job_GetJob, args);
  }
  const { user, system } = process.cpuUsage(start);
  await rpc.stop();
  return (user + system) / calls;
}

const off = await started(false);
const on = await started(true);
const cases = [
  ['without ACLs', off, ''],
  ...Object.entries(secrets).map(([name, secret]) => [name, on, secret] as const),
] as const;
const best = new Map<string, number>();
for (let round = 0; round < rounds; round++) {
  for (const [name, server, token] of cases)
    best.set(name, Math.min(best.get(name) ?? Number.POSITIVE_INFINITY, await costUs(server, token)));
}
for (const [name, us] of best) console.log(`${name.padEnd(15)} ${us.toFixed(1)} us`);
await off.stop();
await on.stop();
