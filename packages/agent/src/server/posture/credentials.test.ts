// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pki_ReplaceSealingKey, zeroTime } from '@serai/api';
import { Secret } from '#base';
import { postureReport } from '#posture';
import { recordCertificate } from '#state';
import { aclCluster, TestCluster, testKeyring } from '#testing';
import { type StepInput, steps } from '../stolen/steps.ts';
import { auditInputFromState } from './cluster-facts.ts';
import { credentialSummaries } from './credentials.ts';

const commandFor = ({ server }: TestCluster, kind: string): string =>
  credentialSummaries(server.context).find(({ Kind }) => Kind === kind)?.Command ?? '';

test("an invited context's old token is replaced by an invitation, since a rotation would lock it out", async (t) => {
  const { cluster, root, token, value } = await aclCluster(t);
  const invited = (await token('reader')).AccessorID;
  const manager = (await value<{ AccessorID: string }>(root, 'GET /v1/acl/token/self')).AccessorID;
  await cluster.advance(1_000);
  const plain = (await token('reader')).AccessorID;
  await cluster.server.context.writes.write('test', (tx) => {
    for (const id of [invited, manager]) {
      const names = { Serial: id, Role: 'cli', Region: 'global', Holder: `ann.${id}`, Name: '', KeyID: '' };
      const certificate = { ...names, RootID: '', Issued: zeroTime, NotAfter: '2099-01-01T00:00:00Z' };
      recordCertificate(tx, { certificate, dnsNames: [], ipAddresses: [] });
    }
  });

  const nowMs = cluster.clock.nowMs() + 400 * 86_400_000;
  const facts = { ...auditInputFromState(cluster.state), agents: [], silent: [], region: 'global', nowMs };
  const findings = postureReport(facts).Findings ?? [];
  const fixFor = (check: string, id: string): string =>
    findings.find(({ Check, Fix }) => Check === check && Fix.includes(id))?.Fix ?? '';
  const invitation = /^serai context invite -rotate-token .* ann, .* joined, serai acl token delete /;

  assert.equal(fixFor('token-without-end', plain), `serai acl token rotate ${plain}`);
  assert.match(fixFor('token-without-end', invited), invitation);
  assert.match(fixFor('management-token-age', manager), invitation);
  assert.match(commandFor(cluster, 'Client tokens'), invitation);
});

test('all advice for a sealing key in a systemd credential names its procedure', async (t) => {
  const keys = new Secret(Buffer.alloc(32, 7).toString('base64'));
  const keyring = { ...testKeyring, wrapping: { kind: 'given', keys, isCredential: true } } as const;
  const cluster = await TestCluster.start(t, { options: { keyring } });
  const procedure = /systemd credential.*hardening\.md#protect-a-servers-disk/;

  assert.match(commandFor(cluster, 'Sealing key'), procedure);
  await assert.rejects(cluster.call(Pki_ReplaceSealingKey, {}), procedure);
  const lockout = await steps['sealing']?.run(cluster.server.context, { signal: t.signal } as StepInput);
  assert.match(lockout?.remaining?.join() ?? '', procedure);
});
