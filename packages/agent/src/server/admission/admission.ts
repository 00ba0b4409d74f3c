// SPDX-License-Identifier: MPL-2.0
// Job admission: applies defaults, then every rule in `rules.ts`, before a job is stored.

import type { Job } from '@serai/api';
import { refusedBy } from '#audit';
import { AppError, runCooperatively, runToCompletion, type SlicedWork } from '#base';
import { withMeshDefaults } from '#mesh';
import {
  canonicalizeInSlices,
  checkComposeDefaults,
  checkJobSize,
  composeDefaultsKey,
  formatErrors,
  groupCountError,
  isComposeJob,
  type JobValidation,
  withConsulIdentities,
  withCreatedVolumes,
  withImpliedConstraints,
  withoutComposeDefaults,
  withPinnedImages,
} from '#model';
import { findImage, type StateReader } from '#state';
import type { VaultClusters } from '#vault';
import { withVaultIdentities } from '#vault';
import { anonymousId } from '../authz/principal.ts';
import type { CoreContext } from '../core/context.ts';
import type { Keyring } from '../keyring/keyring.ts';
import { withConfinement } from './confinement.ts';
import { withProjectValues } from './project-jobs.ts';
import type { AdmissionResult, Submitter } from './rule.ts';
import { admissionRules } from './rules.ts';
import { storedJobOf } from './stored-tasks.ts';
import { lookUpVaultTokens, type VaultTokenLookups } from './vault-token-lookup.ts';

interface AdmissionContext extends Pick<CoreContext, 'options' | 'log' | 'clock'> {
  readonly store: Pick<CoreContext['store'], 'snapshot'>;
  readonly vaults: VaultClusters;
  readonly keyring?: Keyring;
}

const anonymousSubmitter: Submitter = { accessorId: anonymousId, overrides: false };

/**
 * Applies defaults and admission rules to a submitted job, and returns it as it would be stored. Throws if it is invalid.
 * @param namespace The namespace of the request.
 */
export async function admitSpecification(
  context: AdmissionContext,
  submitted: Job,
  {
    namespace,
    submitter = anonymousSubmitter,
  }: { readonly namespace: string; readonly submitter?: Submitter },
): Promise<{ job: Job; warnings: readonly string[] }> {
  const tooLong = groupCountError(submitted);
  if (tooLong !== undefined) throw new AppError('invalid', tooLong, { status: 500 });
  await runCooperatively(checkJobSize(submitted));
  const job = await withJobDefaults(context, submitted, submitter);
  // The request's namespace is the one that was authorized, so the job must be written there.
  if (namespace !== job.Namespace) {
    throw new AppError(
      'invalid',
      `mismatched request namespace: the request is for ${JSON.stringify(namespace)}, the job for ${JSON.stringify(job.Namespace)}`,
    );
  }
  const verdict = await runCooperatively(
    runRules(context, job, await aboutSubmitted(context, { submitted, job, submitter })),
  );
  throwIfRejected(verdict, job);
  return { job, warnings: verdict.warnings };
}

/** Runs the checks that a submitted job must pass before it is stored, and returns their errors and warnings. */
export async function checkJob(
  context: AdmissionContext,
  submitted: Job,
  submitter: Submitter = anonymousSubmitter,
): Promise<Omit<Verdict, 'standaloneError'>> {
  const tooLong = groupCountError(submitted);
  if (tooLong !== undefined) return { errors: [tooLong], warnings: [], deniedBy: [] };
  await runCooperatively(checkJobSize(submitted));
  const job = await withJobDefaults(context, submitted, submitter);
  const { errors, warnings, deniedBy } = await runCooperatively(
    runRules(context, job, await aboutSubmitted(context, { submitted, job, submitter })),
  );
  return { errors, warnings, deniedBy };
}

async function aboutSubmitted(
  { store, vaults }: AdmissionContext,
  of: { readonly submitted: Job; readonly job: Job; readonly submitter: Submitter },
): Promise<RuleInput> {
  const admitted = storedJobOf(store.snapshot(), of.job);
  const vaultLookups = await lookUpVaultTokens(vaults, of.job, { token: of.submitted.VaultToken, admitted });
  return { state: () => store.snapshot(), submitter: of.submitter, vaultLookups };
}

/**
 * Runs the admission rules on a job derived from a stored one: a child, a revert or a new count. Cluster policy may have
 * changed since the original was submitted. Runs inside a state operation and throws if the job is rejected.
 * Pass `vaultLookups` if the caller must hold the job's Vault policies.
 */
export function admitDerivedJob(
  context: Omit<AdmissionContext, 'store'>,
  tx: StateReader,
  { job, ...about }: { readonly job: Job } & Omit<RuleInput, 'state' | 'copy'>,
): void {
  throwIfRejected(runToCompletion(runRules(context, job, { ...about, state: () => tx, copy: true })), job);
}

/** Returns the errors and warnings that admission would have for a job that is already stored in `state`. */
export function reviewStoredJob(
  context: Omit<AdmissionContext, 'store'>,
  state: StateReader,
  job: Job,
): Promise<JobValidation> {
  return runCooperatively(runRules(context, job, { state: () => state, submitter: anonymousSubmitter }));
}

/**
 * Fills in a submitted job's defaults, confinement and implied constraints, pins its pushed images, and removes its
 * Consul and Vault tokens.
 */
export async function withJobDefaults(
  context: Pick<AdmissionContext, 'store' | 'options' | 'vaults'>,
  submitted: Job,
  submitter: Submitter = anonymousSubmitter,
): Promise<Job> {
  const job = await runCooperatively(
    canonicalizeInSlices(submitted, {
      region: context.options.region,
      namespace: 'default',
      nodePool:
        context.store.snapshot().namespace(submitted.Namespace)?.NodePoolConfiguration?.Default || 'default',
    }),
  );
  const state = context.store.snapshot();
  const pinned = withPinnedImages(job, (reference) => findImage(state, job.Namespace, reference));
  if (isComposeJob(job))
    checkComposeDefaults(
      `SERAI_COMPOSE_DEFAULTS (meta.${composeDefaultsKey})`,
      job.Meta?.[composeDefaultsKey],
    );
  const filled = withProjectValues(state, withCreatedVolumes(withoutComposeDefaults(pinned)));
  const complete = withImpliedConstraints({
    ...withVaultLogins(
      context,
      withConsulIdentities(withMeshDefaults(filled), context.options.consulIdentities),
    ),
    ConsulToken: '',
    VaultToken: '',
  });
  return withConfinement(state, complete, submitter);
}

/** Updates a job's Vault workload identities to match the servers' current Vault configuration. */
export function withVaultLogins({ vaults }: Pick<AdmissionContext, 'vaults'>, job: Job): Job {
  return withVaultIdentities(job, (name) => vaults.find(name));
}

interface Verdict extends JobValidation {
  /** Whether the errors are returned as a plain 400 response, as Nomad does. */
  readonly standaloneError?: boolean;
  /** The policies that refuse the job. */
  readonly deniedBy: readonly string[];
}

interface RuleInput {
  readonly state: () => StateReader;
  readonly submitter: Submitter;
  readonly vaultLookups?: VaultTokenLookups | undefined;
  readonly copy?: boolean;
}

/** Runs each rule against the latest state, since a long check yields to writes. */
function* runRules(
  { options, vaults, keyring, log, clock }: Omit<AdmissionContext, 'store'>,
  job: Job,
  { state, submitter, vaultLookups, copy = false }: RuleInput,
): SlicedWork<Verdict> {
  const errors: string[] = [];
  const warnings: string[] = [];
  const deniedBy: string[] = [];
  for (const rule of admissionRules) {
    if (copy && rule.skipForDerivedJobs) continue;
    const asked = rule.check(job, {
      state: state(),
      options,
      keyring,
      submitter,
      vaults,
      vaultLookups,
      nowMs: clock.nowMs(),
    });
    const found: AdmissionResult = isWork(asked) ? yield* asked : asked;
    warnings.push(...(found.warnings ?? []));
    if (!found.errors?.length) continue;
    log.debug('job not admitted', { job: job.ID, namespace: job.Namespace, rule: rule.name });
    deniedBy.push(...(found.deniedBy ?? []));
    if (rule.standaloneError) return { errors: found.errors, warnings, deniedBy, standaloneError: true };
    errors.push(...found.errors);
  }
  return { errors, warnings, deniedBy };
}

function isWork(asked: AdmissionResult | SlicedWork<AdmissionResult>): asked is SlicedWork<AdmissionResult> {
  return Symbol.iterator in asked;
}

function throwIfRejected({ errors, deniedBy, standaloneError = false }: Verdict, job: Job): void {
  if (errors.length === 0) return;
  const refusal =
    deniedBy.length > 0 ? refusedBy(deniedBy.join(', '), { object: job.ID, namespace: job.Namespace }) : {};
  if (standaloneError) throw new AppError('invalid', errors.join('; '), refusal);
  throw new AppError('invalid', formatErrors(errors), { ...refusal, status: 500 });
}
