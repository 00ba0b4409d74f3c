// SPDX-License-Identifier: MPL-2.0
// A CSI plugin for tests that conforms to the specification: every call is idempotent, and errors have the specified
// codes. Volumes are subdirectories of a directory that all nodes share. Usage: small-plugin.ts <shared directory>
// <node id>

import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { decodeMessage, encodeMessage, grpcStatus, type MessageSchema } from '#grpc';
import { csiMethods } from '#volumes';

const [folder = '', nodeId = ''] = process.argv.slice(2);
const endpoint = process.env['CSI_ENDPOINT'] ?? '';

/** The fields of all request types. A missing field has its zero value. */
interface Args {
  readonly name: string;
  readonly capabilities: readonly unknown[];
  readonly capability?: { readonly accessMode: { readonly mode: number } };
  readonly capacity?: { readonly requiredBytes: number };
  readonly source?: { readonly snapshot?: { readonly id: string } };
  readonly secrets: Readonly<Record<string, string>>;
  readonly publishContext: Readonly<Record<string, string>>;
  readonly volumeId: string;
  readonly nodeId: string;
  readonly readOnly: boolean;
  readonly maxEntries: number;
  readonly startingToken: string;
  readonly sourceVolumeId: string;
  readonly snapshotId: string;
  readonly stagingPath: string;
  readonly targetPath: string;
  readonly volumePath: string;
}
type Meta = {
  readonly name: string;
  readonly bytes: number;
  /** The size of the volume's file system, in bytes. */
  readonly formatted: number;
  readonly source?: string;
  readonly attached: Record<string, boolean>;
};

class Refusal extends Error {
  readonly code: number;
  constructor(code: keyof typeof grpcStatus, message: string) {
    super(message);
    this.code = grpcStatus[code];
  }
}

const need = (value: unknown, what: string): void => {
  if (value === undefined || value === '' || (Array.isArray(value) && value.length === 0))
    throw new Refusal('invalidArgument', `${what} missing in request`);
};
const at = (kind: 'volumes' | 'snapshots', id: string): string => join(folder, kind, id);
const metaOf = (id: string): Meta => {
  if (!existsSync(`${at('volumes', id)}.json`)) throw new Refusal('notFound', `volume ${id} does not exist`);
  return JSON.parse(readFileSync(`${at('volumes', id)}.json`, 'utf8')) as Meta;
};
const put = (id: string, meta: Meta): void =>
  writeFileSync(`${at('volumes', id)}.json`, JSON.stringify(meta));
const idsOf = (kind: 'volumes' | 'snapshots'): string[] =>
  readdirSync(join(folder, kind)).flatMap((name) => (name.endsWith('.json') ? [name.slice(0, -5)] : []));
const page = (ids: readonly string[], { maxEntries, startingToken }: Args) => {
  const from = Number(startingToken || 0);
  if (!(from <= ids.length)) throw new Refusal('aborted', 'no such starting token');
  const to = maxEntries ? from + maxEntries : ids.length;
  return { ids: ids.slice(from, to), nextToken: to < ids.length ? String(to) : '' };
};
const isMounted = (path: string): boolean =>
  readFileSync('/proc/self/mountinfo', 'utf8').includes(` ${path} `);
const bind = (source: string, path: string, readOnly: boolean): void => {
  if (isMounted(path)) return;
  mkdirSync(path, { recursive: true });
  execFileSync('mount', ['--bind', source, path]);
  if (readOnly) execFileSync('mount', ['-o', 'remount,bind,ro', path]);
};
const unbind = (path: string): void => {
  if (isMounted(path)) execFileSync('umount', [path]);
  if (existsSync(path)) rmdirSync(path);
};
const volumeOf = (id: string) => {
  const { bytes, source } = metaOf(id);
  return {
    id,
    capacityBytes: bytes,
    context: { folder: 'shared' },
    ...(source ? { source: { snapshot: { id: source }, volume: undefined } } : {}),
  };
};
const snapshotOf = (id: string) =>
  JSON.parse(readFileSync(`${at('snapshots', id)}.json`, 'utf8')) as { readonly sourceVolumeId: string };

const answers: Readonly<Partial<Record<keyof typeof csiMethods, (args: Args) => object>>> = {
  pluginInfo: () => ({ name: 'small.example', version: '1.0' }),
  pluginCapabilities: () => ({ capabilities: [{ service: { type: 1 } }] }),
  probe: () => ({ ready: { value: true } }),
  controllerCapabilities: () => ({ capabilities: [1, 2, 3, 5, 6, 9, 10].map((type) => ({ rpc: { type } })) }),
  nodeInfo: () => ({ nodeId, maxVolumes: 3 }),
  nodeCapabilities: () => ({ capabilities: [1, 3].map((type) => ({ rpc: { type } })) }),
  createVolume: ({ name, capabilities, capacity, source, secrets }) => {
    need(name, 'name');
    need(capabilities, 'volume capabilities');
    const bytes = capacity?.requiredBytes ?? 0;
    const id = `vol-${name}`;
    if (bytes > 2 ** 40)
      throw new Refusal('outOfRange', `mkfs --password=${secrets['password']} failed: too large`);
    if (idsOf('volumes').includes(id)) {
      if (metaOf(id).bytes !== bytes) throw new Refusal('alreadyExists', `volume ${id} has another size`);
      return { volume: volumeOf(id) };
    }
    const from = source?.snapshot?.id;
    mkdirSync(at('volumes', id), { recursive: true });
    if (from) cpSync(at('snapshots', from), at('volumes', id), { recursive: true });
    put(id, { name, bytes, formatted: bytes, attached: {}, ...(from ? { source: from } : {}) });
    return { volume: volumeOf(id) };
  },
  deleteVolume: ({ volumeId }) => {
    need(volumeId, 'volume id');
    if (!idsOf('volumes').includes(volumeId)) return {};
    const { attached, bytes, formatted } = metaOf(volumeId);
    if (Object.keys(attached).length > 0)
      throw new Refusal('failedPrecondition', `volume ${volumeId} is attached`);
    if (formatted !== bytes) throw new Refusal('failedPrecondition', 'no node made the file system larger');
    rmSync(at('volumes', volumeId), { recursive: true });
    rmSync(`${at('volumes', volumeId)}.json`);
    return {};
  },
  expandVolume: ({ volumeId, capacity, secrets }) => {
    if (!secrets['password']) throw new Refusal('unauthenticated', 'no password');
    const meta = metaOf(volumeId);
    const bytes = Math.max(meta.bytes, capacity?.requiredBytes ?? 0);
    put(volumeId, { ...meta, bytes });
    return { capacityBytes: bytes, nodeExpansionRequired: true };
  },
  nodeExpand: ({ volumeId, volumePath, stagingPath, capacity }) => {
    if (!isMounted(volumePath) || !isMounted(stagingPath)) throw new Refusal('notFound', 'it is not mounted');
    const formatted = capacity?.requiredBytes ?? 0;
    put(volumeId, { ...metaOf(volumeId), formatted });
    return { capacityBytes: formatted };
  },
  controllerPublish: ({ volumeId, nodeId: node, capability, readOnly }) => {
    need(capability, 'volume capability');
    const meta = metaOf(volumeId);
    const others = Object.keys(meta.attached).filter((each) => each !== node);
    const mode = capability?.accessMode.mode ?? 0;
    if (others.length > 0 && mode <= 2)
      throw new Refusal('failedPrecondition', `volume ${volumeId} is attached to ${others.join()}`);
    put(volumeId, { ...meta, attached: { ...meta.attached, [node]: readOnly } });
    return { publishContext: { device: `${volumeId}@${node}` } };
  },
  controllerUnpublish: ({ volumeId, nodeId: node }) => {
    const { attached, ...meta } = metaOf(volumeId);
    put(volumeId, {
      ...meta,
      attached: Object.fromEntries(Object.entries(attached).filter(([id]) => id !== node)),
    });
    return {};
  },
  validate: ({ volumeId, capabilities }) => {
    need(capabilities, 'volume capabilities');
    metaOf(volumeId);
    return { confirmed: { capabilities } };
  },
  listVolumes: (args) => {
    const { ids, nextToken } = page(idsOf('volumes'), args);
    const status = (id: string) => ({ nodeIds: Object.keys(metaOf(id).attached), condition: undefined });
    return { entries: ids.map((id) => ({ volume: volumeOf(id), status: status(id) })), nextToken };
  },
  createSnapshot: ({ sourceVolumeId, name }) => {
    need(name, 'name');
    metaOf(sourceVolumeId);
    const id = `snap-${name}`;
    if (idsOf('snapshots').includes(id)) {
      if (snapshotOf(id).sourceVolumeId !== sourceVolumeId)
        throw new Refusal('alreadyExists', `snapshot ${id} is of another volume`);
      return { snapshot: snapshotOf(id) };
    }
    cpSync(at('volumes', sourceVolumeId), at('snapshots', id), { recursive: true });
    const snapshot = {
      id,
      sourceVolumeId,
      sizeBytes: 7,
      ready: true,
      created: { seconds: 1_700_000_000, nanos: 0 },
    };
    writeFileSync(`${at('snapshots', id)}.json`, JSON.stringify(snapshot));
    return { snapshot };
  },
  deleteSnapshot: ({ snapshotId }) => {
    rmSync(at('snapshots', snapshotId), { recursive: true, force: true });
    rmSync(`${at('snapshots', snapshotId)}.json`, { force: true });
    return {};
  },
  listSnapshots: (args) => {
    const { ids, nextToken } = page(idsOf('snapshots'), args);
    return { entries: ids.map((id) => ({ snapshot: snapshotOf(id) })), nextToken };
  },
  stage: ({ volumeId, stagingPath, publishContext, secrets }) => {
    need(stagingPath, 'staging path');
    metaOf(volumeId);
    if (publishContext['device'] !== `${volumeId}@${nodeId}`)
      throw new Refusal('failedPrecondition', `volume ${volumeId} is not attached to ${nodeId}`);
    if (!secrets['password']) throw new Refusal('unauthenticated', 'no password');
    bind(at('volumes', volumeId), stagingPath, false);
    return {};
  },
  unstage: ({ stagingPath }) => {
    unbind(stagingPath);
    return {};
  },
  publish: ({ stagingPath, targetPath, readOnly }) => {
    if (!isMounted(stagingPath)) throw new Refusal('failedPrecondition', 'the volume is not staged');
    bind(stagingPath, targetPath, readOnly);
    return {};
  },
  unpublish: ({ targetPath }) => {
    unbind(targetPath);
    return {};
  },
};

for (const kind of ['volumes', 'snapshots']) mkdirSync(join(folder, kind), { recursive: true });
const byPath = new Map(
  Object.entries(csiMethods).map(([key, method]) => [
    `/csi.v1.${method.service}/${method.name}`,
    { key, method },
  ]),
);

async function serve(stream: ServerHttp2Stream, path: string): Promise<void> {
  const chunks: Buffer[] = [];
  for await (const chunk of stream) chunks.push(chunk as Buffer);
  const found = byPath.get(path);
  const answer = found && answers[found.key as keyof typeof csiMethods];
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  let trailers = { 'grpc-status': String(grpcStatus.unimplemented), 'grpc-message': path };
  stream.on('wantTrailers', () => stream.sendTrailers(trailers));
  if (!answer) return void stream.end();
  // Real storage takes time to detach, so a replacement allocation has to wait for its volume.
  if (found.key === 'controllerUnpublish') await sleep(500);
  try {
    const request = decodeMessage(found.method.request as MessageSchema, Buffer.concat(chunks).subarray(5));
    const message = encodeMessage(found.method.answer as MessageSchema, answer(request as unknown as Args));
    const head = Buffer.alloc(5);
    head.writeUInt32BE(message.length, 1);
    trailers = { 'grpc-status': '0', 'grpc-message': '' };
    stream.end(Buffer.concat([head, message]));
  } catch (error) {
    const code = error instanceof Refusal ? error.code : grpcStatus.unknown;
    trailers = { 'grpc-status': String(code), 'grpc-message': encodeURIComponent((error as Error).message) };
    stream.end();
  }
}

const server = createServer();
server.on(
  'stream',
  (stream, headers) => void serve(stream, String(headers[':path'])).catch(() => stream.destroy()),
);
server.listen(endpoint.replace(/^unix:\/\//, ''));
