// SPDX-License-Identifier: MPL-2.0
// Real mesh proxies under their keepers, on the loopback and with a CA of the test's own.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { MeshNodeView, MeshTrust } from '@serai/api';
import { installPaths, nullLogger, systemClock, systemRandom } from '#base';
import {
  createMeshRoot,
  type MeshCredential,
  type MeshProxyConfig,
  type MeshProxyReport,
  MeshTrafficTable,
  meshInstanceKey,
  meshProxySetup,
  obtainMeshCredential,
  type SidecarPlan,
  signMeshLeaf,
  splitMeshKey,
} from '#mesh';
import { crossSign, type Issuer, requestedKey } from '#pki';
import { KeptProcess } from '#supervisor';

const dependencies = { clock: systemClock, random: systemRandom };

/** A mesh CA with one active root. */
export interface TestMeshCa {
  readonly trust: MeshTrust;
  readonly issuer: Issuer;
  issue(identity: string, lifetimeMs?: number): Promise<MeshCredential>;
}

/** Creates a mesh CA, or the successor of one. */
export async function testMeshCa(previous?: TestMeshCa): Promise<TestMeshCa> {
  const issuer = await createMeshRoot('test.consul', dependencies);
  const CrossSignedPEM = previous ? await crossSign(issuer, previous.issuer, dependencies) : '';
  const Roots = [
    ...(previous?.trust.Roots ?? []),
    { ID: issuer.id, CertificatePEM: issuer.certificatePem, CrossSignedPEM, RetiresAt: null, CreateIndex: 1 },
  ];
  const trust = { TrustDomain: 'test.consul', ActiveRootID: issuer.id, Roots, LeafTTL: 0, Generation: 0 };
  const issue: TestMeshCa['issue'] = (identity, lifetimeMs = 3_600_000) =>
    obtainMeshCredential(async (pem) => {
      const request = {
        identity: splitMeshKey(identity),
        datacenter: 'dc1',
        alias: identity.replace(/(.*)\/(.*)/, '$2_ns_$1'),
        publicKey: await requestedKey(pem),
      };
      return await signMeshLeaf(
        { trust: { ...trust, LeafTTL: lifetimeMs * 1e6 }, key: issuer.key },
        request,
        dependencies,
      );
    });
  return { trust, issuer, issue };
}

/** An address on the loopback. */
export const at = (port: number) => ({ address: '127.0.0.1', port });
/** An instance that Serai's proxy serves. */
export const endpointAt = (Port: number) => ({ Address: '127.0.0.1', Port, Weight: 1, Confirms: true });

/** One node's proxy. */
export class TestMeshProxy {
  readonly traffic = new MeshTrafficTable();
  readonly #directory = mkdtempSync(join(tmpdir(), 'mesh-proxy-'));
  readonly #entry: string;
  process: KeptProcess<MeshProxyConfig, MeshProxyReport>;

  /** @param entry The proxy's script. By default it runs from the sources. */
  constructor(entry: URL = installPaths.worker('mesh/proxy/mesh-worker')) {
    this.#entry = fileURLToPath(entry);
    this.process = this.#attach([]);
  }

  #attach(nodeFlags: readonly string[]): KeptProcess<MeshProxyConfig, MeshProxyReport> {
    const onReport = (report: MeshProxyReport): void => {
      for (const each of report) this.traffic.add(each);
    };
    return new KeptProcess(
      { name: 'mesh', directory: this.#directory, entry: this.#entry, uid: 65_530, nodeFlags },
      { clock: systemClock, random: systemRandom, log: nullLogger, onReport },
    );
  }

  /** Continues as an agent of another version, whose next `apply` replaces the proxy. */
  async upgrade(): Promise<void> {
    await this.process.stop();
    this.process = this.#attach(['--no-warnings']);
  }

  /** Serves each sidecar as an allocation of its own, with new certificates, and returns the problems. `Sources` may be keyed by identity alone. */
  async apply(ca: TestMeshCa, sidecars: readonly Partial<SidecarPlan>[], view: Partial<MeshNodeView>) {
    const plans = sidecars.map((each) => ({ identity: '', upstreams: [], exposed: [], ...each }));
    const allocs = new Map(plans.map((plan, i) => [`alloc-${i}`, { netns: '', sidecars: [plan] }]));
    const credentials = new Map(
      await Promise.all(plans.map(async ({ identity }) => [identity, await ca.issue(identity)] as const)),
    );
    const Sources = Object.fromEntries(
      plans.map(({ identity }, i) => {
        const key = meshInstanceKey({ identity, allocId: `alloc-${i}` });
        return [key, view.Sources?.[key] ?? view.Sources?.[identity] ?? {}];
      }),
    );
    this.process.set(
      meshProxySetup(allocs, { Trust: ca.trust, Endpoints: {}, ...view, Sources }, credentials),
    );
    return await this.process.applied();
  }

  async close(): Promise<void> {
    this.process.set(null);
    await this.process.applied();
    await this.process.stop();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
