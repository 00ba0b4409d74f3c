// SPDX-License-Identifier: MPL-2.0
// Runs `compose up` for one commit of a Git source, until its release is submitted. Where that command would ask a
// person, this reports the question.

import { existsSync } from 'node:fs';
import { relative } from 'node:path';
import { ApiError, routes, unlessStatus } from '@serai/api';
import { AppError } from '#base';
import {
  buildOnNode,
  type ComposeProject,
  type ComposeSession,
  composeNames,
  composeUp,
  missingVariables,
  shownFindings,
  type UpRequest,
  type UpSession,
  withClusterValues,
} from '#compose';
import type { GitReleaseRefusal, GitReleaseReport, GitReleaseRequest } from '#model';
import { unplacedLines } from '../commands/compose/unplaced.ts';
import { readCheckout } from './read-checkout.ts';
import { ReleaseLog } from './release-log.ts';

/** The checkout, the connection with the source's token, and the channel to the leader. */
interface Surroundings extends Pick<ComposeSession, 'client' | 'address' | 'clock' | 'signal'> {
  readonly root: string;
  readonly report: (report: GitReleaseReport) => void;
}

type Session = Omit<UpSession, 'confirm'>;

/** Ends a release that can't continue without a person. */
class Blocked extends Error {
  readonly refusal: GitReleaseRefusal;

  constructor(details: Omit<GitReleaseRefusal, 'State'>) {
    super(details.Reason);
    this.refusal = { ...details, State: 'blocked' };
  }
}

/** Builds and submits a commit's release, or reports why not. Destructive effects (losses) block it until accepted. */
export async function releaseCommit(request: GitReleaseRequest, around: Surroundings): Promise<void> {
  const log = new ReleaseLog((text) => around.report({ kind: 'log', text }));
  // Redacts the token and the variables' values, except one that equals the Git source's name, which is no secret.
  log.conceal([request.token, ...Object.values(request.values).filter((value) => value !== request.source)]);
  log.line(`==> Reading commit ${request.commit.slice(0, 12)}`);
  try {
    const session = sessionOf(request, around, log);
    const { source, replacedValues } = await readWithValues(session, request, around, log);
    const confirm: UpSession['confirm'] = async (losses) => {
      const ofFiles = losses.map(({ text }) => text.replaceAll(`${around.root}/`, ''));
      const Losses = [...request.losses, ...replacedValues, ...ofFiles];
      if (Losses.some((text) => !request.accepted.includes(text)))
        throw new Blocked({ Losses, Reason: Losses.join('\n') });
    };
    const up = upRequestOf(request, source, around.root);
    const { plan, outcome } = await composeUp({ ...session, confirm }, source, up);
    if ('operation' in outcome) return session.step(`Releasing "${plan.job.ID}"`);

    const why = [`no node can run ${Object.keys(outcome.unplaced).join(', ')} now`];
    const lines = [...why, ...unplacedLines(outcome.unplaced, plan.spec), plan.requirements];
    throw new AppError('unavailable', lines.join('\n').trim());
  } catch (error) {
    log.flush();
    // A Blocked error needs no redaction: it has only names, which the job shows too.
    if (error instanceof Blocked) return around.report({ kind: 'refused', refusal: error.refusal });
    const refusal = failureOf(error);
    const Reason = log.redacted(refusal.Reason).replaceAll(`${around.root}/`, '');
    around.report({ kind: 'refused', refusal: { ...refusal, Reason } });
  }
}

/** An outage is no fault of the commit. */
function failureOf(error: unknown): GitReleaseRefusal {
  if (error instanceof ApiError)
    return {
      State: error.status >= 500 || error.status === 429 ? 'queued' : 'failed',
      Reason: error.text.trim(),
    };
  const { code, message } = AppError.from(error);
  return { State: code === 'unavailable' ? 'queued' : 'failed', Reason: message };
}

/**
 * Reads the project with the variable values that the cluster stores. `request.values` were set before the project
 * existed, and count until it stores its own. @throws Blocked if it uses a variable that has no value
 */
async function readWithValues(
  session: Session,
  request: GitReleaseRequest,
  { root, report }: Surroundings,
  log: ReleaseLog,
): Promise<{ readonly source: ComposeProject; readonly replacedValues: readonly string[] }> {
  const ofFiles = await readCheckout(root, request, {});
  const { job: id } = composeNames(ofFiles);
  const envNames = [...(request.compose.EnvFiles ?? []), ...Object.keys(ofFiles.variables ?? {})];
  report({ kind: 'project', id, envNames });
  if (!request.compose.EnvFiles?.length && existsSync(ofFiles.files?.absolute('.env') ?? ''))
    session.note('.env is not read: the values come from the cluster');

  const record = await unlessStatus([404], session.client.value(routes.project.get, { params: { id } }));
  const stored = new Set(record?.StoredValues?.map(({ Name }) => Name));
  const initial = Object.entries(request.values).filter(([name]) => !stored.has(name));
  // A conflict with an env file is rejected, because the next release would switch to the file's value.
  for (const [name, value] of initial)
    if ((ofFiles.variables?.[name] || value) !== value)
      throw new AppError(
        'conflict',
        `${name} was set in the cluster, and an env file has another value: remove that, or run "${session.suggested(`env unset ${name}`)}"`,
      );

  const read = initial.length > 0 ? await readCheckout(root, request, Object.fromEntries(initial)) : ofFiles;
  const source = await withClusterValues(session, read);
  // Redacts the values in the log, except one that equals the Git source's name, which is no secret.
  log.conceal(concealedValues(source).filter((value) => value !== request.source));
  const MissingValues = missingVariables(source);
  if (MissingValues.length === 0)
    return { source, replacedValues: replacedValues(request, envNames, stored) };
  throw new Blocked({ MissingValues, Reason: `the cluster has no value for ${MissingValues.join(', ')}` });
}

/**
 * Returns warnings for stored values that env files, which often hold development values, would newly replace. `envNames`
 * lists this commit's env files and their variables, and `knownEnvNames` those of the last release.
 */
function replacedValues(
  { compose, knownEnvNames }: GitReleaseRequest,
  envNames: readonly string[],
  stored: ReadonlySet<string>,
): string[] {
  const added = envNames.filter((name) => !knownEnvNames?.includes(name));
  const files = stored.size > 0 ? added.filter((name) => compose.EnvFiles?.includes(name)) : [];
  return [
    ...files.map((name) => `the values in ${name} would replace those that the cluster stores`),
    ...added
      .filter((name) => stored.has(name))
      .map((name) => `${name} would come from an env file instead of the cluster`),
  ];
}

function concealedValues({ cluster, variables }: ComposeProject): string[] {
  return Object.entries({ ...cluster?.values, ...variables }).flatMap(([name, value = '']) =>
    /^(PWD|COMPOSE_\w+)$/.test(name) ? [] : value,
  );
}

const upRequestOf = (
  { compose, commit, knownEnvNames }: GitReleaseRequest,
  { paths, files }: ComposeProject,
  root: string,
): UpRequest => ({
  profiles: compose.Profiles ?? [],
  envFiles: compose.EnvFiles ?? [],
  isNamed: compose.ProjectName !== '',
  files: paths && { ...paths, Directory: relative(root, files?.absolute('.') ?? root) || '.' },
  commit,
  // The branch decides which commit runs, also after a force push.
  commitWarnings: async () => [],
  hostname: '',
  volumes: '',
  ingress: undefined,
  swarm: undefined,
  build: undefined,
  migrate: false,
  pull: false,
  sharesData: false,
  allowEgress: false,
  isFirstFromGit: knownEnvNames === null,
});

/** Returns a `compose up` session without a terminal: output goes to the release log, and builds run on the build node. */
function sessionOf(request: GitReleaseRequest, around: Surroundings, log: ReleaseLog): Session {
  const { namespace, compose, source } = request;
  const { root, client, address, clock, signal } = around;
  const session: Session = {
    client,
    address,
    clock,
    signal,
    namespace,
    cwd: root,
    env: process.env,
    suggested: (words) => `serai compose ${words}`,
    step: (text) => log.line(`==> ${text}`),
    note: (text) => log.line(`note  ${text}`),
    warn: (text) => log.line(text),
    report: (findings) => {
      for (const { text } of shownFindings(findings, { verbose: false })) session.note(text);
    },
    follow: () => Promise.reject(new AppError('internal', 'only the leader follows this release')),
    buildOutput: (chunk) => log.write(chunk),
    pushing: (_, push) => push(() => {}),
    buildRemotely: async (service, build, prefer) => {
      if (compose.BuildNode === '')
        throw new AppError(
          'invalid',
          `${service} has "build", but the source has no build node: run "serai git update -build-node=NODE ${source}"`,
        );
      session.step(`Building ${service} on ${compose.BuildNode}`);
      const target = {
        node: compose.BuildNode,
        owner: source,
        root,
        prefer,
        onLog: (text: string) => log.write(text),
      };
      return (await buildOnNode(session, build, target)).image.ID;
    },
  };
  return session;
}
