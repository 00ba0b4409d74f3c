// SPDX-License-Identifier: MPL-2.0
// Imports a Nomad cluster's objects atomically.

import { createPublicKey, type JsonWebKey } from 'node:crypto';
import { Readable } from 'node:stream';
import type { ImportedRootKey, ImportReport, Job } from '@serai/api';
import { parsePolicy } from '#acl';
import { AppError } from '#base';
import { encodeRowStream } from '#engine';
import { type NewRootKey, type StateSnapshot, storedRows, Tx, type VariableRow } from '#state';
import { tokenRowFromNomad } from '../acl/regions/nomad-replication.ts';
import { withEncryptedSecrets } from '../acl/regions/replicated-secrets.ts';
import { reviewStoredJob } from '../admission/admission.ts';
import { tokenSecretPurpose, variablePurpose } from '../keyring/sealed-fields.ts';
import type { ImportContext } from './context.ts';
import { importedAccess } from './imported-access.ts';
import { putImportedCatalog } from './imported-catalog.ts';
import { importedJob } from './imported-jobs.ts';
import { importRows, type PreparedRows } from './imported-rows.ts';
import type { ImportedObjects } from './read-bundle.ts';

/** Number of objects of one kind that a remark names. */
const listedNames = 10;

function remarkOn<T>(
  kind: string,
  [existing, imported]: readonly [Iterable<NoInfer<T>>, readonly NoInfer<T>[]],
  nameOf: (each: T) => string,
): string[] {
  const sent = new Set(imported.map(nameOf));
  const names = [...existing]
    .map(nameOf)
    .filter((name) => sent.has(name))
    .sort();
  if (names.length === 0) return [];
  const more = names.length > listedNames ? ` and ${names.length - listedNames} more` : '';
  return [
    `the import replaces these ${kind} of the new servers with those of the old cluster: ${names.slice(0, listedNames).join(', ')}${more}`,
  ];
}

/** Returns a remark for each kind of object that both the region and the import have under one name. */
function replacedObjects(state: StateSnapshot, sent: ImportedObjects): string[] {
  const byName = ({ Name }: { readonly Name: string }): string => Name;
  const byPath = ({ Namespace, Path }: { readonly Namespace: string; readonly Path: string }): string =>
    `${Namespace}/${Path}`;
  const limited = [...state.list('namespaces')].filter(
    ({ Quota, Capabilities }) => Quota !== '' || Capabilities,
  );
  return [
    ...remarkOn('variables', [state.list('variables'), sent.variable], byPath),
    ...remarkOn('ACL policies', [state.list('aclPolicies'), sent.policy], byName),
    ...remarkOn('auth methods', [state.list('aclAuthMethods'), sent.authMethod], byName),
    ...remarkOn('namespaces with a quota or restrictions', [limited, sent.namespace], byName),
  ];
}

/** Added to the old cluster's index, since its clients may have seen newer ones after the export. */
const indexGap = 10_000;

/** Imports a Nomad cluster's objects atomically, or only validates them with `trial`. @throws AppError before any change */
export async function importCluster(
  context: ImportContext,
  sent: ImportedObjects,
  { trial }: { readonly trial: boolean },
): Promise<ImportReport> {
  const prepared = await prepare(context, sent);
  const existing = [...context.store.snapshot().list('variables')];
  const access = context.options.acl.enabled
    ? importedAccess(sent, prepared, existing)
    : { policies: [], remarks: [] };
  const index = prepared.cluster.Index;
  const policies = access.policies.map((policy) => ({ ...policy, CreateIndex: index, ModifyIndex: index }));
  const objects = { ...sent, policy: [...sent.policy, ...policies] };
  const Replaced = replacedObjects(context.store.snapshot(), sent);
  const remarks = [...remarksOn(sent), ...access.remarks];
  const { store, writes, engine, keyring, log } = context;
  if (trial) {
    const tx = txOver(store.snapshot(), prepared, objects);
    remarks.push(
      ...putImportedCatalog(tx, objects, context),
      ...(await jobRemarks(context, tx, prepared.jobs)),
    );
  } else {
    await writes.pauseWhile(async () => {
      const tx = txOver(store.snapshot(), prepared, objects);
      remarks.push(...putImportedCatalog(tx, objects, context));
      const indexes = { ...tx.tableIndexes };
      for (const { table } of tx.changes.values()) indexes[table] = tx.index;
      const rows = storedRows(tx.tables, indexes);
      await engine.restore(Readable.from(encodeRowStream({ index: tx.index, rows })));
      await store.load(await engine.open());
    });
    await keyring.settled();
    log.info('a cluster of Nomad was imported', { jobs: objects.job.length, allocs: objects.alloc.length });
  }
  const counts = Object.entries(objects).map(([kind, list]) => [kind, list.length] as const);
  return {
    Index: trial ? 0 : store.index,
    Trial: trial,
    Counts: Object.fromEntries(counts.filter(([kind, count]) => count > 0 && kind !== 'cluster')),
    Remarks: remarks,
    ...(Replaced.length > 0 && { Replaced }),
  };
}

/** Applies the import to an in-memory transaction. */
function txOver(state: StateSnapshot, prepared: PreparedRows, objects: ImportedObjects): Tx {
  const index = Math.max(state.index, prepared.cluster.Index) + indexGap;
  const { tables, tableIndexes } = state;
  const tx = new Tx({ index, tables, tableIndexes, freezeRows: false });
  importRows(tx, objects, prepared);
  return tx;
}

async function prepare(context: ImportContext, objects: ImportedObjects): Promise<PreparedRows> {
  const { clock, options, keyring, store } = context;
  const [cluster] = objects.cluster;
  if (!cluster) throw new AppError('invalid', 'the import has no cluster record');
  if (cluster.Region !== options.region) {
    throw new AppError(
      'conflict',
      `that cluster is region ${JSON.stringify(cluster.Region)}, this one ${JSON.stringify(options.region)}: its clients expect their region, so start these servers with region = ${JSON.stringify(cluster.Region)}`,
    );
  }
  const jobs = [];
  for (const job of objects.job) jobs.push(await importedJob(context, job, { isPacked: false }));
  const versions = [];
  for (const job of objects.version) versions.push(await importedJob(context, job, { isPacked: true }));
  const rootKeys = [];
  for (const key of objects.rootKey) {
    if (store.snapshot().get('rootKeys', key.KeyID)?.State === 'active')
      throw new AppError('conflict', `signing key ${key.KeyID} is this region's own`);
    rootKeys.push(await importedRootKey(context, key));
  }
  const sealing = { state: store.snapshot(), sealer: keyring };
  return {
    cluster,
    jobs,
    versions,
    rootKeys,
    variables: objects.variable.map((variable): VariableRow => {
      const { Items, Lock: _, ...row } = variable;
      const Sealed = keyring.seal(JSON.stringify(Items ?? {}), variablePurpose(variable));
      return { ...row, Sealed, Lock: null, LockDelayUntil: 0 };
    }),
    tokens: objects.token.map((token) => {
      if (!options.acl.readableSecrets) return tokenRowFromNomad(token);
      const purpose = tokenSecretPurpose(token.AccessorID);
      return { ...tokenRowFromNomad(token), SealedSecret: keyring.seal(token.SecretID, purpose) };
    }),
    authMethods: [...(withEncryptedSecrets({ authMethods: objects.authMethod }, sealing).authMethods ?? [])],
    nowNs: clock.nowNs(),
    nowIso: clock.nowIso(),
  };
}

/** Returns what submitting each running job again would report, such as settings that have no effect here. */
async function jobRemarks(context: ImportContext, tx: Tx, jobs: readonly Job[]): Promise<string[]> {
  const remarks: string[] = [];
  for (const job of jobs) {
    if (job.Stop || job.ParentID !== '') continue;
    const { errors, warnings } = await reviewStoredJob(context, tx, job);
    const name = `job ${job.Namespace}/${job.ID}`;
    remarks.push(
      ...errors.map(
        (text) =>
          `${name} keeps running, but must be fixed before it is submitted again, and may be unable to restart on a Serai client until then: ${text}`,
      ),
      ...warnings.map((text) => `${name}: ${text}`),
    );
  }
  return remarks;
}

/** Policy rules, in HCL or JSON, that grant more in Nomad 1.11, each with what is missing here. */
const narrowerRules: readonly (readonly [RegExp, string])[] = [
  [
    /operator"?[\s:=]*\{[^}]{0,200}policy"?\s*[=:]\s*"write"/,
    'operator "write" does not include snapshot-save and the keyring capabilities; add those that it needs',
  ],
];

/** Returns warnings about policies, tokens, auth methods and locks that will not work after the import. */
function remarksOn({ policy, token, authMethod, variable }: ImportedObjects): string[] {
  const unreadable = policy.flatMap(({ Name, Rules }) => {
    try {
      parsePolicy(Rules, { name: Name });
      return [];
    } catch (error) {
      const reason = AppError.from(error).message;
      return [`ACL policy "${Name}" is not understood, so tokens with it are denied everything: ${reason}`];
    }
  });
  const narrower = policy.flatMap(({ Name, Rules }) =>
    narrowerRules.flatMap(([pattern, difference]) =>
      pattern.test(Rules) ? [`ACL policy "${Name}" grants less than in Nomad 1.11: ${difference}`] : [],
    ),
  );
  const secretless = token.filter(({ SecretID }) => SecretID === '').length;
  const tokens =
    secretless === 0 ? [] : [`${secretless} ACL tokens came without their secrets and cannot be used`];
  const locks = variable.flatMap(({ Namespace, Path, Lock }) =>
    Lock ? [`the lock on variable ${Namespace}/${Path} is released: its holder must acquire it again`] : [],
  );
  const logins = authMethod.flatMap(({ Name, Config }) =>
    Config?.OIDCClientSecret === 'redacted'
      ? [
          `Nomad does not reveal the client secret of auth method "${Name}": logins with it fail until you set OIDCClientSecret again with "serai acl auth-method update -config"`,
        ]
      : [],
  );
  return [...unreadable, ...narrower, ...tokens, ...logins, ...authMethod.flatMap(unboundMethod), ...locks];
}

/** Nomad accepts JWT auth methods that allow any audience or issuer. Serai rejects every login with one. */
function unboundMethod({ Name, Type, Config }: ImportedObjects['authMethod'][number]): string[] {
  if (Type !== 'JWT') return [];
  const missing = [
    ...(Config?.BoundAudiences?.length ? [] : ['BoundAudiences']),
    ...(Config?.BoundIssuer?.length || Config?.OIDCDiscoveryURL ? [] : ['BoundIssuer']),
  ].join(' and ');
  if (missing === '') return [];
  return [
    `logins with auth method "${Name}" fail on Serai until you set ${missing} with "acl auth-method update -config", before or after the import`,
  ];
}

/** Converts a key of an imported Nomad cluster to a root key row. @throws AppError `invalid` */
async function importedRootKey(
  { keyring, random }: Pick<ImportContext, 'keyring' | 'random'>,
  { KeyID, Key, PublicKey }: ImportedRootKey,
): Promise<NewRootKey> {
  if (!PublicKey) return await keyring.adopt(KeyID, Buffer.from(Key, 'base64'));
  // A row needs private material. This one is never used, because the key is never active.
  const row = await keyring.adopt(KeyID, random.bytes(32));
  return { ...row, PublicKeys: [publicKeyOf(KeyID, PublicKey)] };
}

function publicKeyOf(id: string, jwk: object): NewRootKey['PublicKeys'][number] {
  try {
    const key = createPublicKey({ key: jwk as JsonWebKey, format: 'jwk' });
    const type = key.asymmetricKeyType;
    if (type !== 'rsa' && type !== 'ed25519') throw new Error(`its type is ${type}, not RSA or Ed25519`);
    return { id, algorithm: type === 'rsa' ? 'RS256' : 'EdDSA', jwk: key.export({ format: 'jwk' }) };
  } catch (error) {
    throw new AppError(
      'invalid',
      `signing key ${JSON.stringify(id)} is not usable: ${AppError.from(error).message}`,
    );
  }
}
