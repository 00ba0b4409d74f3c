// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AgentTlsStatus, make, TlsCertificateDetails, TlsPortStatus } from '@serai/api';
import { tlsProblems } from './problems.ts';

const nowMs = Date.parse('2026-06-01T00:00:00Z');
const facts = (over: Partial<TlsCertificateDetails> = {}): TlsCertificateDetails =>
  make(TlsCertificateDetails, {
    Serial: 'AA',
    Fingerprint: 'aa',
    Names: ['server.global.nomad', 'localhost'],
    NotBefore: '2026-05-01T00:00:00Z',
    NotAfter: '2026-09-01T00:00:00Z',
    ...over,
  });
const http = (over: Partial<TlsPortStatus> = {}): TlsPortStatus =>
  make(TlsPortStatus, { Port: 'http', Address: '127.0.0.1:4646', Tls: 'required', Served: facts(), ...over });
const status = (over: Partial<AgentTlsStatus> = {}): AgentTlsStatus =>
  make(AgentTlsStatus, {
    Region: 'global',
    Server: true,
    Ports: [http()],
    CertFile: '/c.pem',
    CAFile: '/ca.pem',
    OnDisk: facts(),
    CAs: [facts({ Names: [] })],
    ...over,
  });
const problems = (over: Partial<AgentTlsStatus>): string => tlsProblems(status(over), nowMs).join('\n');

test('a consistent setup reports no problems', () => {
  assert.equal(problems({}), '');
});

test('without TLS there is nothing to compare', () => {
  const plain = http({ Tls: 'off', Served: null });
  assert.equal(problems({ Ports: [plain], OnDisk: null, CAs: null }), '');
});

test('a replaced file that has not been reloaded is reported as a mismatch', () => {
  assert.match(
    problems({ OnDisk: facts({ Serial: 'BB', Fingerprint: 'bb' }) }),
    /^http 127\.0\.0\.1:4646 serves AA, but \/c\.pem holds BB: reload the agent/,
  );
});

test('expired, not yet valid and almost expired certificates are reported with their time', () => {
  const ends = (NotAfter: string): string => problems({ Ports: [http({ Served: facts({ NotAfter }) })] });
  assert.match(ends('2026-05-31T00:00:00Z'), /serves a certificate that expired at 2026-05-31/);
  assert.match(ends('2026-06-01T12:00:00Z'), /less than 5 % of its life left/);
  assert.match(ends('2026-06-06T00:00:00Z'), /less than 20 % of its life left/);
  const early = http({ Served: facts({ NotBefore: '2026-06-02T00:00:00Z' }) });
  assert.match(problems({ Ports: [early] }), /is not valid before 2026-06-02/);
});

test("backdating does not count toward the lifetime of a certificate from the region's CA", () => {
  const Served = facts({
    Holder: 'server/1',
    NotBefore: new Date(nowMs - 300_000).toISOString(),
    NotAfter: new Date(nowMs + 60_000).toISOString(),
  });
  assert.equal(problems({ Ports: [http({ Served })], OnDisk: Served }), '');
});

test('an expiring CA, a failing renewal and an unresponsive port are reported', () => {
  assert.match(
    problems({ CAs: [facts({ NotAfter: '2026-05-31T00:00:00Z' })] }),
    /\/ca\.pem: the CA .*expired/,
  );
  assert.match(problems({ RenewalError: 'no leader' }), /was not renewed: no leader/);
  assert.match(problems({ Ports: [http({ Served: null, Error: 'refused' })] }), /could be seen: refused/);
});

test('certificate names that peers would reject are reported', () => {
  const Served = facts({ Names: ['web.example'] });
  assert.match(
    problems({ Ports: [http({ Served })], OnDisk: Served }),
    /for web\.example, and not for server\.global\.nomad$/,
  );
  const client = facts({ Names: ['client.global.nomad'] });
  assert.equal(problems({ Server: false, Ports: [http({ Served: client })], OnDisk: client }), '');
  assert.match(problems({ Ports: [http({ Served: client })], OnDisk: client }), /not for server/);
});

test('a plaintext port among encrypted ones is reported, and so is the upgrade mode', () => {
  const rpc = make(TlsPortStatus, { Port: 'rpc', Address: '127.0.0.1:4647', Tls: 'off' });
  assert.match(problems({ Ports: [http(), rpc] }), /rpc 127\.0\.0\.1:4647 is not encrypted/);
  const both = http({ Port: 'rpc', Tls: 'both' });
  assert.match(
    problems({ Ports: [http(), both] }),
    /also accepts plaintext connections \(rpc_upgrade_mode\)/,
  );
});
