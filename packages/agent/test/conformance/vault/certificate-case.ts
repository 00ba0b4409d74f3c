// SPDX-License-Identifier: MPL-2.0
// Tests `pkiCert` from template text to rendered file, with Vault's PKI secrets engine.

import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { must, nullLogger, seededRandom, systemClock } from '#base';
import { type Dependency, type RenderedTemplate, TaskTemplate, type VaultCertificate } from '#template';
import { VirtualClock } from '#testing';
import type { VaultLeaseRecord } from '../../../src/vault/tasks/lease-store.ts';
import { VaultSource } from '../../../src/vault/tasks/vault-source.ts';
import type { TestedVault } from './vault-suite.ts';

const hour = 3_600_000;

/** Runs the `pkiCert` test. `at` is the path at which to mount the PKI engine. */
export async function certificateCase({ vault, token }: TestedVault, at: string): Promise<void> {
  const write = (path: string, body: object) => vault.call({ path, body, token });
  const engine = (path: string, body: object) => write(`${at}/${path}`, body);
  const end = new AbortController();
  await write(`sys/mounts/${at}`, { type: 'pki', config: { max_lease_ttl: '700h' } });
  try {
    await engine('root/generate/internal', { common_name: 'Example root', ttl: '700h' });
    const role = { allowed_domains: ['example.com'], allow_subdomains: true, generate_lease: true };
    await engine('roles/web', role);
    const call = `pkiCert "${at}/issue/web" "common_name=a.example.com" "ttl=24h"`;
    const text = `{{ with ${call} }}{{ .Key }}|{{ .Cert }}|{{ .CA }}{{ end }}`;
    const [dependency] = rendered(text).used;
    const clock = new VirtualClock(systemClock.nowMs());
    const kept = new Map<string, VaultLeaseRecord>();
    const agent = (): AsyncIterator<{ readonly value: unknown }> =>
      sourceOf({ vault, token }, { clock, kept })
        .watch(must(dependency, 'what the template asks for'), end.signal)
        [Symbol.asyncIterator]();
    const next = async (from: ReturnType<typeof agent>): Promise<VaultCertificate> =>
      (await from.next()).value.value as VaultCertificate;

    const first = agent();
    const given = await next(first);
    const [key = '', certificate = '', ca = ''] = rendered(text, given).bytes.toString().split('|');
    const web = new X509Certificate(certificate);
    assert.match(web.subject, /CN=a\.example\.com/);
    assert.ok(web.checkPrivateKey(createPrivateKey(key)));
    assert.ok(web.verify(new X509Certificate(ca).publicKey));
    assert.deepEqual(await next(agent()), given, 'another agent goes on with the same one');
    const replaced = next(first);
    await clock.advance(23 * hour);
    assert.notEqual((await replaced).Cert, given.Cert, 'a new one before its end');
  } finally {
    end.abort();
    await vault.call({ method: 'DELETE', path: `sys/mounts/${at}`, token });
  }
}

function sourceOf(
  { vault, token }: TestedVault,
  { clock, kept }: { readonly clock: VirtualClock; readonly kept: Map<string, VaultLeaseRecord> },
): VaultSource {
  const own = {
    caller: vault,
    token,
    namespace: '',
    replaced: new AbortController().signal,
    recheck: async () => {},
  };
  return new VaultSource({
    vault: async () => own,
    leadMs: 0,
    leases: {
      load: async (key) => kept.get(key),
      store: async (key, record) => void kept.set(key, record),
      forget: async (key) => void kept.delete(key),
    },
    // Avoids revocation checks, because virtual time does not wait for real requests.
    defaultLeaseMs: 100 * hour,
    clock,
    random: seededRandom(1),
    log: nullLogger,
  });
}

/** Renders a template. Without `value`, the result lists the dependencies that it needs. */
function rendered(text: string, value?: VaultCertificate): RenderedTemplate {
  const options = { name: 'tls.pem', left: '', right: '', strict: false, denied: [] };
  const steps = TaskTemplate.parse(text, options).render({
    namespace: 'default',
    region: 'global',
    recall: (_: Dependency) => value && { value, last: value },
    env: {},
    nowMs: 0,
    nextBytes: (count) => new Uint8Array(count),
    sockaddr: () => '',
  });
  for (;;) {
    const { done, value: result } = steps.next();
    if (done) return result;
  }
}
