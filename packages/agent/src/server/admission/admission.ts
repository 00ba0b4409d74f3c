// SPDX-License-Identifier: MPL-2.0
// What a job goes through before it is stored: defaults, then every rule of `rules.ts`.

import type { Job } from '@serai/api';
import { AppError, runCooperatively, runToCompletion, type SlicedWork } from '#base';
import {
  canonicalizeInSlices,
  checkJobSize,
  formatErrors,
  groupCountError,
  type Validation,
  withImpliedConstraints,
} from '#model';
import type { StateReader } from '#state';
import type { VaultClusters } from '#vault';
import { withVaultIdentities } from '#vault';
import { anonymousId } from '../authz/caller.ts';
import type { CoreContext } from '../core/context.ts';
import type { Findings, Submitter } from './rule.ts';
import { admissionRules } from './rules.ts';
import { type VaultRights, vaultRightsOf } from './vault-rights.ts';

interface AdmissionContext extends Pick<CoreContext, 'store' | 'options' | 'log' | 'clock'> {
  readonly vaults: VaultClusters;
}

const somebody: Submitter = { accessorId: anonymousId, overrides: false };

/**
 * A job as a user wrote it, as it would be stored. Throws what is wrong with it.
 * @param namespace of the request
 */
export async function admitSpecification(
  context: AdmissionContext,
  submitted: Job,
  { namespace, submitter = somebody }: { readonly namespace: string; readonly submitter?: Submitter },
): Promise<{ job: Job; warnings: readonly string[] }> {
  const tooLong = groupCountError(submitted);
  if (tooLong !== undefined) throw new AppError('invalid', tooLong, { status: 500 });
  await runCooperatively(checkJobSize(submitted));
  const job = await completed(context, submitted);
  // What is authorized is the request's namespace: it must be the one that is written to.
  if (namespace !== job.Namespace) {
    throw new AppError(
      'invalid',
      `mismatched request namespace: the request is for ${JSON.stringify(namespace)}, the job for ${JSON.stringify(job.Namespace)}`,
    );
  }
  const verdict = await runCooperatively(
    askRules(context, job, await aboutSubmitted(context, { submitted, job, submitter })),
  );
  refuseWrong(verdict);
  return { job, warnings: verdict.warnings };
}

/** What is wrong with a job as it was sent. */
export async function checkJob(
  context: AdmissionContext,
  submitted: Job,
  submitter: Submitter = somebody,
): Promise<Validation> {
  const tooLong = groupCountError(submitted);
  if (tooLong !== undefined) return { errors: [tooLong], warnings: [] };
  await runCooperatively(checkJobSize(submitted));
  const job = await completed(context, submitted);
  return await runCooperatively(
    askRules(context, job, await aboutSubmitted(context, { submitted, job, submitter })),
  );
}

async function aboutSubmitted(
  { store, vaults }: AdmissionContext,
  of: { readonly submitted: Job; readonly job: Job; readonly submitter: Submitter },
): Promise<Asked> {
  const vaultRights = await vaultRightsOf(vaults, of.job, of.submitted.VaultToken);
  return { state: () => store.snapshot(), submitter: of.submitter, vaultRights };
}

/**
 * A job that a server makes of a stored one: its child, an earlier version, the same with another count. What the
 * cluster allows may have changed since that one came in. Part of an operation.
 * @param of `vaultRights`: where whoever asked for it must have the rights of the job in its vaults
 */
export function admitCopy(
  context: Omit<AdmissionContext, 'store'>,
  tx: StateReader,
  { job, ...about }: { readonly job: Job } & Omit<Asked, 'state' | 'copy'>,
): void {
  refuseWrong(runToCompletion(askRules(context, job, { ...about, state: () => tx, copy: true })));
}

/** What a user may leave out; secrets and fields that only servers set are dropped. */
export async function completed(
  context: Pick<AdmissionContext, 'store' | 'options' | 'vaults'>,
  submitted: Job,
): Promise<Job> {
  const job = await runCooperatively(
    canonicalizeInSlices(submitted, {
      region: context.options.region,
      namespace: 'default',
      nodePool:
        context.store.snapshot().namespace(submitted.Namespace)?.NodePoolConfiguration?.Default ?? 'default',
    }),
  );
  return withImpliedConstraints({ ...withLogins(context, job), ConsulToken: '', VaultToken: '' });
}

/** Its tasks log in to their vaults as these have it now, whatever was so when the job came in. */
export function withLogins({ vaults }: Pick<AdmissionContext, 'vaults'>, job: Job): Job {
  return withVaultIdentities(job, (name) => vaults.find(name));
}

interface Verdict extends Validation {
  /** Nomad answers with the error alone */
  readonly alone?: boolean;
}

interface Asked {
  readonly state: () => StateReader;
  readonly submitter: Submitter;
  readonly vaultRights?: VaultRights | undefined;
  readonly copy?: boolean;
}

/** Asks each rule about the state of that moment: a long check lets others write. */
function* askRules(
  { options, vaults, log, clock }: Omit<AdmissionContext, 'store'>,
  job: Job,
  { state, submitter, vaultRights, copy = false }: Asked,
): SlicedWork<Verdict> {
  const errors: string[] = [];
  const warnings: string[] = [];
  for (const rule of admissionRules) {
    if (copy && rule.once) continue;
    const asked = rule.check(job, {
      state: state(),
      options,
      submitter,
      vaults,
      vaultRights,
      nowMs: clock.nowMs(),
    });
    const found: Findings = isWork(asked) ? yield* asked : asked;
    warnings.push(...(found.warnings ?? []));
    if (!found.errors?.length) continue;
    log.debug('job not admitted', { job: job.ID, namespace: job.Namespace, rule: rule.name });
    if (rule.alone) return { errors: found.errors, warnings, alone: true };
    errors.push(...found.errors);
  }
  return { errors, warnings };
}

function isWork(asked: Findings | SlicedWork<Findings>): asked is SlicedWork<Findings> {
  return Symbol.iterator in asked;
}

function refuseWrong({ errors, alone = false }: Verdict): void {
  if (errors.length === 0) return;
  if (alone) throw new AppError('invalid', errors.join('; '));
  throw new AppError('invalid', formatErrors(errors), { status: 500 });
}
