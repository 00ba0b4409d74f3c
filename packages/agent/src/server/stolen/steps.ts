// SPDX-License-Identifier: MPL-2.0
// The steps that lock out a stolen machine. Each can be repeated after an interruption.

import { AppError, must, poll } from '#base';
import { hasReason } from '#rpc';
import {
  activeCa,
  type CertSubjectRow,
  deleteReferenced,
  machineTokenId,
  operatorToken,
  rootKeys,
  type StateReader,
  type Theft,
  trustedRoots,
} from '#state';
import { dropIngressKeys } from '../ingress/certificates.ts';
import { sealingKeyAdvice } from '../keyring/sealing-key-advice.ts';
import { stolenCommand } from '../keyring/unfinished-lockouts.ts';
import { withdrawIdentities } from '../keyring/withdrawal.ts';
import { updateMeshAuthority } from '../mesh/authority.ts';
import type { OperationKind, OperationRun } from '../operations/kind.ts';
import { vaultKeysStep, vaultTokensStep } from '../operations/vault-steps.ts';
import { revokeCertificates } from '../pki/endpoints/ca-endpoints.ts';
import { requirePki } from '../pki/endpoints/require-pki.ts';
import { subjectsOnOldRoots } from '../pki/rotation.ts';
import type { StolenContext } from './context.ts';
import { addSealingKey, replaceGossipKey } from './server-keys.ts';

interface LockoutArgs {
  /** `<role>/<ID>` */
  readonly Holder: string;
  readonly Reason: string;
  /** The accessor ID of the starter's token, which is never deleted. */
  readonly Spared: string;
}

interface LockoutData {
  /** The root CA that is to be replaced. */
  readonly OldRootID: string;
}

type Run = OperationRun<StolenContext, LockoutArgs, LockoutData>;

/** The machine and the operation that a step works on. */
export interface StepInput {
  readonly holder: CertSubjectRow;
  readonly theft: Theft;
  readonly run: Run;
  readonly signal: AbortSignal;
}

/** A step may leave the operator something to do. */
type Outcome = { readonly remaining?: readonly string[] };

/** Milliseconds for which running agents are awaited to renew their certificates. Then the lockout fails. */
const agentRenewalMs = 900_000;
/** Milliseconds that a CLI which follows the lockout has to renew its certificate. */
const cliRenewalMs = 20_000;

interface Step {
  readonly description: string;
  readonly run: (context: StolenContext, input: StepInput) => Promise<Outcome>;
}

async function deleteStoredTokens(
  { store, writes }: StolenContext,
  { holder, run }: StepInput,
): Promise<Outcome> {
  const state = store.snapshot();
  const first = operatorToken(state, holder);
  if (first === run.args.Spared)
    throw new AppError(
      'conflict',
      'your token is the one that operator-token held on that machine. Create another with "serai acl token create -type=management", and run this command again with it in NOMAD_TOKEN',
    );
  const ofSources = [...state.list('gitSources')].map(({ AccessorID }) => AccessorID);
  const ids = [machineTokenId(holder.Holder), ...(first ? [first] : []), ...ofSources];
  await writes.write('delete ACL tokens', (tx) => {
    for (const name of ids) deleteReferenced(tx, { kind: 'token', name });
  });
  return {
    remaining: ids.map(
      (id) => `review the tokens that derive from the deleted one: serai operator impact -delete=token/${id}`,
    ),
  };
}

async function finishCaRotation(context: StolenContext, { run, signal }: StepInput): Promise<Outcome> {
  const { store, clock } = context;
  const onOldRoots = (): string[] => subjectsOnOldRoots(store.snapshot(), clock.nowMs());
  const isRunning = (id: string): boolean =>
    id.startsWith('server/') || store.snapshot().node(id.slice('client/'.length))?.Status === 'ready';
  const renewal = (forMs: number, isAwaited: (id: string) => boolean) =>
    poll({ clock, signal }, { everyMs: 1_000, forMs }, async () => !onOldRoots().some(isAwaited));
  await run.waitFor(
    'agents to renew their certificates, within ten minutes',
    Promise.all([renewal(agentRenewalMs, isRunning), renewal(cliRenewalMs, (id) => id.startsWith('cli/'))]),
  );
  signal.throwIfAborted();
  if (trustedRoots(store.snapshot()).length < 2) return {};
  const behind = onOldRoots();
  const late = behind.find(isRunning);
  if (late) throw new AppError('conflict', `${late} has not renewed its certificate: start it, or remove it`);
  await requirePki(context).rotation.finish(true);
  return {
    remaining: behind.map((id) =>
      id.startsWith('cli/')
        ? `${id} missed the new CA, and would give its token to the stolen server: delete its token and invite it again`
        : `${id} missed the new CA: if you need it, join it again`,
    ),
  };
}

/** The steps, by the names that a `Theft` stores. */
export const steps: Readonly<Record<string, Step>> = {
  revoke: {
    description:
      'Revoke its certificates and the join tokens that it may have used, and reschedule its allocations',
    run: async (context, { holder, theft, run }) => {
      await context.writes.write('delete join tokens', (tx) => {
        for (const { ID, Role, CreateIndex } of [...tx.list('joinTokens')])
          if (Role === holder.Role && CreateIndex < holder.CreateIndex) tx.delete('joinTokens', ID);
      });
      for (const Holder of new Set([holder.ID, ...(theft.NodeID === '' ? [] : [`client/${theft.NodeID}`])]))
        await revokeCertificates(context, { Serial: '', NodeID: '', Holder, Reason: run.args.Reason });
      return {};
    },
  },
  tokens: {
    description: 'Delete the ACL tokens that it stored: its own and those of Git sources',
    run: deleteStoredTokens,
  },
  gossip: {
    description: 'Replace the gossip key, over mTLS',
    run: async (context, { holder, signal }) => {
      const membership = context.gossip?.membership;
      try {
        await replaceGossipKey(context, signal);
      } catch (error) {
        const { code, message } = AppError.from(error);
        if (code !== 'unsupported') throw error;
        return { remaining: [`replace the gossip key by hand, because ${message}`] };
      }
      for (const { name, tags } of membership?.members() ?? [])
        if (tags['id'] === holder.Holder) await membership?.forceLeave(name, { prune: true });
      return {};
    },
  },
  sealing: {
    description: 'Replace the sealing key on all servers',
    run: async (context, { signal }) => {
      const { wrapping } = context.keyring.options;
      if (wrapping.kind === 'given')
        return { remaining: [`replace the sealing key: ${sealingKeyAdvice(wrapping)}`] };
      const byHand = {
        remaining: [
          'replace SERAI_SEALING_KEY, its systemd credential or the transit token on the servers, then: serai operator root keyring rotate -full',
        ],
      };
      if (wrapping.kind !== 'file') return byHand;
      try {
        await addSealingKey(context, signal);
      } catch (error) {
        if (hasReason(error, 'sealing-key-external')) return byHand;
        throw error;
      }
      return { remaining: ["back up a server's new server/pki/sealing.key: later snapshots need it"] };
    },
  },
  identity: {
    description: 'Replace the key that signs workload identities. Running tasks get new ones',
    run: async (context, { holder }) => {
      await withdrawIdentities(context, { isKeyStolen: holder.Role === 'server' });
      return {};
    },
  },
  mesh: {
    description: 'Replace the mesh CA, which closes all mesh connections',
    run: async (context) => {
      await updateMeshAuthority(context, { Rotate: true, Force: true, LeafTTL: 0 });
      return {};
    },
  },
  ingress: {
    description: "Replace the ingress's keys and its local CA",
    run: async ({ writes }) => {
      await writes.write('schedule ingress renewal', dropIngressKeys);
      return {
        remaining: [
          'where you trust the ingress\'s local CA, replace it with the output of "serai ingress ca"',
        ],
      };
    },
  },
  ca: {
    description: 'Create a new root CA',
    run: async (context, { run }) => {
      const active = activeCa(context.store.snapshot(), 'root')?.ID ?? '';
      const { OldRootID = active } = run.stored().Data;
      await run.save(() => ({ OldRootID }));
      if (active === OldRootID) await requirePki(context).rotation.begin();
      return {};
    },
  },
  vault: {
    description: vaultKeysStep.description,
    run: async (_, { run }) => {
      await vaultKeysStep.run(run);
      return {};
    },
  },
  oldKeys: {
    description: "Remove the old root keys. A running task's NOMAD_TOKEN stops working until it restarts",
    run: async ({ store, keyring }) => {
      await keyring.maintain();
      for (const { KeyID, Withdrawn } of rootKeys(store.snapshot()))
        if (Withdrawn) await keyring.remove(KeyID, { force: true });
      return {
        remaining: ['restart the tasks that use their workload identity as a token: serai job restart <job>'],
      };
    },
  },
  oldRoot: {
    description: 'Remove the old root CA. Clients that are down, and other CLI contexts, must join again',
    run: finishCaRotation,
  },
};

/** Takes a step unless it is done. The machine's row keeps that, for a later operation and for a leader that runs none. */
async function take(name: string, run: Run): Promise<void> {
  const read = (state: StateReader): Pick<StepInput, 'holder' | 'theft'> => {
    const holder = must(state.get('pkiHolders', run.args.Holder), 'stolen machine');
    return { holder, theft: must(holder.Theft, 'report of the theft') };
  };
  const machine = read(run.context.store.snapshot());
  if (!machine.theft.Steps.includes(name)) return;
  if (machine.theft.MissingHistory) await run.log(machine.theft.MissingHistory);
  const { remaining = [] } = await must(steps[name], 'step').run(run.context, {
    ...machine,
    run,
    signal: run.signal,
  });
  if (machine.theft.Steps.length === 1)
    await run.log(`This lists the secrets that you have to replace: ${stolenCommand(run.args.Holder)}`);
  await run.save((tx) => {
    const { holder, theft } = read(tx);
    const next = {
      ...theft,
      Steps: theft.Steps.filter((each) => each !== name),
      Done: [...(theft.Done ?? []), name],
      Remaining: [...remaining, ...theft.Remaining],
    };
    tx.put('pkiHolders', { ...holder, Theft: next, ModifyIndex: tx.index });
    return undefined;
  });
}

/** The steps that need Vault, to which the servers log in with an old key. */
const vaultSteps = ['vault', 'oldKeys'];

/** A Vault that is sealed or unreachable must not keep stolen keys trusted here, so its steps then come after that. */
async function takeInTurn(name: string, run: Run): Promise<void> {
  const pending = run.context.store.snapshot().get('pkiHolders', run.args.Holder)?.Theft?.Steps ?? [];
  if (name === 'oldKeys' && pending.includes('vault'))
    return await run.save((tx) => {
      for (const key of rootKeys(tx))
        if (key.Withdrawn) tx.put('rootKeys', { ...key, Rejected: true, ModifyIndex: tx.index });
      return undefined;
    });
  try {
    await take(name, run);
  } catch (error) {
    if (name !== 'vault' || !pending.includes('oldRoot')) throw error;
    await run.warn(`${AppError.from(error).message}. That is tried again at the end`);
  }
  if (name === 'oldRoot') for (const deferred of vaultSteps) await take(deferred, run);
}

/** The operation that locks out a stolen machine. */
export const machineLockoutKind: OperationKind<StolenContext, LockoutArgs, LockoutData> = {
  name: 'machine-lockout',
  permissions: () => ({ read: 'operator:read', write: 'management' }),
  lockoutCommand: ({ Holder }) => stolenCommand(Holder),
  outlivesSnapshotRestore: true,
  steps: {
    ...Object.fromEntries(
      Object.entries(steps).map(([name, step]) => [
        name,
        { description: step.description, run: (run: Run) => takeInTurn(name, run) },
      ]),
    ),
    vaultTokens: vaultTokensStep,
  },
};
