// SPDX-License-Identifier: MPL-2.0
// Writes the keys, services, intentions and ACLs of the Consul beside an imported Nomad cluster into the catalog.

import { MeshIntention, make } from '@serai/api';
import { AppError } from '#base';
import { intentionBetween, parseMeshIdentity } from '#mesh';
import {
  type CatalogTokenRow,
  catalogGrant,
  intentionOfPair,
  putCatalogGrant,
  putCatalogToken,
  putIntention,
  putQuery,
  registerInCatalog,
  secretHash,
  setKey,
  type Tx,
} from '#state';
import { secretPurpose } from '../consul/acl/token-writes.ts';
import { checkAuthMethod, checkBindingRule, checkPolicy, checkRole } from '../consul/acl/validate.ts';
import type { ImportContext } from './context.ts';
import type { ImportedObjects } from './read-bundle.ts';

type Context = Pick<ImportContext, 'clock' | 'random' | 'options' | 'keyring'>;

/**
 * Writes the objects of an imported Consul in a transaction, after the namespaces. Returns remarks on those that were
 * left out.
 * @throws AppError for one that is invalid or would overwrite another, unless omitting it can only deny access
 */
export function putImportedCatalog(tx: Tx, of: ImportedObjects, context: Context): string[] {
  const nowMs = context.clock.nowMs();
  for (const pair of of.consulKey) {
    const known = tx.get('kvPairs', pair.Key);
    if (known && known.Value !== (pair.Value || null))
      throw new AppError(
        'conflict',
        `key ${JSON.stringify(pair.Key)} has another value in this region: delete it here`,
      );
    setKey(tx, pair);
  }
  for (const { Node: node, Service: service, Checks } of of.consulService)
    naming(`service "${service.Service}"`, () =>
      registerInCatalog(tx, { node, service, checks: Checks ?? [], skipNodeUpdate: true }, { nowMs }),
    );
  for (const query of of.consulQuery) naming(`prepared query "${query.Name}"`, () => putQuery(tx, query));
  putIntentions(tx, of, context);
  putAcls(tx, of, context);
  return putLogins(tx, of);
}

function naming(what: string, work: () => void): void {
  try {
    work();
  } catch (error) {
    if (!(error instanceof AppError)) throw error;
    throw new AppError(error.code, `Consul's ${what} cannot be imported: ${error.message}`, { cause: error });
  }
}

function putIntentions(tx: Tx, of: ImportedObjects, { clock, random }: Context): void {
  const parse = (namespace: string, name: string) =>
    parseMeshIdentity(`${namespace}/${name}`, 'default', { wildcards: true });
  for (const {
    SourceNS,
    SourceName,
    DestinationNS,
    DestinationName,
    Action,
    Description,
    Meta,
  } of of.consulIntention)
    naming(`intention ${SourceName} => ${DestinationName}`, () => {
      if (Action !== 'allow' && Action !== 'deny')
        throw new AppError('invalid', 'its action is not allow or deny');
      const pair = intentionBetween(parse(SourceNS, SourceName), parse(DestinationNS, DestinationName));
      const row = make(MeshIntention, {
        ...pair,
        ID: random.uuid(),
        Action,
        Description,
        Meta,
        UpdatedAt: clock.nowIso(),
      });
      if (intentionOfPair(tx, row)?.Action !== Action) putIntention(tx, row);
    });
}

function putAcls(tx: Tx, of: ImportedObjects, { clock, options, keyring }: Context): void {
  for (const Value of of.consulPolicy)
    naming(`policy "${Value.Name}"`, () => {
      checkPolicy(tx, Value);
      putCatalogGrant(tx, { Kind: 'policy', ID: Value.ID, Name: Value.Name, Value });
    });
  for (const Value of of.consulRole)
    naming(`role "${Value.Name}"`, () => {
      checkRole(tx, Value);
      putCatalogGrant(tx, { Kind: 'role', ID: Value.ID, Name: Value.Name, Value });
    });
  for (const { SecretID, ...token } of of.consulToken)
    naming(`token ${token.AccessorID}`, () => {
      if (SecretID === '' || SecretID === '<hidden>')
        throw new AppError('invalid', 'it came without its secret');
      const sealed = options.acl.readableSecrets && {
        SealedSecret: keyring.seal(SecretID, secretPurpose(token.AccessorID)),
      };
      const row: CatalogTokenRow = { ...token, SecretHash: secretHash(SecretID), ...sealed };
      putCatalogToken(tx, row, clock.nowMs());
    });
  // Otherwise anyone could bootstrap a management token where the region has no ACLs.
  if (of.consulToken.length === 0 || catalogGrant(tx, 'bootstrap', '')) return;
  const Value = { ResetIndex: tx.index, Authorized: true };
  tx.put('catalogGrants', { Kind: 'bootstrap', ID: '', Name: '', Value });
}

function putLogins(tx: Tx, of: ImportedObjects): string[] {
  const remarks: string[] = [];
  const attempt = (what: string, work: () => void): void => {
    try {
      work();
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      remarks.push(`Consul's ${what} is left out: ${error.message}`);
    }
  };
  for (const Value of of.consulAuthMethod) {
    if (catalogGrant(tx, 'auth-method', Value.Name))
      throw new AppError(
        'conflict',
        `the catalog already has an auth method "${Value.Name}": delete it here`,
      );
    attempt(`auth method "${Value.Name}"`, () => {
      checkAuthMethod(Value);
      putCatalogGrant(tx, { Kind: 'auth-method', ID: Value.Name, Name: '', Value });
    });
  }
  for (const Value of of.consulBindingRule)
    attempt(`binding rule ${Value.ID}`, () => {
      checkBindingRule(tx, Value);
      putCatalogGrant(tx, { Kind: 'binding-rule', ID: Value.ID, Name: '', Value });
    });
  return remarks;
}
