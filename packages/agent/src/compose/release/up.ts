// SPDX-License-Identifier: MPL-2.0
// `compose up`: inspects a project, plans its release, checks that no data is at stake, builds, and applies the plan.

import { allowListAttribute, IngressSettings, make, type Operation, routes, unlessStatus } from '@serai/api';
import { isGitSource, tasksOf } from '#model';
import type { ComposeProject } from '../convert/convert.ts';
import { checkNoErrors, type Finding, findingsOf, rankedFindings } from '../convert/findings.ts';
import { localCertificatesNote } from '../convert/traefik.ts';
import { readLocalDockerSettings } from '../docker/local-settings.ts';
import { applyRelease, checkAdmission, type ReleaseOutcome } from './apply.ts';

import { saveBuildArgs, withSavedBuildArgs } from './checkout.ts';
import { checkJobType, checkProjectData } from './data-checks.ts';
import { checkSameProject, type UpRequest } from './existing-project.ts';
import { exposureChanges } from './exposure.ts';
import { checkBindAddress, checkDockerFirewall, hostSettingNotes } from './host-settings.ts';
import { chooseImageSources, type ImageSources, isPullRequested } from './image-sources.ts';
import { type Inspection, inspectProject } from './inspect.ts';
import { findLocalData } from './local-data.ts';
import { localImages } from './local-images.ts';
import { emptiedSecrets, otherFiles, type ReleaseLoss, removedServices } from './losses.ts';
import { filesOmittedByMigration } from './migration-changes.ts';
import { readableNodes } from './nodes.ts';
import { renamedProjectNotes } from './other-jobs.ts';
import { convertRelease, planRelease, type ReleasePlan } from './plan.ts';
import { checkImagePlatforms, type PushSession, pushProject } from './push.ts';
import { replaceableValues } from './secrets.ts';
import { narrowedPlan, releasedPart } from './selection.ts';
import type { ComposeSession } from './session.ts';
import { replacedCopies } from './uploads.ts';
import { writtenDataLeftBehind } from './volumes.ts';
import { checkWritableLayers } from './writable-layer.ts';

/** A session for `compose up`. */
export interface UpSession extends PushSession {
  /** Receives all findings before anything is built or changed. */
  readonly report: (findings: readonly Finding[]) => void;
  /** Receives what the release would lose, before anything is built or changed. Throws unless that is accepted. */
  readonly confirm: (losses: readonly ReleaseLoss[]) => Promise<void>;
}

/** Plans a release of the services that its request selects. */
export const planSelected: typeof planRelease = (inspection, converted) =>
  narrowedPlan(planRelease(inspection, converted), inspection, inspection.request.selection);

/** Chooses where each released service's image comes from. A service after `compose pull` is treated as with `-pull`. */
async function imageSourcesOf(
  session: ComposeSession,
  found: Inspection,
  plan: ReleasePlan,
): Promise<ImageSources> {
  const job = releasedPart(plan);
  const local = localImages(session);
  const byPull = Map.groupBy(
    job.TaskGroups ?? [],
    ({ Tasks }) =>
      found.request.pull || (Tasks ?? []).some(({ Name }) => isPullRequested(found.record, Name)),
  );
  const sources = [];
  for (const [pull, TaskGroups] of byPull) {
    const inspection = { ...found, request: { ...found.request, pull } };
    sources.push(...(await chooseImageSources(inspection, { ...plan, job: { ...job, TaskGroups } }, local)));
  }
  return new Map(sources);
}

/** Plans and checks a release, and reports its findings. It builds and changes nothing. */
export async function draftRelease(session: UpSession, source: ComposeProject, request: UpRequest) {
  const inspected = await inspectProject(session, source, request);
  const whole = convertRelease(inspected);
  const first = planSelected(inspected, whole);
  checkNoErrors(first.findings);
  const found = { ...inspected, localData: await findLocalData(session, inspected, first.stack) };
  const converted = found.localData.length > 0 ? convertRelease(found) : whole;
  const inspection = { ...found, imageSources: await imageSourcesOf(session, found, first) };
  if (request.migrate && !inspection.isMigration)
    session.note('the project is already migrated, so this is an update');
  const draft = planSelected(inspection, converted);

  const findings = [...(await checkRelease(session, inspection, draft)), ...draft.findings];
  session.report(rankedFindings(await findingsForIngress(session, findings)));
  await checkAdmission(session, inspection, draft);
  // A one-off run changes nothing of the project.
  if (request.selection?.keeps !== 'none') await reviewChange(session, inspection, draft);
  return { inspection, draft };
}

/** Reports how a release changes routes, ports and the commit, and asks to confirm what it would remove or leave behind. */
async function reviewChange(session: UpSession, inspection: Inspection, { job, stack, items }: ReleasePlan) {
  const { job: previous, record, request } = inspection;
  const settings =
    previous && (await unlessStatus([403, 404], session.client.value(routes.ingress.settings, {})));
  const running = record?.Releases?.find((each) => each.Number === record.Release);
  const notes = [
    ...exposureChanges(previous, job, settings ?? make(IngressSettings, {})),
    ...(await request.commitWarnings(running?.Commit ?? '')),
  ];
  session.report(findingsOf('risk', notes));

  const volumes = { used: stack.hostVolumes, existing: inspection.namespaceVolumes };
  const renamed = previous ? [] : await renamedProjectNotes(session, job.ID, volumes);
  await session.confirm([
    ...otherFiles(record?.Files ?? undefined, request.files, isGitSource(inspection.source.checkout)),
    ...(request.isFirstFromGit ? await replacedCopies(stack.uploads) : []),
    ...removedServices(previous, job),
    ...emptiedSecrets(
      previous,
      { job, items, emptySecrets: stack.emptySecrets },
      replaceableValues(inspection),
    ),
    ...(await writtenDataLeftBehind(session, inspection, job)),
    ...renamed.map((text): ReleaseLoss => ({ text, flag: '-yes' })),
  ]);
}

/** Plans and checks a release, builds and pushes its images and files, and returns the plan that refers to them. */
export async function prepareRelease(session: UpSession, source: ComposeProject, request: UpRequest) {
  const { inspection, draft } = await draftRelease(session, source, request);
  if (request.build) await saveBuildArgs(session, source, draft.stack.builds, {});
  const builds = await withSavedBuildArgs(session, source, draft.stack.builds);
  const pushed = await pushProject(session, { ...draft.stack, builds }, inspection);
  const hasPushed = pushed.images.size + pushed.files.size > 0;
  return {
    inspection,
    pushed,
    plan: hasPushed ? planSelected(inspection, convertRelease(inspection, pushed)) : draft,
  };
}

/** Builds and submits a release. If it can't be placed, tries again with old instances stopped first. */
export async function composeUp(
  session: UpSession,
  source: ComposeProject,
  request: UpRequest,
): Promise<{
  readonly plan: ReleasePlan;
  readonly outcome: ReleaseOutcome;
}> {
  const { inspection, pushed, plan } = await prepareRelease(session, source, request);
  const outcome = await applyRelease(session, inspection, plan);

  const unplaced = Object.entries('unplaced' in outcome ? outcome.unplaced : {});
  const stopsFirst = unplaced.flatMap(([name, { Surge, NodesExhausted, QuotaExhausted }]) =>
    Surge && (NodesExhausted > 0 || QuotaExhausted?.length) ? name : [],
  );
  const stopFirstPlan =
    stopsFirst.length > 0
      ? planSelected(inspection, convertRelease({ ...inspection, stopsFirst }, pushed))
      : plan;
  if (stopFirstPlan.hcl === plan.hcl) return { plan, outcome };
  session.note(
    `${stopsFirst.join(', ')}: stops before it is replaced, since the nodes or the quota have no capacity for a second instance`,
  );
  return { plan: stopFirstPlan, outcome: await applyRelease(session, inspection, stopFirstPlan) };
}

/** Compares a plan with what Docker and other jobs do with the project's data. Throws if any could be lost. */
async function checkRelease(
  session: ComposeSession,
  inspection: Inspection,
  { stack, job }: ReleasePlan,
): Promise<Finding[]> {
  const { local, request, isMigration } = inspection;
  checkSameProject(request, inspection.job, job);
  if (inspection.job?.Type !== 'batch') checkJobType(inspection.job, job);
  await checkImagePlatforms(session, stack);

  const groups = job.TaskGroups ?? [];
  const settings = local && (await readLocalDockerSettings(session.env));
  checkBindAddress(stack.withoutPortAddress, settings?.bindAddress);
  // A running job has published its ports already, and must remain updatable.
  if (!inspection.job || inspection.job.Stop)
    await checkDockerFirewall(groups, settings?.firewall, () => haveAllowLists(session).catch(() => false));

  const migrated = isMigration ? (local?.containers ?? []) : [];
  const risks = [
    ...filesOmittedByMigration(migrated, 1 + (inspection.source.overrides?.length ?? 0)),
    ...(await checkProjectData(session, inspection, { stack, job })),
    ...(local ? await checkWritableLayers(migrated, tasksOf(job), (each) => local.writtenPaths(each)) : []),
  ];
  const notes = settings ? hostSettingNotes(groups, settings, stack.environments) : [];
  return [...findingsOf('risk', risks), ...findingsOf('difference', notes)];
}

/** Whether every ready node limits who reaches published ports. */
async function haveAllowLists(session: ComposeSession): Promise<boolean> {
  const { client } = session;
  const ready = ((await readableNodes(session)) ?? []).filter(({ Status }) => Status === 'ready');
  for (const { ID: id } of ready) {
    const node = await client.value(routes.nodes.get, { params: { id } });
    if (node.Attributes?.[allowListAttribute] !== 'true') return false;
  }
  return ready.length > 0;
}

/** Returns where a running project is reached: its URLs at the ingress, its published ports, and which of those a release has found closed. */
export async function composeAddresses(
  { client }: ComposeSession,
  id: string,
  started: Pick<Operation, 'ModifyIndex'>,
): Promise<string[]> {
  const { URLs, Services } = await client.value(routes.project.get, { params: { id } });
  const ports = Services?.flatMap(
    ({ Name, Addresses }) => Addresses?.map((each) => `${each} (${Name})`) ?? [],
  );
  const closed = (Services ?? [])
    .flatMap(({ ClosedPorts }) => ClosedPorts ?? [])
    .flatMap(({ Text, CreateIndex }) => (CreateIndex > started.ModifyIndex ? Text : []));
  return [...(URLs ?? []), ...(ports ?? []), ...new Set(closed)];
}

/** Drops the note about local certificates from a release's findings if the ingress is known to use an ACME CA. */
export async function findingsForIngress(
  { client }: ComposeSession,
  findings: readonly Finding[],
): Promise<readonly Finding[]> {
  const others = findings.filter(({ text }) => text !== localCertificatesNote);
  if (others.length === findings.length) return findings;
  const settings = await unlessStatus([403, 404], client.value(routes.ingress.settings, {}));
  return settings?.ACMEDirectory ? others : findings;
}
