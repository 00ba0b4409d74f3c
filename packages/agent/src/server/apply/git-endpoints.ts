// SPDX-License-Identifier: MPL-2.0
// GitSource.*: creating, reading, syncing and deleting Git sources.

import {
  ACL_DeleteTokens,
  ACL_UpsertTokens,
  ACLToken,
  GitCompose,
  GitSource,
  GitSource_Delete,
  GitSource_Get,
  GitSource_List,
  GitSource_Put,
  GitSource_Sync,
  type GitSourceSpec,
  make,
} from '@serai/api';
import { AppError, must } from '#base';
import { equalObjects } from '#model';
import {
  aclPolicy,
  aclToken,
  deleteGitSource,
  type GitSourceRow,
  gitOverride,
  gitSourceView,
  hasAppliedObjects,
  type StateReader,
  type Tx,
  withGitRetry,
} from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import { openGitSecrets, sealGitSecrets } from '../keyring/git-secrets.ts';
import type { ApplyContext } from './context.ts';
import {
  areServersUpgraded,
  checkGitSourceSpec,
  namesCompose,
  rejectPruning,
  requireUpgradedServers,
} from './git-settings.ts';
import { gitWebhookEndpoints } from './git-webhook.ts';
import { rejectInvalidObject } from './kind.ts';

/** Maximum number of Git sources in a region. */
const maxGitSources = 64;

const notFound = (name: string): AppError =>
  new AppError('not-found', `Git source ${JSON.stringify(name)} not found`);

/** Returns the RPC endpoints of Git sources. */
export function gitSourceEndpoints(context: ApplyContext): readonly Endpoint[] {
  const { store, writes } = context;
  const find = (name: string): GitSourceRow | undefined => store.snapshot().get('gitSources', name);
  const view = (row: GitSourceRow, guard: AccessGuard): GitSource =>
    gitSourceView(store.snapshot(), row, guard.has('read-logs', row.Namespace));
  return [
    ...gitWebhookEndpoints(context),
    endpoint(GitSource_List, (_, { guard }) => {
      const state = store.snapshot();
      return {
        Sources: [...state.list('gitSources')]
          .filter(guard.listFilter())
          .map((row) => gitSourceView(state, row)),
        ...queryMetaAt(state.index),
      };
    }),
    endpoint(GitSource_Get, ({ Name }, { guard }) => {
      const row = guard.ifVisible(find(Name));
      return { Source: row ? view(row, guard) : null, ...queryMetaAt(store.index) };
    }),
    endpoint(GitSource_Put, async (args) => ({ Index: await putSource(context, args) })),
    endpoint(GitSource_Delete, async ({ Name, AuthToken }) => {
      const row = find(Name);
      if (!row) throw notFound(Name);
      // A build needs the token to remove its job.
      await context.stopGitBuild(Name);
      // The token goes first, which also ends a sync in progress.
      await revoke(context, row.AccessorID, AuthToken);
      const { index } = await writes.write('delete Git source', (tx) => deleteGitSource(tx, row));
      return { Index: index };
    }),
    endpoint(GitSource_Sync, async ({ Name, Retry, Accept }, { guard, signal }) => {
      const before = guard.ifVisible(find(Name));
      if (!before) throw notFound(Name);
      if (before.Paused) throw new AppError('conflict', `Git source ${JSON.stringify(Name)} is paused`);
      if (Retry || Accept)
        await writes.write('retry Git commit', (tx) => retry(tx, Name, Accept, context.clock.nowIso()));
      await context.syncGitSource(Name, signal);
      const row = guard.ifVisible(find(Name));
      if (!row) throw notFound(Name);
      return { Source: view(row, guard), Index: store.index };
    }),
  ];
}

/** Queues a source's newest commit again if it has failed or is blocked, or if `accepted` names it and has losses to accept. */
function retry(tx: Tx, name: string, accepted: string | undefined, nowIso: string): void {
  const source = tx.get('gitSources', name);
  if (!source) throw notFound(name);
  const [newest] = source.Commits ?? [];
  if (!accepted) {
    if (newest?.State === 'failed' || newest?.State === 'blocked')
      tx.put('gitSources', withGitRetry(source, nowIso));
    return;
  }

  if (accepted.length < 7 || !newest?.Commit.startsWith(accepted))
    throw new AppError(
      'conflict',
      `${accepted} is not the newest commit of Git source "${name}": see "serai git status ${name}"`,
    );
  const override = newest.State === 'released' ? gitOverride(tx, source) : undefined;
  const losses = newest.State === 'blocked' ? (newest.Losses ?? []) : override ? [override] : [];
  if (losses.length === 0) throw new AppError('conflict', `commit ${accepted} has nothing to accept`);
  tx.put('gitSources', withGitRetry(source, nowIso, losses));
}

/** Returns what a Compose project's release depends on, besides its commit and values. */
const releaseSettings = ({ Path, AccessorID, Compose }: GitSourceRow): string =>
  JSON.stringify([
    Path,
    AccessorID,
    Object.entries(Compose ?? {})
      .filter(([, value]) => value?.length)
      .sort(),
  ]);

/** Until all servers are upgraded, a new source applies only job files. */
const newSource = (tx: Tx, Name: string): GitSource =>
  make(GitSource, {
    Name,
    CreateIndex: tx.index,
    ...(areServersUpgraded(tx) && { Compose: make(GitCompose, {}) }),
  });

/** Forgets a source's commits and detected Compose project if its URL, branch or path changes before its first release. */
function resetIfRetargeted(source: GitSourceRow, { URL, Branch, Path }: GitSourceSpec): GitSourceRow {
  const { Commits, Project: _project, KnownRelease: _known, ...rest } = source;
  const isSame = URL === source.URL && Branch === source.Branch && Path === source.Path;
  return isSame || source.KnownRelease || Commits?.some(({ OperationID }) => OperationID) ? source : rest;
}

function checkComposeSource(state: StateReader, before: GitSourceRow | undefined): void {
  requireUpgradedServers(state, 'a Compose project');
  if (before && hasAppliedObjects(state, before))
    rejectInvalidObject(['this source applies job files: create another one for the Compose project']);
}

async function putSource(
  context: ApplyContext,
  { Name, Source, AuthToken }: Args<typeof GitSource_Put>,
): Promise<number> {
  const { store, writes, keyring, options } = context;
  const spec = checkGitSourceSpec(Name, Source, options.acl.enabled);
  const before = replacedSource(store.snapshot(), Name, spec);
  if (namesCompose(spec) || before?.Commits?.length) rejectPruning(spec);
  if (namesCompose(spec)) checkComposeSource(store.snapshot(), before);
  const old = before && openGitSecrets(keyring, before);
  const known = before && aclToken(store.snapshot(), before.AccessorID);
  const keepsToken =
    known && equalObjects(known.Policies, spec.Policies) && (known.Type === 'management') === spec.Management;
  const token = keepsToken
    ? { AccessorID: known.AccessorID, SecretID: old?.Token ?? '' }
    : await createToken(context, { Name, Source: spec, AuthToken });
  // Credentials are never sent to another repository than the one that they were given for.
  const kept = before?.URL === spec.URL ? old : undefined;
  const { Password, SSHKey, ...settings } = spec;
  const secrets = {
    Password: Password || (kept?.Password ?? ''),
    SSHKey: SSHKey || (kept?.SSHKey ?? ''),
    Token: token.SecretID,
    Seed: old?.Seed || context.random.uuid(),
  };
  const { index } = await writes
    .write('put Git source', (tx) => {
      const stored = replacedSource(tx, Name, spec);
      // They may have been set since the source was read.
      const { Values, Webhook } = stored ? openGitSecrets(keyring, stored) : {};
      const row = {
        ...(stored ? resetIfRetargeted(stored, spec) : newSource(tx, Name)),
        ...settings,
        // Another branch need not descend from what was applied.
        ...((before?.URL !== spec.URL || before.Branch !== spec.Branch) && { AppliedCommit: '' }),
        AccessorID: token.AccessorID,
        Sealed: sealGitSecrets(keyring, Name, {
          ...secrets,
          ...(Values && { Values }),
          ...(Webhook && { Webhook }),
        }),
        ModifyIndex: tx.index,
      };
      const isSame = !stored || releaseSettings(stored) === releaseSettings(row);
      tx.put('gitSources', isSame ? row : withGitRetry(row, context.clock.nowIso()));
    })
    .catch(async (error: unknown) => {
      if (!keepsToken) await revoke(context, token.AccessorID, AuthToken);
      throw error;
    });
  if (before && !keepsToken) {
    await context.stopGitBuild(Name);
    await revoke(context, before.AccessorID, AuthToken);
  }
  return index;
}

/** Checks a source's settings against the state, and returns the source that they replace. */
function replacedSource(state: StateReader, name: string, spec: GitSourceSpec): GitSourceRow | undefined {
  const before = state.get('gitSources', name);
  if (spec.ModifyIndex !== (before?.ModifyIndex ?? 0))
    throw new AppError(
      'conflict',
      `Git source "${name}" ${spec.ModifyIndex === 0 ? 'already exists' : 'was changed meanwhile'}`,
    );
  if (!before && state.count('gitSources') >= maxGitSources)
    rejectInvalidObject([`a region has at most ${maxGitSources} Git sources`]);
  if (before && before.Namespace !== spec.Namespace)
    rejectInvalidObject(["a source's namespace cannot be changed"]);
  if (!before && !state.namespace(spec.Namespace))
    rejectInvalidObject([`namespace ${JSON.stringify(spec.Namespace)} does not exist`]);
  const { BuildNode = '' } = spec.Compose ?? {};
  const isNewNode = BuildNode !== '' && BuildNode !== before?.Compose?.BuildNode;
  if (isNewNode && !state.list('nodes').some(({ Name }) => Name === BuildNode))
    rejectInvalidObject([`no node has the name ${JSON.stringify(BuildNode)}: see "serai node status"`]);
  rejectInvalidObject(
    (spec.Policies ?? [])
      .filter((policy) => !aclPolicy(state, policy))
      .map((policy) => `policy ${JSON.stringify(policy)} does not exist`),
  );
  return before;
}

async function createToken(
  { options, self, stopping }: ApplyContext,
  {
    Name,
    Source: { Management, Policies },
    AuthToken,
  }: Pick<Args<typeof GitSource_Put>, 'Name' | 'Source' | 'AuthToken'>,
): Promise<Pick<ACLToken, 'AccessorID' | 'SecretID'>> {
  if (!options.acl.enabled) return { AccessorID: '', SecretID: '' };
  const Tokens = [
    make(ACLToken, { Name: `git:${Name}`, Type: Management ? 'management' : 'client', Policies }),
  ];
  const args = make(ACL_UpsertTokens.request, { Tokens, AuthToken, Region: options.region });
  return must((await self().call(ACL_UpsertTokens, args, { signal: stopping })).Tokens?.[0], 'the new token');
}

async function revoke(
  { options, store, self, stopping }: ApplyContext,
  id: string,
  AuthToken: string,
): Promise<void> {
  if (!aclToken(store.snapshot(), id)) return;
  const args = make(ACL_DeleteTokens.request, { AccessorIDs: [id], AuthToken, Region: options.region });
  await self().call(ACL_DeleteTokens, args, { signal: stopping });
}
