// SPDX-License-Identifier: MPL-2.0
// Every kind of certificate that a peer could present.

import { Secret, systemClock } from '#base';
import { type TlsRules, type TlsSetup, tlsMaterial } from '#pki';
import { strictTls, TestCa, type TestCertificateOptions } from '#testing';

export const ca = await TestCa.create();
const otherCa = await TestCa.create();

export const ownNode = '11111111-aaaa-4aaa-8aaa-111111111111';
export const otherNode = '22222222-bbbb-4bbb-8bbb-222222222222';
export const revokedNode = '33333333-cccc-4ccc-8ccc-333333333333';

const hourMs = 3_600_000;

export interface Kind {
  readonly name: string;
  /** Undefined means no certificate. */
  readonly options: TestCertificateOptions | undefined;
  readonly issuer: TestCa;
}

const kind = (name: string, options: TestCertificateOptions | undefined, issuer = ca): Kind => ({
  name,
  options,
  issuer,
});

export const kinds: readonly Kind[] = [
  kind('none, and no TLS', undefined),
  kind('of another CA', { role: 'server' }, otherCa),
  kind('expired', { role: 'server', notBeforeMs: -3 * hourMs, notAfterMs: -hourMs }),
  kind('not yet valid', { role: 'server', notBeforeMs: hourMs, notAfterMs: 3 * hourMs }),
  kind('revoked client', { role: 'client', holder: revokedNode }),
  kind('host name', { names: ['host.example.com'] }),
  kind('wildcard name', { names: ['*.global.nomad'] }),
  kind('cli', { role: 'cli' }),
  kind('client of region eu', { role: 'client', region: 'eu' }),
  kind('server of region eu', { role: 'server', region: 'eu' }),
  kind('client', { role: 'client', holder: ownNode }),
  kind('client made by hand', { role: 'client' }),
  kind('server', { role: 'server' }),
];

/** Returns the TLS setup of a peer that trusts the test CA and does not validate its own certificate. */
export async function setupOf(
  { options = {}, issuer }: Kind,
  rules: TlsRules = strictTls,
): Promise<TlsSetup> {
  const { certificatePem, keyPem, texts } = await issuer.issue({
    ...options,
    notBeforeMs: -hourMs,
    notAfterMs: hourMs,
  });
  const checked = tlsMaterial(texts, { nowMs: systemClock.nowMs(), expect: undefined });
  const dated = options.notAfterMs === undefined ? undefined : await issuer.issue(options);
  return {
    rules,
    material: {
      ...checked,
      caPem: ca.issuer.certificatePem,
      certificatePem: dated?.certificatePem ?? certificatePem,
      keyPem: new Secret(dated?.keyPem ?? keyPem),
    },
  };
}
